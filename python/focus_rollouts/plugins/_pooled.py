"""Joins the metrics of an evaluation's batches, so that they are those of all its rollouts together."""

from __future__ import annotations

import collections
import math
import re
from collections.abc import Mapping, Sequence

from .._protocol._large import stored_info
from .._rows._agents import rollout_reward
from ..row import Row

_OF_FOCUS = "focus/"
# The metrics of a batch that are counts. In a mixture, the name of the source comes before them.
_TOTAL = re.compile(
    r"focus/((?!rewards/|env/)[^/]+/(sources/[^/]+/)?)?"
    r"(groups|rollouts|rollouts_failed|(generated|prompt|scored)_tokens|row_tokens(/repeated)?|reward/left_out"
    r"|replayed_calls|main/uncertain|hacks(/.+)?|(loops|sub_agents|unused_summaries)/.+"
    r"|dropped/(stale|zero_spread|failed|outage)|folds/(count|cut|freed_nothing|shortened_requests))"
)
_OF_SCORED = re.compile(r"reward|reward_std|(reward|success)/mean(_with_dropped)?")


def weights_of(metrics: Mapping[str, float], groups: Sequence[Sequence[Row]]) -> dict[str, float]:
    """Returns, for each metric of a batch, the number of rollouts or groups whose mean it is.

    In a mixture, the metrics of a source begin with `focus/SOURCE/`.
    """
    counts: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)
    for group in groups:
        ends = [row for row in group if row["is_last_row"]]
        for row in ends:
            info = stored_info(row)
            own = ["rollouts", *(["groups"] if row is ends[0] else [])]
            own += ["scored"] if rollout_reward(row) is not None else []
            own += [f"rewards/{part['name']}" for part in info.get("rewards") or () if part.get("value") is not None]
            for source in {"", info["task"].get("source", "")}:
                counts[source].update(own)
    return {name: _weight(name.removeprefix(_OF_FOCUS), counts) for name in metrics}


def _weight(name: str, counts: Mapping[str, collections.Counter[str]]) -> float:
    source = max((source for source in counts if name.startswith(f"{source}/")), key=len, default="")
    own = counts.get(source, collections.Counter())
    name = name.removeprefix(f"{source}/").removeprefix(f"sources/{source}/")
    if _OF_SCORED.fullmatch(name):
        return own["scored"]
    if name == "zero_spread":
        return own["groups"]
    # A reward can return None for some tasks, so each has its own count.
    rewards = [key for key in own if key.startswith("rewards/") and f"{name}/".startswith(f"{key}/")]
    return own[max(rewards, key=len, default="rollouts")]


class Pooled:
    """The metrics of an evaluation so far. Counts are added up, and each mean is that over all its rollouts."""

    def __init__(self) -> None:
        self._values: dict[str, list[tuple[float, float]]] = collections.defaultdict(list)

    def add(self, metrics: Mapping[str, float], weights: Mapping[str, float]) -> None:
        """Adds a batch. weights: the result of `weights_of`."""
        for name, value in metrics.items():
            self._values[name].append((value, weights.get(name, 0)))

    def take(self, prefix: str = "") -> dict[str, float]:
        """Returns the metrics of all batches since the last `take`, and forgets these."""
        pooled = {prefix + name: _pooled(name, batches) for name, batches in self._values.items()}
        self._values.clear()
        return pooled


def _pooled(name: str, batches: Sequence[tuple[float, float]]) -> float:
    known = [(value, weight) for value, weight in batches if not math.isnan(value)]
    if not known:
        return math.nan
    if _TOTAL.fullmatch(name):
        return math.fsum(value for value, _ in known)
    if name.startswith(_OF_FOCUS) and name.endswith("/max"):
        return max(value for value, _ in known)
    if total := sum(weight for _, weight in known):
        return math.fsum(value * weight for value, weight in known) / total
    return math.fsum(value for value, _ in known) / len(known)
