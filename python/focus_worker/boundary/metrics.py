"""Finds the numbers for charts in what an environment or a program has returned."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from itertools import islice
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ..runtime.messages import StepAnswer

# internal/turn/scoring/metrics.go has the same limits.
MAX_METRICS = 128
MAX_DEPTH = 4


def metrics_of(*infos: object) -> StepAnswer:
    """Returns the numbers in some dicts as the `metrics` of an answer.

    A later dict replaces a number with the same name.
    """
    found: dict[str, float] = {}
    for info in infos:
        if info is not None and isinstance(info, (dict, Mapping)) and info:
            found.update(islice(numbers_in(info, "", MAX_DEPTH), MAX_METRICS))
    return {"metrics": found} if found else {}


def numbers_in(info: Mapping[object, object], prefix: str, depth: int) -> Iterator[tuple[str, float]]:
    """Yields each finite number with its name. {"a": {"b": True}} has the number 1 with the name a.b."""
    for key, value in info.items():
        name = f"{prefix}{key}"
        if isinstance(value, dict):
            if depth > 1:
                yield from numbers_in(value, name + ".", depth - 1)
        elif name != "mistake_turn" and math.isfinite(number := scalar(value)):
            yield name, number


def scalar(value: Any) -> float:
    """Returns a number of Python, NumPy or torch as a float, and NaN for anything else."""
    try:
        is_number = (
            hasattr(type(value), "__float__") and not isinstance(value, (str, bytes)) and not getattr(value, "ndim", 0)
        )
        return float(value) if is_number else math.nan
    except Exception:  # noqa: BLE001 - a chart must not cost a rollout its reward
        return math.nan
