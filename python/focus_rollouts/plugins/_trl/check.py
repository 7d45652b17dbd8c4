"""Compares the logprobs in TRL's loss with the sampler's logprobs, from each generation to the next update."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import numpy as np
import torch
from numpy.typing import NDArray

from ... import _drift
from ..._drift import Drift
from .._modes import evaluating
from .._samples import Sample

if TYPE_CHECKING:
    from trl import GRPOTrainer

    from ..._protocol._messages import PolicyDescription
    from .width import Scores

_PADDING = "with prompt tuning or absolute positions, TRL's padding moves tokens: set per_device_train_batch_size=1 and pad_to_multiple_of=None"
# Sequences with images, packed sequences and single sequences are judged separately. Otherwise many correct sequences
# of text would hide a few whose images are lost.
_WITH_PICTURES, _PACKED, _SINGLE = range(3)
_CAUSES = (
    [_drift.PICTURES, _drift.WEIGHTS],
    ["the attention within a pack is wrong on this model or device: set pack_tokens=0", _drift.WEIGHTS],
    [_drift.WEIGHTS, _PADDING],
)
# After one step of Adam at 3e-5, 96 % of the weights of SmolLM2-135M round to their old values in bfloat16.
_ROUNDED = (
    "the trainer rounds its small updates to 16 bits, and the local engine does not: set bf16=False and fp16=False"
)
# Noise explains a difference from the sampler only if two forward passes differ by more than this share of it.
_LEAST_NOISE = 0.05
_GO_ON = "To train all the same, pass check_logprobs=False to FocusTrainer."


class Check:
    """Checks that the trainer computes the same logprobs as the sampler. All ranks make the same calls and reach the
    same verdict.

    stops: makes a gross difference an error, and not only a warning.
    """

    def __init__(self, trainer: GRPOTrainer, warn: Callable[[str, str], None], *, stops: bool) -> None:
        self._trainer = trainer
        self._warn = warn
        self._stops = stops
        self._told: set[str] = set()
        self._fresh_at: int | None = None  # The optimizer step whose weights have sampled the newest generation.
        self._sums = np.zeros((len(_CAUSES), len(Drift._fields)))  # The fields of a `Drift`, for each kind of sequence.
        self._passes = 0
        self._limit = _drift.QUANTISATION
        self._doubt = ""
        self._first_causes: list[str] = []
        # True if the model has noise, such as dropout. The comparison then needs a forward pass of its own.
        self._is_noisy = False

    def can_compare(self, samples: Sequence[Sample]) -> bool:
        """Says whether each trained token has a logprob at the trainer's temperature. It needs no other rank."""
        return all(np.count_nonzero(self._comparable(row)) == row.trained for row in samples)

    def begin(self, policy: PolicyDescription, *, own_sampler: bool, comparable: bool) -> None:
        """Starts the comparison for a new generation.

        policy: the field `policy` of the job's description.
        own_sampler: true if the model in the trainer's process has sampled.
        comparable: the answer of `can_compare` for the sequences of all ranks.
        """
        self._fresh_at = self._trainer.state.global_step
        self._sums[:] = 0
        self._passes = 0
        # A server may be quantised without saying so.
        self._limit = _own_limit(self._trainer) if own_sampler or policy["kind"] == "tinylm" else _drift.QUANTISATION
        self._doubt = "" if own_sampler else _doubt(policy)
        self._first_causes = [_ROUNDED] if policy["kind"] == "tinylm" and _mixes_precisions(self._trainer) else []
        if not comparable:
            self._cannot_judge("the sampler's logprobs have another temperature than the trainer's")

    def scores(self, model: torch.nn.Module, part: Mapping[str, Any], forward: Callable[[], Scores]) -> Scores:
        """Calls `forward`, which is the forward pass of the loss over `part`, and returns its result.

        Until the weights change, it also compares the logprobs with the sampler's, and may raise `ValueError`.
        """
        self._passes += 1
        if not self._is_fresh() or "gross" in self._told:
            return forward()
        if not self._is_noisy:
            scores = forward()
            found = self._of_all_ranks(part, scores)
            if self._doubt or not _problem(self._sums + found, self._limit):
                self._judge(found)
                return scores
            # Dropout and other noise have many names, so only a second pass can tell whether the model has any.
            first = scores[0].detach()
            del scores  # Deleting the first result frees its activations before the second pass.
            noise = ((forward()[0].detach() - first).abs() * part["tool_mask"]).sum()
            self._is_noisy = self._trainer.accelerator.reduce(noise, "sum").item() > _LEAST_NOISE * found[:, 0].sum()
        if self._is_noisy:
            with torch.no_grad(), evaluating(model):
                found = self._of_all_ranks(part, forward())
        self._judge(found)
        return forward()  # wrappers such as FSDP expect the backward pass to follow its own forward pass

    def end_of_loss(self) -> None:
        if self._is_fresh() and not self._passes:
            self._cannot_judge(f"the loss of {type(self._trainer).__name__} computes its logprobs in an unknown way")

    def _is_fresh(self) -> bool:
        return bool(self._trainer.model.training and self._fresh_at == self._trainer.state.global_step)

    def _comparable(self, row: Sample) -> NDArray[np.bool_]:
        """Says which tokens of the response are trained, and have a logprob at the trainer's temperature."""
        sampling = row.sampling
        if sampling is None:
            return np.zeros(len(row.mask), bool)
        return np.asarray(row.mask & np.isclose(sampling["temperature"], self._trainer.temperature))

    def _of_all_ranks(self, part: Mapping[str, Any], scores: Scores) -> NDArray[np.float64]:
        logprobs, *entropies = (
            torch.stack([one.detach().float() for one in scores[:2] if one is not None]).cpu().numpy()
        )
        sums = np.zeros_like(self._sums)
        for number, row in enumerate(part["samples"]):
            at = np.flatnonzero(self._comparable(row))
            if not len(at):
                continue
            kind = _WITH_PICTURES if row.pictures else _PACKED if "packed" in part else _SINGLE
            differences = logprobs[number, at] - row.logprobs[at].astype(np.float64)
            sums[kind] += _drift.measured(
                differences, row.sampling[at], entropies[0][number, at] if entropies else None
            )
        accelerator = self._trainer.accelerator
        if accelerator.num_processes == 1:
            return sums
        return np.array(
            accelerator.reduce(torch.tensor(sums, dtype=torch.float32, device=accelerator.device), "sum").tolist()
        )

    def _judge(self, found: NDArray[np.float64]) -> None:
        self._sums += found
        gross = _problem(self._sums, self._limit, self._first_causes)
        if gross and self._doubt:
            self._cannot_judge(self._doubt, gross)
        elif gross and self._stops:
            raise ValueError(f"{gross}\nThese sequences have not been trained. {_GO_ON}")
        elif gross:
            self._tell("gross", "logprobs-differ", gross)
        elif problem := _problem(self._sums, _drift.BFLOAT16):
            self._cannot_judge("quantisation or dropout may explain the difference", problem)
        elif any(Drift(*numbers).may_hide_a_fault for numbers in self._sums):
            self._cannot_judge(_drift.TRUNCATION)

    def _cannot_judge(self, reason: str, problem: str = "") -> None:
        text = f"FocusTrainer cannot prove that it trains what was sampled, because {reason}"
        self._tell(reason, "logprobs-unchecked", f"{text}: {problem}" if problem else text)

    def _tell(self, subject: str, code: str, text: str) -> None:
        if subject not in self._told:
            self._told.add(subject)
            self._warn(code, text)


def _problem(sums: NDArray[np.float64], limit: float, first_causes: Sequence[str] = ()) -> str:
    """Describes the first kind of sequence whose logprobs differ by more than the limit, or returns ""."""
    for numbers, causes in zip(sums, _CAUSES, strict=True):
        drift = Drift(*numbers)
        if drift.exceeds(limit):
            return drift.described([*first_causes, *causes, _drift.SETTINGS])
    return ""


def _own_limit(trainer: GRPOTrainer) -> float:
    """Returns how far the logprobs may differ if the sampler uses the trainer's weights unchanged."""
    if getattr(trainer.model, "is_quantized", False):
        return _drift.QUANTISATION
    types = {weight.dtype for weight in trainer.model.parameters()}
    mixes = trainer.use_vllm or _mixes_precisions(trainer)
    return _drift.FLOAT32 if types == {torch.float32} and not mixes else _drift.BFLOAT16


def _mixes_precisions(trainer: GRPOTrainer) -> bool:
    return bool(trainer.accelerator.mixed_precision != "no" or trainer.args.bf16 or trainer.args.fp16)


def _doubt(policy: PolicyDescription) -> str:
    """Returns why the sampler's logprobs may not come from a model, as with scripted replies.

    It returns "" if there is no such reason.
    """
    can = policy.get("capabilities", {})
    if can.get("server_version", "").endswith("+fake"):
        return "`focus fake-server` has no model"
    if can.get("score") is False:
        return "the server cannot score a given text, so its logprobs may not be those of a model"
    return ""
