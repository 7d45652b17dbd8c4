"""Deals the training sequences of a generation out to TRL's steps and ranks.

The main process decides, and each rank gets only its own sequences. A step is one of TRL's steps of gradient
accumulation. A run is a range of consecutive steps that all belong to the same update of the weights.
"""

from __future__ import annotations

import dataclasses
import itertools
import math
import random
from collections.abc import Iterable, Sequence
from typing import Any

import torch
from accelerate.utils import broadcast_object_list, gather_object

from .. import _costs
from .._passes import CLEARLY_MORE, Sorted
from .._samples import Sample, blank, with_a_picture
from .._updates import count_rollouts, deal
from .internals import Hooked, Internals
from .packing import bound_to_passes, precision, sorted_by_ids
from .ranks import parts_from_main_process
from .skipping import may_idle, may_skip, needed
from .terms import Averaging, Factors, parts_of

_MEANS_OVER_TOKENS = ("dapo", "cispo", "vespo", "bnpo")
# Up to so many repeated tokens for each rollout cause no warning, as in the job's warning rows-repeat.
_FEW_REPEATS = 4096
_HISTORY = "If the chat template rewrites the history, consider policy.history"
# The blank sequence has a response of two tokens. TRL's metrics would take a response of one token for a value of the
# whole sequence, and ignore its mask.
BLANK = blank(length=2)


@dataclasses.dataclass(frozen=True)
class Pass:
    """The training sequences of one forward pass on one rank, with the numbers that scale its loss within the batch."""

    rows: list[Sample]
    is_pack: bool  # True if the sequences must be packed. Otherwise the rank packs them only if that is cheaper.
    divisor: float  # TRL's `num_items_in_batch`
    settings: dict[str, Any]  # More inputs of the loss: `share`, and optionally `factors` and `unlogged`.
    # True if each sequence is a whole rollout with one advantage, and the batch has the size that TRL expects.
    as_in_trl: bool


type Steps = list[list[Pass]]
"""The passes of each step of one rank."""


class DealingTrainer(Hooked):
    """A trainer that assigns training sequences to steps and ranks by the rules of `_updates`.

    A step with more sequences than the batch size of a device makes several forward passes, equally many on each
    rank. Packing moves sequences between passes and ranks, but never to another update of the weights. Sequences
    without a gradient are left out only after the updates and their divisors are settled.
    """

    # `model` is Any, because its type in transformers allows None, which every script that uses the model would have to
    # rule out.
    model: Any
    _whole_rollouts = False  # True if the job makes each rollout one sequence with one advantage, as TRL does.
    # True if each rollout of the current batch really is one sequence. A rewritten history can divide a rollout.
    _deals_whole_rollouts = False
    _trains_trees = False
    # The most tokens of a pack. 0 switches packing off, and None is the batch size of a device times the longest
    # sequence.
    _pack_tokens: int | None = 0
    _warns_of_repeats = True

    def _warn(self, code: str, text: str) -> None:
        raise NotImplementedError

    def _own_passes(self, samples: list[Sample], steps: int, size: int) -> Steps:
        """Returns the forward passes of each step of this rank.

        All ranks must call it, but only the main process reads `samples`.
        """
        whole = self._whole_rollouts and self._is_plain(samples)
        whole, count = broadcast_object_list([whole, len(samples)])
        self._deals_whole_rollouts = whole
        orders = []
        if whole and count == self.accelerator.num_processes * steps * size:
            # In TRL, each rank shuffles its rows with its own generator.
            own = torch.randperm(steps * size) if self.model.training else torch.arange(steps * size)
            orders = gather_object([own.tolist()])
        return parts_from_main_process(
            self.accelerator, self.args.ddp_timeout, lambda: self._plan(samples, orders, steps, size)
        )

    def _plan(self, samples: list[Sample], orders: Sequence[list[int]], steps: int, size: int) -> list[Steps]:
        """Returns the forward passes of each step, for each rank.

        orders: how each rank would shuffle its sequences in TRL. It is empty unless the batch has the form of a
        batch of TRL.
        """
        ranks = self.accelerator.num_processes
        plain = self._is_plain(samples)
        # An evaluation skips no sequence, because it must compute the metrics of all of them.
        skips = self.model.training and may_skip(self)
        runs = self._within_updates(steps)
        length = len(runs[0])
        # TRL divides each update by an equal part of the tokens of the whole generation.
        weight = sum(s.weight for s in samples)
        as_in_trl = [
            self._in_order_of_trl(samples[rank * steps * size :], order, steps, size)
            for rank, order in enumerate(orders)
        ]
        if as_in_trl:
            of_runs = self._of_all_ranks(as_in_trl, runs, size)
        else:
            of_runs = self._in_turn(samples, runs) if plain else self._in_whole_groups(samples, len(runs))
        computed = list(map(needed, of_runs)) if skips else of_runs
        limit = self._pack_tokens or size * max((len(s.prompt) + len(s.response) for s in samples), default=1)
        # A pack that is cut in two, only so that each step has one, computes its prompt twice. So some steps may get
        # no pack if sequences were skipped, or if a group is larger than the batch size of a device.
        fills_steps = [
            len(kept) == len(together) and not self._gains_from_fewer_packs(kept, limit, length)
            for together, kept in zip(of_runs, computed, strict=True)
        ]
        if as_in_trl and all(fills_steps):
            return [self._steps_of_trl(own, weight, steps, size) for own in as_in_trl]
        empty = with_a_picture(BLANK, samples)
        # In a batch without folds or trees, all steps make as many forward passes as the fullest step.
        fewest = math.ceil(len(samples) / (ranks * steps * size)) if plain else 1
        plan: list[Steps] = [[] for _ in range(ranks)]
        for together, kept, fills in zip(of_runs, computed, fills_steps, strict=True):
            averaging = None if plain else Averaging(together, ranks * length, self.loss_type)
            for rank, packs in enumerate(self._packs(kept, limit, length if fills else 1)):
                if fills:
                    of_steps = [
                        packs[step::length] or self._by_length(together, rank, step, length, size, fewest, empty)
                        for step in range(length)
                    ]
                else:
                    of_steps = self._in_last_steps(packs or self._by_length(kept, rank, 0, 1, size, 1, empty), length)
                for passes in of_steps:
                    step = []
                    for rows in passes:
                        settings = self._scale(rows, len(passes), size, averaging, empty)
                        # A pass without sequences is left out of the log, unless the whole run has none. The log must
                        # then still get its keys, and TRL also logs 0 if all rollouts are masked.
                        settings["unlogged"] = bool(kept) and not rows
                        step.append(Pass(rows or [empty], bool(packs), weight / len(passes), settings, bool(as_in_trl)))
                    plan[rank].append(step)
        return plan

    def _scale(
        self, rows: list[Sample], count: int, size: int, averaging: Averaging | None, empty: Sample
    ) -> dict[str, Any]:
        """Returns the factors for the loss of one forward pass, in a step that has `count` passes."""
        share = 1 / count if self.loss_type in _MEANS_OVER_TOKENS else len(rows) / size
        if averaging:
            return {"share": share, "factors": averaging.factors(rows or [empty], share, count)}
        has_means_of_passes = Internals(self).has_entropy_bonus or self.aux_loss_enabled
        if has_means_of_passes and rows and share != 1 / count:
            # In TRL, masked rollouts shrink the policy gradient and KL, but neither entropy nor load balancing.
            factors = Factors([share * count] * len(rows), entropy=1.0, balance=1.0, changes_kl=True)
            return {"share": 1 / count, "factors": factors}
        return {"share": share}

    def _in_last_steps(self, passes: list[list[Sample]], steps: int) -> list[list[list[Sample]]]:
        """Distributes forward passes over the steps of a run, beginning with the last step.

        The last step always gets a pass, because DDP adds up the gradients of the ranks in it.
        """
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
        """Returns the sequences for each run of steps, chosen at random as in TRL."""
        ranks, steps = self.accelerator.num_processes, runs[-1].stop
        rows = self._shuffled(samples)
        return [[s for at, s in enumerate(rows) if at // ranks % steps in run] for run in runs]

    def _in_whole_groups(self, samples: Sequence[Sample], runs: int) -> list[list[Sample]]:
        """Returns the sequences for each run of steps, and keeps rollouts and groups together.

        A run may get no sequence, because TRL makes its steps even if no rollout is left for them.
        """
        dealt = [self._shuffled(samples[place] for place in places) for places in deal(parts_of(samples), runs)]
        return dealt + [[] for _ in range(runs - len(dealt))]

    def _by_length(
        self, rows: list[Sample], rank: int, step: int, steps: int, size: int, fewest: int, empty: Sample
    ) -> list[list[Sample]]:
        """Returns the sequences of each forward pass of one rank, in one of the steps that share `rows`.

        Sequences of similar length share a pass. A pass is empty on all ranks or on no rank.
        """
        ranks = self.accelerator.num_processes
        own = sorted(rows[rank::ranks][step::steps], key=lambda s: len(s.response))
        most = len(rows[::ranks][step::steps])  # The first rank has the most sequences.
        passes = max(1, fewest, math.ceil(most / size))
        cuts = itertools.pairwise(most * i // passes for i in range(passes + 1))
        return [_filled(own[start:stop] or [empty], stop - start) if stop > start else [] for start, stop in cuts]

    def _within_updates(self, steps: int) -> list[range]:
        """Divides the steps of a generation into runs.

        All steps of a run belong to the same update of the weights, in every iteration and epoch.
        """
        length = math.gcd(steps, self.args.gradient_accumulation_steps)
        return [range(first, first + length) for first in range(0, steps, length)]

    def _packs(self, rows: list[Sample], limit: int, steps: int) -> list[list[list[Sample]]]:
        """Returns the sequences of each pack, for each rank.

        No rank gets a pack if packing is off, would change the loss, or would be slower.
        """
        ranks = self.accelerator.num_processes
        if self._pack_tokens == 0 or bound_to_passes(self):
            return [[] for _ in range(ranks)]
        found = sorted_by_ids(rows)
        parts = found.passes(limit, ranks, steps)
        if not self._prefers(found, parts, ranks):
            parts = []
        if self._warns_of_repeats and self.model.training:
            self._warn_of_repeats(found, found.computed(parts), limit, steps)
        at_once = [[found.rows[part] for part in parts[at : at + ranks]] for at in range(0, len(parts), ranks)]
        return [[_filled(packs[rank], max(map(len, packs))) for packs in at_once] for rank in range(ranks)]

    def _gains_from_fewer_packs(self, rows: list[Sample], limit: int, steps: int) -> bool:
        """Says whether a pack for each step would compute clearly more tokens than as few packs as the limit allows."""
        if steps == 1 or self._pack_tokens == 0 or bound_to_passes(self):
            return False
        ranks, found = self.accelerator.num_processes, sorted_by_ids(rows)
        few = found.passes(limit, ranks, 1)
        if not few or not self._prefers(found, few, ranks):
            return False
        return CLEARLY_MORE * found.computed(few) < found.computed(found.passes(limit, ranks, steps))

    def _prefers(self, found: Sorted[Sample], parts: Sequence[slice], ranks: int) -> bool:
        """Says whether these packs are possible, and estimated to be faster than single sequences."""
        return not _has_pictures(found.rows) and self._cheaper(found, parts, ranks)

    def _cheaper(self, found: Sorted[Sample], parts: Sequence[slice], ranks: int) -> bool:
        return found.cheaper(parts, ranks, _costs.estimate(self.model, self.accelerator.device, precision(self)))

    def _warn_of_repeats(self, found: Sorted[Sample], computed: int, limit: int, steps: int) -> None:
        """Warns once if the model computes shared tokens many times despite packing.

        It replaces the job's warning rows-repeat, because the job cannot know what the packs save.
        """
        ranks = self.accelerator.num_processes
        fewest = found.fewest(ranks, steps)
        run = self._within_updates(self.args.steps_per_generation)[0]
        rollouts = ranks * len(run) * self.args.per_device_train_batch_size
        if computed < 1.5 * fewest or computed - fewest <= _FEW_REPEATS * rollouts:
            return
        ample = found.ample_limit(limit, ranks, steps)
        if self._prefers(found, found.passes(ample, ranks, steps), ranks):
            advice = f"A pack is limited to {limit} tokens: set pack_tokens={ample} if the memory allows it"
        elif computed < 3 * fewest:  # The job's warning rows-repeat has the same threshold.
            return
        elif _has_pictures(found.rows):
            advice = f"It does not pack sequences with images. {_HISTORY}"
        else:
            advice = f"Packs promise no clear gain in time, even with a higher pack_tokens. {_HISTORY}"
        self._warns_of_repeats = False
        self._warn(
            "packs-repeat",
            f"rows-repeat: FocusTrainer computes up to {computed} tokens where {fewest} would do. {advice}; see `focus help reference/trainers`",
        )

    def _in_order_of_trl(self, samples: Sequence[Sample], order: list[int], steps: int, size: int) -> list[Sample]:
        """Returns the sequences of one rank, in an order that gives each update the sequences that it would get in
        TRL.

        The rank's sequences are the first ones of `samples`.
        """
        own = [samples[place] for place in order]
        if not self.model.training:
            return own
        step = Internals(self).micro_step
        first = step - step % (steps * self.num_iterations)

        def key(placed: tuple[int, Sample]) -> tuple[list[int], int]:
            at, row = placed
            updates = [
                (first + i * steps + at // size) // self.args.gradient_accumulation_steps
                for i in range(self.num_iterations)
            ]
            return updates, len(row.response) if row.trained else 0

        return [row for _, row in sorted(enumerate(own), key=key)]

    def _of_all_ranks(self, of_ranks: Sequence[list[Sample]], runs: Sequence[range], size: int) -> list[list[Sample]]:
        """Returns the sequences that all ranks together have in each run of steps, in random order."""
        return [
            self._shuffled(row for own in of_ranks for row in own[run.start * size : run.stop * size]) for run in runs
        ]

    def _steps_of_trl(self, own: list[Sample], weight: float, steps: int, size: int) -> Steps:
        """Gives each forward pass the sequences that it would get in TRL, unless packing moves them.

        That matters because metrics such as `entropy`, and the loss `bnpo`, are means within a pass.
        """
        found: Steps = []
        for together in self._within_updates(steps):
            rows = own[together.start * size : together.stop * size]
            packs = [] if bound_to_passes(self) else self._packs_of_size(rows, size)
            passes = packs or [rows[at : at + size] for at in range(0, len(rows), size)]
            found += [[Pass(one, bool(packs), weight, {"share": 1}, as_in_trl=True)] for one in passes]
        return found

    def _packs_of_size(self, rows: Sequence[Sample], size: int) -> list[list[Sample]]:
        """Returns packs of `size` sequences each, or no pack if unpacked sequences are cheaper.

        The passes have the same size either way, so each rank can decide alone.
        """
        if self._pack_tokens == 0:
            return []
        found = sorted_by_ids(rows)
        parts = [slice(at, at + size) for at in range(0, len(rows), size)]
        fits = self._pack_tokens is None or max(map(found.tokens, parts)) <= self._pack_tokens
        return [found.rows[part] for part in parts] if fits and self._prefers(found, parts, 1) else []


def _has_pictures(rows: Iterable[Sample]) -> bool:
    return any(row.pictures for row in rows)


def _filled(rows: list[Sample], count: int) -> list[Sample]:
    """Pads a pass to `count` sequences with untrained copies.

    TRL's metrics gather a number for each sequence, so a pass needs equally many sequences on all ranks.
    """
    return rows + [rows[0].untrained()] * (count - len(rows))
