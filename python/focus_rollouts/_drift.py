"""Decides whether the logprobs of a trainer agree with the sampler's. bench/trl/drift.py measures the limits."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ._protocol._warnings import warn
from ._rows._sampling import Parameters
from .packing import Pack

# The largest mean differences of a token that each precision explains.
FLOAT32 = 0.02
BFLOAT16 = 0.15
QUANTISATION = 0.6
# A few tokens never decide: rounding can send a token to another expert, and so change its logprob by any amount.
_MOST_OF_A_TOKEN = 4.0
_SPARE_OUTLIERS = 2
_SPARE_TOKENS = 30

PICTURES = "the trainer's model does not get the images, or gets other pixels"
WEIGHTS = "the sampler has other weights, or lacks the adapter or the last update"
TRUNCATION = "top-p, top-k or min-p may hide wrong logprobs: pass set={'arrays': ['sampling_mask']}"
SETTINGS = "the sampler changes the logits, as with a repetition penalty, or has another RoPE scaling"


class Drift(NamedTuple):
    """Sums of the differences of some tokens. `total` leaves out what truncated sampling can explain."""

    total: float
    excused: float  # the rest
    tokens: float

    def exceeds(self, limit: float) -> bool:
        return self.total > limit * self.tokens + max(limit * _SPARE_TOKENS, _SPARE_OUTLIERS * _MOST_OF_A_TOKEN)

    @property
    def may_hide_a_fault(self) -> bool:
        """Says whether truncation has excused a gross difference."""
        return self._replace(total=self.excused).exceeds(QUANTISATION)

    def described(self, causes: Sequence[str]) -> str:
        headline = (
            f"the trainer's logprobs differ from the sampler's by at least {self.total / self.tokens:.2f} a token, "
            f"over {self.tokens:.0f} tokens\nLikely causes:"
        )
        return "\n  - ".join([headline, *causes])


def measured(differences: NDArray[Any], sampling: Parameters, entropies: NDArray[Any] | None = None) -> Drift:
    """differences: the trainer's logprobs less the sampler's. entropies: the trainer's entropies at the same tokens."""
    # The sampler divides by the probability that it has kept, so a right difference lies between its logarithm and 0.
    lowest = np.log(sampling["top_p"]) + _least_kept(sampling["cutoff"], entropies)
    excused = np.clip(differences, lowest, 0)
    unexplained = np.fmin(np.abs(differences - excused), _MOST_OF_A_TOKEN)  # fmin also replaces NaN
    return Drift(float(unexplained.sum()), -float(np.nansum(excused)), len(differences))


def _least_kept(cutoffs: NDArray[Any], entropies: NDArray[Any] | None) -> NDArray[Any]:
    """Returns the logarithm of a probability that top-k and min-p have kept at least."""
    if entropies is None:
        return np.where(cutoffs > 0, -np.inf, 0)
    # The best token stays, and has at least exp(-entropy). And a dropped mass m adds at least -m·log(cutoff) to the
    # entropy. Where that second bound says nothing, it is NaN.
    with np.errstate(divide="ignore", invalid="ignore"):
        return np.asarray(np.fmax(-entropies, np.log1p(-entropies / np.abs(np.log(cutoffs)))))


def check_logprobs(packed: Pack | Sequence[Pack], logprobs: Any) -> float:
    """Returns the mean absolute difference between your logprobs and the sampler's.

    It raises `ValueError` if the difference is gross.
    Call it before the first update on a batch, with the weights that have sampled and without dropout.
    It allows for truncated sampling, bfloat16 and quantised servers. Where it cannot judge, it warns.

    packed: One of the packs that `pack` returned, or a list of them. Pass a list if each has only a few trained tokens.
    logprobs: The result of `hf.logprobs`, or an array of the same values. For a list, join them with `torch.cat`.
    """
    packs = [packed] if isinstance(packed, Pack) else packed
    own = np.array(logprobs.tolist())
    sampled = np.concatenate([one.old_logprobs for one in packs])
    if own.shape != sampled.shape:
        raise ValueError(f"logprobs has the shape {own.shape}: pass one for each of the {len(sampled)} trained tokens")
    differences = own - sampled
    drift = measured(differences, np.concatenate([one._parameters() for one in packs]))
    if drift.exceeds(QUANTISATION):
        causes = [PICTURES] if any(one.pictures for one in packs) else []
        causes += [WEIGHTS, "the model ignores the mask of the pack: try pack(rows, max_tokens=1)"]
        raise ValueError(drift.described([*causes, "the trainer has dropout, or another temperature", SETTINGS]))
    # These texts have no numbers, so that Python shows each only once.
    if drift.exceeds(BFLOAT16):
        warn(
            "logprobs-unchecked", f"the logprobs differ by more than rounding. Unless one side is quantised, {WEIGHTS}"
        )
    elif drift.may_hide_a_fault:
        warn("logprobs-unchecked", TRUNCATION)
    return float(np.abs(differences).mean())
