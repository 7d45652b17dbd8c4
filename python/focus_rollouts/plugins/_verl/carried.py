"""Has what verl's updates need of a training sequence, beside verl's own fields."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .._samples import Sample

FORMAT = 1  # verl's checkpoints store the result of `packed`
_STORED = "<f4"


class Carried(NamedTuple):
    """advantages and weights have an entry for each token of the response. `Sample` explains the other fields."""

    advantages: NDArray[np.float32]
    weights: NDArray[np.float32]
    trained: int
    weight: float
    reward: float
    target: float

    @classmethod
    def of(cls, sample: Sample) -> Carried:
        weights = sample.mask.astype(np.float32) if sample.weights is None else sample.weights
        return cls(sample.advantages, weights, sample.trained, sample.weight, sample.reward, sample.target)

    def packed(self) -> dict[str, object]:
        """Returns plain values for verl's queue. A list of floats would take eight times the memory of the bytes."""
        arrays = {"advantages": self.advantages, "weights": self.weights}
        return (
            self._asdict() | {name: one.astype(_STORED).tobytes() for name, one in arrays.items()} | {"format": FORMAT}
        )

    @classmethod
    def unpacked(cls, stored: Mapping[str, Any]) -> Carried:
        if stored.get("format") != FORMAT:
            raise ValueError(
                "verl's checkpoint has groups that this release of focus has not generated, so their advantages are "
                "unknown: delete the folder transfer_queue of that checkpoint"
            )
        advantages, weights = (np.frombuffer(stored[name], _STORED) for name in ("advantages", "weights"))
        return cls(advantages, weights, stored["trained"], stored["weight"], stored["reward"], stored["target"])
