"""Lets TRL's loss take any number of rows, with an advantage for each token."""

from __future__ import annotations

import contextlib
import dataclasses
import itertools
import math
import random
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

import numpy as np
import torch
from accelerate.utils import gather_object
from numpy.typing import NDArray

from .. import _pictures, _pixels
from .._replay import trl_mask
from ._jobfile import refuse
from ._passes import Sorted
from ._samples import Sample, blank, with_a_picture
from ._trl_check import Check
from ._trl_internals import (
    Hooked,
    Internals,
    disable_gradient_checkpointing,
    forward_parameters,
    pad,
    use_adapter,
)
from ._trl_packing import Packed, bound_to_passes
from ._trl_settings import parallelism_problems
from ._trl_skipping import may_idle, may_skip, needed
from ._trl_terms import Averaging, Factors, Terms, parts_of
from ._trl_width import Forward, narrowed
from ._updates import count_rollouts, deal

Tensors = dict[str, Any]
_MEANS_OVER_TOKENS = ("dapo", "cispo", "vespo", "bnpo")
_FEW_REPEATS = 4096  # tokens of a rollout, as in the job's warning rows-repeat
# TRL's metrics take a response of one token for a value of the whole sequence, and ignore its mask.
_BLANK = blank(length=2)


class RowsTrainer(Hooked):
    """Deals the rows of a generation out to TRL's steps and ranks, by the rules of `_updates`.

    A step with more rows than the batch size of a device makes several passes, equally many on each rank.
    Packing moves rows between passes and ranks, but never to another update of the weights.
    Rows without a gradient are left out after the updates and their divisors are settled.
    """

    model: Any  # its type in transformers allows None, which every script that uses the model would have to rule out
    _check: Check
    _whole_rollouts = False  # each row is a rollout with one advantage, as in TRL
    _deals_whole_rollouts = False  # that holds for the batch that is being dealt, which has no rewritten history
    _trains_trees = False
    _pack_tokens: int | None = 0  # 0 is no packing, and None is the tokens of a pass of the longest rows
    _part: Tensors | None = None  # the pass that is being computed
    _terms: Terms | None = None  # of the loss that is being computed, if its pass has factors
    _told_of_packing = False
    _warns_of_repeats = True

    def __init__(self, *args: Any, **more: Any) -> None:
        super().__init__(*args, **more)
        # Also the launcher or the model can set it.
        refuse("TRL", parallelism_problems(self.accelerator.parallelism_config))

    def _samples(self, inputs: list[dict[str, Any]]) -> list[Sample]:
        """Returns the rows for the prompts of all ranks, the same on each."""
        raise NotImplementedError

    def _warn(self, code: str, text: str) -> None:
        raise NotImplementedError

    def _between_generations(self) -> bool:
        return bool(Internals(self).micro_step % (self.args.steps_per_generation * self.num_iterations) == 0)

    def _parts_of_step(self, inputs: list[dict[str, Any]]) -> list[Tensors]:
        if not self.model.training:
            return self._deal(self._samples(inputs), 1, len(inputs))[0]  # the last batch may be smaller
        trl = Internals(self)
        if trl.buffered_inputs is None and not self.args.ignore_data_skip:
            trl.micro_step = self.state.global_step * self.args.gradient_accumulation_steps
        steps: int = self.args.steps_per_generation
        if trl.buffered_inputs is None or self._between_generations():
            trl.buffered_inputs = self._deal(self._samples(inputs), steps, self.args.per_device_train_batch_size)
        parts: list[Tensors] = trl.buffered_inputs[trl.micro_step % steps]
        return parts

    def compute_loss(
        self, model: Any, inputs: list[Tensors], return_outputs: bool = False, num_items_in_batch: Any = None
    ) -> Any:
        """Returns the loss of a step. Only the backward pass of its last part is left to the caller."""
        if not inputs:
            return torch.zeros((), device=self.accelerator.device, requires_grad=True)
        earlier = 0.0
        for part in inputs[:-1]:
            with self._before_the_last_pass():
                loss = self._share_of_loss(model, part, return_outputs)
                if loss.requires_grad:
                    self.accelerator.backward(loss, **({"scale_wrt_gas": False} if self.is_deepspeed_enabled else {}))
            earlier += loss.detach()
        last = self._share_of_loss(model, inputs[-1], return_outputs)
        self._check.end_of_loss()
        return earlier + last

    @contextlib.contextmanager
    def _before_the_last_pass(self) -> Iterator[None]:
        """With sync_gradients, each pass would make DeepSpeed step the optimizer, and TRL adapt `entropy_coef`."""
        before = self.accelerator.sync_gradients
        self.accelerator.sync_gradients = False
        try:
            yield
        finally:
            self.accelerator.sync_gradients = before

    def _share_of_loss(self, model: Any, part: Tensors, *more: Any) -> Any:
        if "factors" not in part:
            return super().compute_loss(model, part, *more) * part["share"]
        terms = self._terms = Terms(self, part)
        try:
            with terms.weighing_kl():
                loss = super().compute_loss(model, part | {"advantages": terms.advantages}, *more)
        finally:
            self._terms = None
        for name in terms.missed():
            self._warn(
                "loss-unweighted",
                f"the loss of {type(self).__name__} computes {name} in an unknown way, which folds and trees may change: remove that term when you compare them with plain groups",
            )
        return loss * part["share"]

    def _loss_of_part(self, part: Tensors, usual: Callable[[], Any]) -> Any:
        with self._reading(part), self._unlogged() if part.get("unlogged") else contextlib.nullcontext():
            return usual()

    @contextlib.contextmanager
    def _unlogged(self) -> Iterator[None]:
        """Keeps a pass out of TRL's means over passes, in which one without a token would count as 0."""
        log = Internals(self).metrics["train" if self.model.training else "eval"]
        before = {name: len(values) for name, values in log.items()}
        yield
        for name in log.keys() - {"entropy_coef", "policy_loss"}:  # these two are true without a token
            if name in before:
                del log[name][before[name] :]
            else:
                del log[name]

    @contextlib.contextmanager
    def _reading(self, part: Tensors) -> Iterator[None]:
        """Hands the part to the method below, to which TRL passes only the tensors that it knows."""
        self._part = part
        try:
            yield
        finally:
            self._part = None

    def _scores(self, model: Any, usual: Forward) -> Any:
        part = self._part or {}

        def forward() -> Any:
            if "packed" in part:
                return (*part["packed"].scores(model, self.accelerator, usual.responses), None)
            # A plain script keeps even the rounding of TRL. The noise of NEFTune depends on the width.
            if part.get("whole_rollouts", self._whole_rollouts) or self.args.neftune_noise_alpha:
                return usual.run()
            return narrowed(usual, self.pad_to_multiple_of or 1)

        # A pass without gradients may be that of the reference model.
        is_checked = "samples" in part and torch.is_grad_enabled()
        scores = self._check.scores(model, part, forward) if is_checked else forward()
        return self._terms.weighted(scores) if self._terms else scores

    def _deal(self, samples: list[Sample], steps: int, size: int) -> list[list[Tensors]]:
        """Returns the parts of each step of this rank."""
        ranks = self.accelerator.num_processes
        plain = self._is_plain(samples)
        self._deals_whole_rollouts = plain and self._whole_rollouts
        skips = self.model.training and may_skip(self)  # an evaluation is there for the metrics of all rows
        runs = self._within_updates(steps)
        length = len(runs[0])
        as_trl = self._deals_whole_rollouts and len(samples) == ranks * steps * size
        if as_trl:
            places = self._places_as_trl(samples, steps, size)
            of_runs = self._of_all_ranks(samples, places, runs, size) if skips else []
        else:
            of_runs = self._in_turn(samples, runs) if plain else self._in_whole_groups(samples, len(runs))
        computed = list(map(needed, of_runs)) if skips else of_runs
        if as_trl and sum(map(len, computed)) == sum(map(len, of_runs)):
            return self._deal_as_trl([samples[place] for place in places], sum(s.weight for s in samples), steps, size)
        # TRL divides each update by an equal part of the tokens of the whole generation.
        weight = sum(s.weight for s in samples)
        limit = self._pack_tokens or size * max((len(s.prompt) + len(s.response) for s in samples), default=1)
        empty = with_a_picture(_BLANK, samples)
        has_means_of_passes = Internals(self).has_entropy_bonus or self.aux_loss_enabled

        def scale(rows: list[Sample], count: int, averaging: Averaging | None) -> Tensors:
            share = 1 / count if self.loss_type in _MEANS_OVER_TOKENS else len(rows) / size
            items = torch.tensor(weight / count, device=self.accelerator.device)
            found = {"share": share, "num_items_in_batch": items}
            if averaging:
                return found | {"factors": averaging.factors(rows or [empty], share, count)}
            if has_means_of_passes and rows and share != 1 / count:
                # In TRL, masked rollouts shrink the policy gradient and KL, but neither entropy nor load balancing.
                factors = Factors([share * count] * len(rows), entropy=1.0, balance=1.0, changes_kl=True)
                return found | {"share": 1 / count, "factors": factors}
            return found

        # In a plain batch, all steps make as many passes as the fullest one.
        fewest = math.ceil(len(samples) / (ranks * steps * size)) if plain else 1
        dealt: list[list[Tensors]] = []
        for together, kept in zip(of_runs, computed, strict=True):
            averaging = None if plain else Averaging(together, ranks * length, self.loss_type)
            if len(kept) == len(together):
                packs = self._packs(together, limit, length)
                of_steps = [
                    packs[step::length] or self._by_length(together, step, length, size, fewest, empty)
                    for step in range(length)
                ]
            else:
                # A pack that is cut in two, only so that each step has one, would compute its prompt twice.
                packs = self._packs(kept, limit, 1)
                of_steps = self._in_last_steps(packs or self._by_length(kept, 0, 1, size, 1, empty), length)
            tensors = self._packed_pass if packs else self._pass
            # Without any row, the log must still have its keys. TRL logs 0 too if all rollouts are masked.
            of_padding = {"unlogged": bool(kept)}
            for passes in of_steps:
                parts = [tensors(rows) if rows else tensors([empty]) | of_padding for rows in passes]
                parts = [part | scale(rows, len(passes), averaging) for part, rows in zip(parts, passes)]
                dealt.append(list(map(_with_one_advantage, parts)) if as_trl else parts)
        return dealt

    def _in_last_steps(self, passes: list[list[Sample]], steps: int) -> list[list[list[Sample]]]:
        """Returns the passes of each step of a run. The last step always has one, because DDP adds up the gradients of the ranks in it."""
        idle: list[list[Sample]] = [] if may_idle(self.accelerator) else [[]]
        return [passes[step::steps] or idle for step in reversed(range(steps))]

    def _is_plain(self, samples: Sequence[Sample]) -> bool:
        if self._trains_trees and self.model.training:  # an evaluation has independent rollouts
            return False
        return count_rollouts(parts_of(samples)) == len(samples)

    def _shuffled(self, samples: Iterable[Sample]) -> list[Sample]:
        rows = list(samples)
        random.Random(f"{self.args.seed} {Internals(self).micro_step}").shuffle(rows)
        return rows

    def _in_turn(self, samples: Sequence[Sample], runs: Sequence[range]) -> list[list[Sample]]:
        """Returns the rows of each run of steps, chosen at random as in TRL."""
        ranks, steps = self.accelerator.num_processes, runs[-1].stop
        rows = self._shuffled(samples)
        return [[s for at, s in enumerate(rows) if at // ranks % steps in run] for run in runs]

    def _in_whole_groups(self, samples: Sequence[Sample], runs: int) -> list[list[Sample]]:
        """Returns the rows of each run of steps. TRL makes its steps also if no rollout is left for them."""
        dealt = [self._shuffled(samples[place] for place in places) for places in deal(parts_of(samples), runs)]
        return dealt + [[] for _ in range(runs - len(dealt))]

    def _by_length(
        self, rows: list[Sample], step: int, steps: int, size: int, fewest: int, empty: Sample
    ) -> list[list[Sample]]:
        """Returns the rows of each pass of this rank, in one of the steps that share `rows`. A pass has none on all ranks or on no rank."""
        ranks = self.accelerator.num_processes
        own = sorted(rows[self.accelerator.process_index :: ranks][step::steps], key=lambda s: len(s.response))
        most = len(rows[::ranks][step::steps])  # those of the first rank
        passes = max(1, fewest, math.ceil(most / size))
        cuts = itertools.pairwise(most * i // passes for i in range(passes + 1))
        return [_filled(own[start:stop] or [empty], stop - start) if stop > start else [] for start, stop in cuts]

    def _within_updates(self, steps: int) -> list[range]:
        """Returns runs of steps that no update of the weights divides, in any iteration or epoch."""
        length = math.gcd(steps, self.args.gradient_accumulation_steps)
        return [range(first, first + length) for first in range(0, steps, length)]

    def _packs(self, rows: list[Sample], limit: int, steps: int) -> list[list[Sample]]:
        """Returns the rows of each pack of this rank. All ranks get none if the rows must stay in their passes, or are cheaper there."""
        if self._pack_tokens == 0 or bound_to_passes(self):
            return []
        ranks, found = self.accelerator.num_processes, Sorted(rows)
        parts = found.passes(limit, ranks, steps)
        if not self._cheaper(found, parts, ranks):
            parts = []
        if self._warns_of_repeats and self.model.training:
            self._warn_of_repeats(found, found.computed(parts), limit, steps)
        at_once = [[found.rows[part] for part in parts[at : at + ranks]] for at in range(0, len(parts), ranks)]
        return [_filled(packs[self.accelerator.process_index], max(map(len, packs))) for packs in at_once]

    def _cheaper(self, found: Sorted, parts: Sequence[slice], ranks: int) -> bool:
        return found.cheaper(parts, ranks, self.model.config.hidden_size, self.accelerator.device.type)

    def _warn_of_repeats(self, found: Sorted, computed: int, limit: int, steps: int) -> None:
        """Stands in for the job's warning, which cannot know what the packs save."""
        ranks = self.accelerator.num_processes
        fewest = found.fewest(ranks, steps)
        run = self._within_updates(self.args.steps_per_generation)[0]
        rollouts = ranks * len(run) * self.args.per_device_train_batch_size
        if computed < 1.5 * fewest or computed - fewest <= _FEW_REPEATS * rollouts:
            return
        ample = found.ample_limit(limit, ranks, steps)
        if self._cheaper(found, found.passes(ample, ranks, steps), ranks):
            advice = f"A pack is limited to {limit} tokens: set pack_tokens={ample} if the memory allows it"
        elif computed >= 3 * fewest:  # the job's own threshold
            advice = "Packs promise no clear gain in time, even with a higher pack_tokens. If the chat template rewrites the history, consider policy.history"
        else:
            return
        self._warns_of_repeats = False
        self._warn(
            "packs-repeat",
            f"rows-repeat: FocusTrainer computes up to {computed} tokens where {fewest} would do. {advice}; see `focus help reference/trainers`",
        )

    def _places_as_trl(self, samples: Sequence[Sample], steps: int, size: int) -> list[int]:
        """Returns the places of this rank's rows, in an order that gives each update the rows that it has in TRL."""
        start = self.accelerator.process_index * steps * size
        if not self.model.training:
            return list(range(start, start + steps * size))
        step = Internals(self).micro_step
        first = step - step % (steps * self.num_iterations)

        def order(placed: tuple[int, int]) -> tuple[list[int], int]:
            at, place = placed
            updates = [
                (first + i * steps + at // size) // self.args.gradient_accumulation_steps
                for i in range(self.num_iterations)
            ]
            return updates, len(samples[place].response) if samples[place].trained else 0

        shuffled = (start + torch.randperm(steps * size)).tolist()
        return [place for _, place in sorted(enumerate(shuffled), key=order)]

    def _of_all_ranks(
        self, samples: Sequence[Sample], places: list[int], runs: Sequence[range], size: int
    ) -> list[list[Sample]]:
        """Returns the rows of each run of steps, in random order. places: those of this rank, which has drawn them itself."""
        of_ranks = gather_object([places])
        return [
            self._shuffled(samples[place] for own in of_ranks for place in own[run.start * size : run.stop * size])
            for run in runs
        ]

    def _deal_as_trl(self, own: list[Sample], weight: float, steps: int, size: int) -> list[list[Tensors]]:
        """Gives each pass the rows that it has in TRL, unless packing moves them. Metrics such as `entropy`, and the loss `bnpo`, are means within a pass."""
        parts: list[Tensors] = []
        for together in self._within_updates(steps):
            rows = own[together.start * size : together.stop * size]
            packs = [] if bound_to_passes(self) else self._packs_of_size(rows, size)
            parts += (
                map(self._packed_pass, packs)
                if packs
                else [self._pass(rows[at : at + size]) for at in range(0, len(rows), size)]
            )
        items = torch.tensor(weight, device=self.accelerator.device)
        return [[_with_one_advantage(part) | {"share": 1, "num_items_in_batch": items}] for part in parts]

    def _packs_of_size(self, rows: Sequence[Sample], size: int) -> list[list[Sample]]:
        """Returns packs of `size` rows each, or none if single rows are cheaper. So no other rank needs to know."""
        if self._pack_tokens == 0:
            return []
        found = Sorted(rows)
        parts = [slice(at, at + size) for at in range(0, len(rows), size)]
        fits = self._pack_tokens is None or max(map(found.tokens, parts)) <= self._pack_tokens
        return [found.rows[part] for part in parts] if fits and self._cheaper(found, parts, 1) else []

    def _pass(self, rows: Sequence[Sample]) -> Tensors:
        """Returns a pass of exactly these rows, packed if that is cheaper."""
        return (
            self._packed_pass(rows)
            if self._packs_of_size(rows, len(rows))
            else self._with_logprobs(self._tensors(rows))
        )

    def _packed_pass(self, rows: Sequence[Sample]) -> Tensors:
        if not any(s.trained for s in rows):
            return self._with_logprobs(self._tensors([_BLANK] * len(rows)))
        if not self._told_of_packing and self.accelerator.is_main_process:
            self._told_of_packing = True
            print(
                "focus: FocusTrainer packs sequences with shared prefixes, which it estimates to be faster. pack_tokens=0 keeps single sequences and the model's own attention.",
                file=sys.stderr,
            )
        # The pack has the prompts and sampling masks. Padded for hundreds of rows, they would take much memory.
        responses = [dataclasses.replace(s, prompt=s.prompt[-1:], kept=None) for s in rows]
        return self._with_logprobs(self._tensors(responses) | {"packed": Packed(rows)})

    def _tensors(self, rows: Sequence[Sample]) -> Tensors:
        def padded(arrays: Sequence[NDArray[Any]], side: str = "right", value: int = 0) -> Any:
            dtype = torch.float32 if arrays[0].dtype.kind == "f" else torch.long
            tensors = [torch.tensor(one, dtype=dtype) for one in arrays]
            return pad(tensors, value, side, self.pad_to_multiple_of).to(self.accelerator.device)

        pad_id = Internals(self).tokenizer.pad_token_id
        part = {
            "samples": rows,
            "whole_rollouts": self._deals_whole_rollouts,
            "prompt_ids": padded([s.prompt for s in rows], "left", pad_id),
            "prompt_mask": padded([np.ones_like(s.prompt) for s in rows], "left"),
            "completion_ids": padded([s.response for s in rows], "right", pad_id),
            "completion_mask": padded([np.ones_like(s.response) for s in rows]),
            "tool_mask": padded([s.mask for s in rows]),
            "advantages": padded([s.advantages for s in rows]),
            "sampling_per_token_logps": padded([s.logprobs for s in rows]),
        }
        part |= self._pictures(rows)
        if masks := [torch.from_numpy(trl_mask(s.kept, s.response)) for s in rows if s.kept is not None]:
            part["sampling_mask"] = pad(masks, -1, "right", self.pad_to_multiple_of).to(self.accelerator.device)
        return part

    def _with_logprobs(self, part: Tensors) -> Tensors:
        """Adds the logprobs of the old policy and of the reference, if the loss needs them."""
        if self.model.training and self.args.gradient_accumulation_steps % (
            self.args.steps_per_generation * self.num_iterations
        ):
            # The weights change before all rows are trained.
            part["old_per_token_logps"] = self._logprobs(self.model, part)
        if self.beta and self.ref_model is not None:
            part["ref_per_token_logps"] = self._logprobs(self.ref_model, part)
        elif self.beta:
            model = self.accelerator.unwrap_model(self.model)
            with use_adapter(model, adapter_name="ref" if "ref" in model.peft_config else None):
                part["ref_per_token_logps"] = self._logprobs(self.model, part)
        return part

    def _pictures(self, rows: Sequence[Sample]) -> Tensors:
        """Returns the arguments for pictures that TRL's loss hands to the model. Without pictures there are none."""
        # It also checks the processor against the ids.
        made = _pixels.tensors(self.processing_class, [s.shown for s in rows])
        if not made:
            return {}
        listed = {
            "images": [_pictures.decoded(s.pictures) for s in rows],
            "num_images": [len(s.pictures) for s in rows],
        }
        if "images" in forward_parameters():  # TRL makes the tensors itself
            return listed
        for name in made.keys() & _pixels.FOR_EACH_TOKEN:  # a response has pictures too, if tools return them
            prompts = pad(
                [types[: len(s.prompt)] for types, s in zip(made[name], rows)], 0, "left", self.pad_to_multiple_of
            )
            responses = pad(
                [types[len(s.prompt) :] for types, s in zip(made[name], rows)], 0, "right", self.pad_to_multiple_of
            )
            made[name] = torch.cat([prompts, responses], dim=1)
        return {name: tensor.to(self.accelerator.device) for name, tensor in made.items()} | listed

    def _logprobs(self, model: Any, part: Tensors) -> Any:
        ids, mask = (torch.cat([part[f"prompt_{name}"], part[f"completion_{name}"]], dim=1) for name in ("ids", "mask"))
        with (
            torch.no_grad(),
            self._reading(part),
            disable_gradient_checkpointing(self.model, self.args.gradient_checkpointing_kwargs),
        ):
            return Internals(self).logprobs(model, ids, mask, part["completion_ids"].size(1), part)


def _with_one_advantage(part: Tensors) -> Tensors:
    """Gives each row one advantage, as in TRL, so that its metrics of whole sequences count each row once."""
    return part | {"advantages": part["advantages"][:, 0]}


def _filled(rows: list[Sample], count: int) -> list[Sample]:
    """Adds untrained rows. TRL's metrics gather a number for each row, so a pass needs equally many rows on all ranks."""
    return rows + [rows[0].untrained()] * (count - len(rows))
