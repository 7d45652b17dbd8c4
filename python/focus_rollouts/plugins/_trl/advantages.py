"""Computes TRL's advantages over a whole batch, which no advantage estimator of a job can give."""

from __future__ import annotations

import math
import statistics
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, cast

import numpy as np

from ...row import Row

if TYPE_CHECKING:
    from trl import GRPOConfig

EPS = 1e-4  # TRL adds this number to each standard deviation.
type Rewards = Sequence[Sequence[Sequence[float]]]  # Rewards are indexed by group, rollout and reward function.


def mean(values: Iterable[float]) -> float:
    """Returns the mean of the values that are not NaN, or NaN if there are none."""
    known = [value for value in values if not math.isnan(value)]
    return statistics.fmean(known) if known else math.nan


def deviation(values: Iterable[float]) -> float:
    known = [value for value in values if not math.isnan(value)]
    return statistics.stdev(known) if known[1:] else math.nan


def needs_batch(args: GRPOConfig) -> bool:
    """Says whether the advantage of a rollout depends on other groups than its own."""
    return bool(args.scale_rewards == "batch" or args.multi_objective_aggregation == "normalize_then_sum")


def over_batch(rewards: Rewards, weights: Sequence[float], aggregation: str) -> tuple[list[list[float]], float]:
    """Returns the advantages of each group, and the standard deviation of the batch."""
    each_first = aggregation == "normalize_then_sum"
    totals = [_totals(group, _normalised(group) if each_first else group, weights) for group in rewards]
    everyone = [total for group in totals for total in group]
    spread = deviation(everyone)
    baselines = [mean(everyone if each_first else group) for group in totals]
    return [
        [_or_zero((total - baseline) / (spread + EPS)) for total in group] for group, baseline in zip(totals, baselines)
    ], spread


def _normalised(group: Sequence[Sequence[float]]) -> list[list[float]]:
    moments = [(mean(column), deviation(column)) for column in zip(*group)]
    return [
        [(value - middle) / (spread + EPS) for value, (middle, spread) in zip(rollout, moments)] for rollout in group
    ]


def _totals(
    group: Sequence[Sequence[float]], terms: Sequence[Sequence[float]], weights: Sequence[float]
) -> list[float]:
    sums = [sum(weight * _or_zero(term) for weight, term in zip(weights, rollout)) for rollout in terms]
    return [math.nan if all(map(math.isnan, rollout)) else total for rollout, total in zip(group, sums)]


def _or_zero(value: float) -> float:
    return 0.0 if math.isnan(value) else value


def set_advantage(rows: Iterable[Row], advantage: float) -> None:
    """Gives each trained token of a rollout outside a tree this advantage."""
    for row in rows:
        weights = np.asarray(row["loss_mask"], np.float32)
        # The advantages and weights are stored as views of arrays, like the other lists in a plug-in's sequences.
        row["advantages"] = cast(list[float], (advantage * weights).data)
        row["weights"] = cast(list[float], weights.data)
