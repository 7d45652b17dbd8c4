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
    """Adds the duration of the block to each metric whose name ends with `seconds/hand_over`.

    In a mixture, each source has such a metric.
    """
    began = time.perf_counter()
    yield
    seconds = time.perf_counter() - began
    for name in metrics:
        if name.endswith(HAND_OVER):
            metrics[name] += seconds


class Means:
    """Averages each metric over the batches that have it. A batch is weighted by its number of groups."""

    def __init__(self) -> None:
        self._values: dict[str, list[tuple[float, int]]] = collections.defaultdict(list)

    def add(self, metrics: Mapping[str, float], groups: int) -> None:
        for name, value in metrics.items():
            self._values[name].append((value, groups))

    def means(self, prefix: str = "") -> dict[str, float]:
        return {prefix + name: statistics.fmean(*zip(*pairs)) for name, pairs in self._values.items()}

    def take(self, prefix: str = "") -> dict[str, float]:
        """Returns the mean of each metric since the last `take`, and forgets the batches."""
        means = self.means(prefix)
        self._values.clear()
        return means


class Refills:
    """Merges the metrics of a step's batches, when the trainer asks for more batches to replace filtered groups.

    The log gets the metrics of the last batch. Only the durations are means over all batches, because the step has
    waited for all of them.
    """

    def __init__(self) -> None:
        self._seconds = Means()

    def merged(self, metrics: Mapping[str, float], groups: int) -> dict[str, float]:
        """Adds a batch, and returns the metrics of the step until now."""
        self._seconds.add({name: value for name, value in metrics.items() if "/seconds/" in name}, groups)
        return {**metrics, **self._seconds.means()}
