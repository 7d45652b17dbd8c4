"""Compares a pack with single sequences, so that a training finds out whether its packs are right.

Right kernels round differently, and experts then route differently. How much that matters depends on the model, so
two unpacked passes measure it.
"""

from __future__ import annotations

import contextlib
import dataclasses
import itertools
import math
from collections.abc import Callable, Iterator, Sequence

import numpy as np
import torch
from numpy.typing import NDArray

from ._tree import plan

_MOST_SEQUENCES = 8
_MOST_TOKENS = 16384
# A pack may differ by this many times the noise.
_TIMES_THE_NOISE = 3
# These two allow for a noise that is measured too low. Both are in units of the dtype's epsilon: the first holds for
# each token, and the second for all tokens together, so that it counts only where they are few.
_OF_EACH_TOKEN = 2
_OF_ALL_TOKENS = 256
_LEAST_TOLERANCE = 1e-3
# This share of the tokens, those that differ most, does not count. Even in float32, a token can go to another expert.
_OUTLIERS = 0.02

type Pass = Callable[[], torch.Tensor]
"""One forward pass. It returns a number for each trained token of the chosen sequences: a logprob, or a critic's value."""


@dataclasses.dataclass(frozen=True)
class Proof:
    """The result of the comparison, which is the same on all ranks. Each difference is a mean over tokens."""

    difference: float  # Between the pack and single sequences.
    noise: float  # Between two passes over single sequences.
    tolerance: float
    tokens: int

    @property
    def holds(self) -> bool:
        return self.difference <= self.tolerance

    def __str__(self) -> str:
        return (
            f"over {self.tokens} tokens, a pack differs from single sequences by {self.difference:.2g} on average, "
            f"and rounding explains up to {self.tolerance:.2g}"
        )


def chosen(ids: Sequence[NDArray[np.integer]]) -> list[int]:
    """Returns the numbers of a few sequences of a pack that are worth comparing, or none if it shares no token.

    Those that branch off another one come first, because their keys do not lie side by side in the pack. Among them,
    the long ones come first, because only they reach beyond a sliding window.

    ids: the token ids of each sequence, all with the same dtype. Give an empty array for one without a trained token.
    """
    ranked = []
    for before, number in itertools.pairwise(sorted(range(len(ids)), key=lambda number: ids[number].tobytes())):
        if shared := plan.common(ids[before], ids[number]):
            branches = shared < len(ids[before])
            ranked.append((branches, len(ids[number]), number))
    found = [number for *_, number in sorted(ranked, reverse=True)[:_MOST_SEQUENCES]]
    longest = max((len(ids[number]) for number in found), default=1)
    return found[: max(1, _MOST_TOKENS // longest)]


def compared(
    model: torch.nn.Module,
    dtype: torch.dtype,
    *,
    packed: Pass,
    single: Pass,
    reshaped: Pass,
    group: torch.distributed.ProcessGroup | None = None,
) -> Proof:
    """Makes the three passes without gradients, and leaves the random state as it is.

    All ranks of `group` must call it. A rank with nothing to compare still makes its passes, because a sharded model
    waits for it, and returns empty tensors from them.

    model: it must be in evaluation mode.
    dtype: the type in which the model multiplies: that of autocast, or else that of its weights.
    packed: a pass over the whole pack.
    single: a pass over the chosen sequences in the trainer's usual way.
    reshaped: another such pass with another shape, such as with more padding or one more sequence.
    """
    if any(module.training for module in model.modules()):
        raise ValueError("the model must be in evaluation mode, or dropout would hide a wrong pack")
    epsilon = torch.finfo(dtype).eps
    device = next(model.parameters()).device
    with torch.no_grad(), torch.random.fork_rng([] if device.type == "cpu" else [device], device_type=device.type):
        got = packed().float()
        want = single().float()
        with _rounding_differently(model, epsilon):
            again = reshaped().float()
    # An enclosing autocast would otherwise reuse weights that were cast without gradients.
    torch.clear_autocast_cache()
    usable = want.isfinite() & again.isfinite()
    differences, noises = (_without_outliers((one - want)[usable].abs()) for one in (got, again))
    broken = torch.where(got[usable].isfinite().all(), 0, math.inf)
    sums = torch.stack([differences.sum() + broken, noises.sum(), want.new_tensor(len(noises))])
    if torch.distributed.is_available() and torch.distributed.is_initialized():
        torch.distributed.all_reduce(sums, group=group)
    difference, noise, tokens = sums.tolist()
    count = max(1, tokens)
    floor = max(_LEAST_TOLERANCE, epsilon * (_OF_EACH_TOKEN + _OF_ALL_TOKENS / count))
    return Proof(difference / count, noise / count, _TIMES_THE_NOISE * noise / count + floor, int(tokens))


def _without_outliers(differences: torch.Tensor) -> torch.Tensor:
    return differences.sort().values[: max(1, math.floor(len(differences) * (1 - _OUTLIERS)))]


@contextlib.contextmanager
def _rounding_differently(model: torch.nn.Module, epsilon: float) -> Iterator[None]:
    """Moves each embedding by about one rounding error within a block.

    Passes of different shapes often agree in every bit, and would then show none of the noise between two kernels.
    """

    def moved(_: torch.nn.Module, __: object, output: torch.Tensor) -> torch.Tensor:
        generator = torch.Generator().manual_seed(0)
        errors = epsilon * (torch.rand(output.size(-1), generator=generator) - 0.5)
        return (output * (1 + errors.to(output.device))).to(output.dtype)

    with contextlib.ExitStack() as hooks:
        for module in model.modules():
            if isinstance(module, torch.nn.Embedding):
                hooks.enter_context(module.register_forward_hook(moved))
        yield
