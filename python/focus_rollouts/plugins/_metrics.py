"""Completes and collects the metrics of batches for one line of a trainer's log."""

from __future__ import annotations

import collections
import contextlib
import statistics
import time
from collections.abc import Iterator, Mapping

HAND_OVER = "seconds/hand_over"


@contextlib.contextmanager
def handing_over(metrics: dict[str, float]) -> Iterator[None]:
    """Adds the seconds of the block to the hand-over, under any prefix. In a mixture, the batch of each source has one."""
    began = time.perf_counter()
    yield
    seconds = time.perf_counter() - began
    for name in metrics:
        if name.endswith(HAND_OVER):
            metrics[name] += seconds


class Means:
    """Averages each metric over the batches that have it, by their numbers of groups."""

    def __init__(self) -> None:
        self._values: dict[str, list[tuple[float, int]]] = collections.defaultdict(list)

    def add(self, metrics: Mapping[str, float], groups: int) -> None:
        for name, value in metrics.items():
            self._values[name].append((value, groups))

    def means(self, prefix: str = "") -> dict[str, float]:
        return {prefix + name: statistics.fmean(*zip(*pairs)) for name, pairs in self._values.items()}

    def take(self, prefix: str = "") -> dict[str, float]:
        """Returns the means since the last call."""
        means = self.means(prefix)
        self._values.clear()
        return means


class Refills:
    """Merges the batches of a step in which the trainer replaces groups.

    The log gets the metrics of the last batch. But the step has waited for all of them, so it gets the means of their seconds.
    """

    def __init__(self) -> None:
        self._seconds = Means()

    def merged(self, metrics: Mapping[str, float], groups: int) -> dict[str, float]:
        """Adds a batch, and returns the metrics of the step until now."""
        self._seconds.add({name: value for name, value in metrics.items() if "/seconds/" in name}, groups)
        return {**metrics, **self._seconds.means()}
