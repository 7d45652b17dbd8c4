"""TreeRL (arXiv 2506.11902): an edge gets its value, plus its gain over the edge before it."""

from __future__ import annotations

from collections import defaultdict
from random import Random
from statistics import mean

from focus_rollouts.scoring import Rollout, TreeNode


def advantages(rollouts: list[Rollout], usual_tokens: int, keep: int = 16) -> list[list[list[float]] | None]:
    draw = Random(str([(rollout.reward, rollout.tokens) for rollout in rollouts]))  # the same after a resume
    right = [rollout for rollout in rollouts if rollout.reward >= 1]
    kept = draw.sample(right, min(1, len(right)))  # one success is always trained
    kept += draw.sample([r for r in rollouts if r not in kept], min(keep, len(rollouts)) - len(kept))
    through: dict[TreeNode, list[Rollout]] = defaultdict(list)
    for rollout in rollouts:
        for node in nodes_of(rollout):
            through[node].append(rollout)
    middle = mean(rollout.reward for rollout in rollouts)
    leave_one_out = len(rollouts) / max(1, len(rollouts) - 1)

    def of_turns(rollout: Rollout) -> list[list[float]]:
        own: dict[TreeNode, float] = {}
        value, gain, edge = 0.0, 0.0, rollouts
        for node in nodes_of(rollout):
            if through[node] != edge:  # a fork
                edge, before = through[node], value
                value = leave_one_out * (mean(r.reward for r in edge) - middle) / sum(r in kept for r in edge) ** 0.5
                gain = value - before if abs(value - before) >= 1e-8 else gain  # the authors repeat the last gain
            own[node] = (value + gain) * usual_tokens / rollout.tokens  # their loss takes the mean of each rollout
        return [[own[segment.node] for segment in turn.segments] for turn in rollout.turns]

    return [of_turns(rollout) if rollout in kept else None for rollout in rollouts]


def nodes_of(rollout: Rollout) -> list[TreeNode]:
    return list(dict.fromkeys(segment.node for turn in rollout.turns for segment in turn.segments))
