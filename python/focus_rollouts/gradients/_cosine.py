"""Cosines at a given number of tokens, from a few groups of each task, and their intervals.

With n groups of each task, a strategy's gradient has the mean m and the squared length |m|² + V/n, where V is the sum
of the variances of the tasks. Its cosine with r is then about m·r / (|r| √(|m|² + V/n)).

Statistics are arrays for the jackknife: entry 0 is computed from all tasks, and entry i + 1 from all but task i.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

type Array = NDArray[np.floating[Any]]
MIN_TASKS = 8


@dataclass
class Sums:
    """Sums over the groups of one strategy and estimator. Each array has an entry for each task."""

    groups: Array
    gradient: Array  # tasks × the size of a sketch
    square: Array  # the squared length of the gradient
    tokens: Array  # generated
    useful: Array  # groups whose gradient is not 0
    drift: Array  # for each of those groups, the mean distance between the model's logprobs and the run's

    def mean(self) -> Array:
        return _totals(self.gradient / self.groups[:, None])

    def variances(self) -> Array:
        return np.asarray((self.square - _dot(self.gradient, self.gradient) / self.groups) / (self.groups - 1))

    def signal(self) -> Array:
        """Estimates |m|² without bias, so it can be negative."""
        mean = self.mean()
        return np.asarray(_dot(mean, mean) - _totals(self.variances() / self.groups))

    def cost(self) -> Array:
        """Returns the tokens of one group of each task."""
        return _totals(self.tokens / self.groups)


def cosine(strategy: Sums, reference: Sums, budget: float) -> Array:
    """Returns the cosine if the strategy may generate as many tokens as `budget` groups of the reference for each task."""
    r = reference.mean()
    square = strategy.signal() + _totals(strategy.variances()) * strategy.cost() / (budget * reference.cost())
    with np.errstate(all="ignore"):
        return np.asarray(_dot(strategy.mean(), r) / np.sqrt(square * _dot(r, r)))


def ceiling(reference: Sums) -> Array:
    """Returns the cosine between the reference and the true gradient."""
    r = reference.mean()
    with np.errstate(all="ignore"):
        return np.asarray(np.sqrt(reference.signal() / _dot(r, r)))


def interval(statistic: Array) -> tuple[float, float] | None:
    """Returns the value and half of its 95 % interval, or None if the data are too few for one."""
    if not np.isfinite(statistic).all():
        return None
    freedom = len(statistic) - 2
    # The series of the quantile of Student's t.
    student = 1.96 + 2.372 / freedom + 2.823 / freedom**2 + 2.556 / freedom**3
    return float(statistic[0]), student * math.sqrt(freedom * float(statistic[1:].var()))


def _totals(by_task: Array) -> Array:
    total = by_task.sum(0, keepdims=True)
    return np.concatenate([total, total - by_task])


def _dot(a: Array, b: Array) -> Array:
    return np.asarray(np.einsum("ij,ij->i", a, b, dtype=np.float64))
