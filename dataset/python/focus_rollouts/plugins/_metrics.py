"""Collects the metrics of several batches for one line of a trainer's log."""

from __future__ import annotations

import collections
import statistics
from collections.abc import Mapping


class Means:
    """Averages each metric over the batches that have it, by their numbers of groups."""

    def __init__(self) -> None:
        self._values: dict[str, list[tuple[float, int]]] = collections.defaultdict(list)

    def add(self, metrics: Mapping[str, float], groups: int) -> None:
        for name, value in metrics.items():
            self._values[name].append((value, groups))

    def take(self, prefix: str = "") -> dict[str, float]:
        """Returns the means since the last call."""
        means = {prefix + name: statistics.fmean(*zip(*pairs)) for name, pairs in self._values.items()}
        self._values.clear()
        return means
