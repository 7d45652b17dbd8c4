"""Lets TRL's loss take any number of training sequences, with an advantage for each token."""

from __future__ import annotations

import contextlib
import dataclasses
import sys
from collections.abc import Callable, Iterator, Sequence
from typing import Any, override

import numpy as np
import torch
from numpy.typing import NDArray

from ..._models import _pixels, _tree
from ..._models._proof import Proof
from ..._rows import _pictures
from ..._rows._replay import trl_mask
from .._jobfile import refuse
from .._metrics import handing_over
from .._player import Player
from .._samples import Sample
from .check import Check
from .dealing import BLANK, DealingTrainer, Pass
from .internals import (
    Internals,
    disable_gradient_checkpointing,
    pad,
    use_adapter,
)
from .packing import Packed
from .proof import proof_of
from .settings import parallelism_problems
from .terms import Terms
from .width import Forward, Scores, narrowed

type Tensors = dict[str, Any]


class RowsTrainer(DealingTrainer):
    """Turns the passes that a rank gets into tensors, and computes TRL's loss over all passes of a step."""

    # The comparison of the first pack that shares tokens with single sequences. It is None until there is such a pack.
    pack_proof: Proof | None = None
    _check: Check
    _player: Player
    _part: Tensors | None = None  # The inputs of the forward pass that is being computed.
    # Weights the terms of the loss that is being computed. It is None unless the pass has factors.
    _terms: Terms | None = None

    def __init__(self, *args: Any, **more: Any) -> None:
        super().__init__(*args, **more)
        # Tensor parallelism is checked again, because the launcher or the model can also switch it on.
        refuse("TRL", parallelism_problems(self.accelerator.parallelism_config))
        # The metrics `seconds/hand_over` of the newest generation. `_deal` adds its own time and then logs them.
        self._hand_over: dict[str, float] = {}
        self._told: set[str] = set()

    def _samples(self, inputs: list[dict[str, object]]) -> list[Sample]:
        """Returns the training sequences for the prompts of all ranks. Only the main process needs to return them."""
        raise NotImplementedError

    def _between_generations(self) -> bool:
        return bool(Internals(self).micro_step % (self.args.steps_per_generation * self.num_iterations) == 0)

    def _parts_of_step(self, inputs: list[dict[str, object]]) -> list[Tensors]:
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

    @override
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
        """Switches off `sync_gradients` within a block, for the forward passes of a step before its last one.

        Otherwise each pass would make DeepSpeed step the optimizer, and make TRL adapt `entropy_coef`.
        """
        before = self.accelerator.sync_gradients
        self.accelerator.sync_gradients = False
        try:
            yield
        finally:
            self.accelerator.sync_gradients = before

    def _share_of_loss(self, model: torch.nn.Module, part: Tensors, *more: bool) -> torch.Tensor:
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

    def _loss_of_part(self, part: Tensors, usual: Callable[[], torch.Tensor]) -> torch.Tensor:
        with self._reading(part), self._unlogged() if part.get("unlogged") else contextlib.nullcontext():
            return usual()

    @contextlib.contextmanager
    def _unlogged(self) -> Iterator[None]:
        """Keeps a pass out of TRL's means over passes, in which one without a token would count as 0."""
        log = Internals(self).metrics["train" if self.model.training else "eval"]
        before = {name: len(values) for name, values in log.items()}
        yield
        # `entropy_coef` and `policy_loss` stay in the log, because they are right even for a pass without a token.
        for name in log.keys() - {"entropy_coef", "policy_loss"}:
            if name in before:
                del log[name][before[name] :]
            else:
                del log[name]

    @contextlib.contextmanager
    def _reading(self, part: Tensors) -> Iterator[None]:
        """Makes the inputs of a pass available to `_scores` within a block.

        TRL itself passes on only the tensors that it knows.
        """
        self._part = part
        try:
            yield
        finally:
            self._part = None

    def _scores(self, model: torch.nn.Module, usual: Forward) -> Scores:
        part = self._part or {}

        def forward() -> Scores:
            if "packed" in part:
                logprobs, entropies = part["packed"].scores(model, self.accelerator, usual.responses)
                return logprobs, entropies, None
            # The pass keeps TRL's width for a script without folds or trees, so that even the rounding is the same as
            # in TRL. It also does with NEFTune, whose noise depends on the width.
            if part.get("whole_rollouts", self._whole_rollouts) or self.args.neftune_noise_alpha:
                return usual.run()
            return narrowed(usual, self.pad_to_multiple_of or 1)

        # A pass without gradients is not checked, because it may be a pass of the reference model.
        is_checked = "samples" in part and torch.is_grad_enabled()
        scores = self._check.scores(model, part, forward) if is_checked else forward()
        return self._terms.weighted(scores) if self._terms else scores

    def _deal(self, samples: list[Sample], steps: int, size: int) -> list[list[Tensors]]:
        """Returns the inputs of the forward passes of each step of this rank.

        All ranks must call it, but only the main process reads `samples`.
        """
        random_state = torch.get_rng_state()
        with handing_over(self._hand_over):
            dealt = [list(map(self._inputs, passes)) for passes in self._own_passes(samples, steps, size)]
        if self._pack_tokens != 0:
            self._prove([part["packed"] for parts in dealt for part in parts if "packed" in part])
            if self._pack_tokens == 0:
                torch.set_rng_state(random_state)  # The sequences are shuffled as if there had been no packs.
                return self._deal(samples, steps, size)
        log = Internals(self).metrics["train" if self.model.training else "eval"]
        for name, seconds in self._hand_over.items():
            log[name].append(seconds)
        return [list(map(self._with_logprobs, parts)) for parts in dealt]

    def _prove(self, packs: Sequence[Packed]) -> None:
        """Stops packing on all ranks unless the first pack that shares tokens is right."""
        # The model is judged again, because transformers replaces its code later, for use_liger_kernel and use_kernels.
        if reason := _tree.unsupported(self.model):
            self._stop_packing(reason)
        if reason or self.pack_proof:
            return
        proof = self.pack_proof = proof_of(self, packs, lambda rows: self._forward(self.model, self._tensors(rows)))
        if proof and not proof.holds:
            self._pack_tokens = 0
            self._warn(
                "packs-off", f"FocusTrainer trains on single sequences, because its first pack is wrong: {proof}"
            )

    def _stop_packing(self, reason: str) -> None:
        self._pack_tokens = 0
        self._tell(f"FocusTrainer trains on single sequences, because {reason}.")

    def _tell(self, text: str) -> None:
        if text not in self._told and self.accelerator.is_main_process:
            self._told.add(text)
            print(f"focus: {text}", file=sys.stderr)

    def _inputs(self, one: Pass) -> Tensors:
        part = self._packed_pass(one.rows) if one.is_pack else self._pass(one.rows)
        part |= one.settings
        part["num_items_in_batch"] = torch.tensor(one.divisor, device=self.accelerator.device)
        # With one advantage for each sequence, TRL's metrics of whole sequences count each sequence once.
        if one.as_in_trl:
            part["advantages"] = part["advantages"][:, 0]
        return part

    def _pass(self, rows: Sequence[Sample]) -> Tensors:
        """Returns the inputs of a forward pass over exactly these sequences, packed if that is cheaper."""
        return self._packed_pass(rows) if self._packs_of_size(rows, len(rows)) else self._tensors(rows)

    def _packed_pass(self, rows: Sequence[Sample]) -> Tensors:
        if not any(s.trained for s in rows):
            return self._tensors([BLANK] * len(rows))
        self._tell(
            "FocusTrainer packs sequences with shared prefixes, which it estimates to be faster. pack_tokens=0 keeps single sequences."
        )
        # Only the pack holds the prompts and sampling masks. As padded tensors for hundreds of sequences, they would
        # take much memory.
        responses = [dataclasses.replace(s, prompt=s.prompt[-1:], kept=None) for s in rows]
        return self._tensors(responses) | {"samples": rows, "packed": Packed(rows)}

    def _tensors(self, rows: Sequence[Sample]) -> Tensors:
        def padded(arrays: Sequence[NDArray[np.generic]], side: str = "right", value: int = 0) -> torch.Tensor:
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
            # The old logprobs are needed, because the weights change before all sequences of the generation are
            # trained.
            part["old_per_token_logps"] = self._logprobs(self.model, part)
        if self.beta and self.ref_model is not None:
            part["ref_per_token_logps"] = self._logprobs(self.ref_model, part)
        elif self.beta:
            model = self.accelerator.unwrap_model(self.model)
            with use_adapter(model, adapter_name="ref" if "ref" in model.peft_config else None):
                part["ref_per_token_logps"] = self._logprobs(self.model, part)
        return part

    def _pictures(self, rows: Sequence[Sample]) -> Tensors:
        """Returns the images for TRL's loss, which makes their tensors. It returns none if the sequences have none."""
        # `_pixels.tensors` checks that the processor agrees with the token ids of the images.
        if not _pixels.tensors(self.processing_class, [s.shown for s in rows]):
            return {}
        return {"images": [_pictures.decoded(s.pictures) for s in rows]}

    def _logprobs(self, model: torch.nn.Module, part: Tensors) -> torch.Tensor:
        with torch.no_grad(), disable_gradient_checkpointing(self.model, self.args.gradient_checkpointing_kwargs):
            return self._forward(model, part)

    def _forward(self, model: torch.nn.Module, part: Tensors) -> torch.Tensor:
        ids, mask = (torch.cat([part[f"prompt_{name}"], part[f"completion_{name}"]], dim=1) for name in ("ids", "mask"))
        with self._reading(part):
            return Internals(self).logprobs(model, ids, mask, part["completion_ids"].size(1), part)
