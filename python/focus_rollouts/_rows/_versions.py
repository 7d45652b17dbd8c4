"""The weights that have sampled each token."""

from __future__ import annotations

import re
from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from ..row import Row

# The rule by which rewards get `trainer_state.global_step`; see stepName in env/python/trainer.go.
_STEP_NAME = re.compile(r"(?:tinker://.*/)?[A-Za-z_ -]*(\d{1,9})(?:\+.*)?")


def token_versions(row: Row) -> NDArray[np.int64]:
    """Returns the version of the weights that sampled each token: T numbers, with -1 where nothing was sampled.

    Each is the number in a name of `span_version`, such as 120 for "step-120". A name without one raises `ValueError`.
    """
    return versions_at(row["span_start"], row["span_version"], np.arange(len(row["token_ids"])))


def versions_at(starts: Sequence[int], names: Sequence[str], positions: NDArray[np.int64]) -> NDArray[np.int64]:
    """Returns the versions at some positions of a sequence with these spans."""
    numbers = np.array([_number(name) for name in names], np.int64)
    return numbers[np.searchsorted(starts, positions, "right") - 1]


def _number(name: str) -> int:
    if not name:
        return -1
    if not (found := _STEP_NAME.fullmatch(name)):
        raise ValueError(f"the version {name!r} names no step: name each version by its step, such as 120 or step-120")
    return int(found[1])
