"""SPO-tree (arXiv 2505.23564): each edge counts once, whatever its level, and only its unsure tokens learn."""

from __future__ import annotations

import math
from collections import defaultdict
from statistics import mean

from focus_rollouts.scoring import Rollout, TreeNode, Turn


def advantages(rollouts: list[Rollout], widths: list[int], sure: float = 0.9) -> list[list[list[float]]]:
    value = {rollout.turns[-1].node: rollout.reward for rollout in rollouts}
    children: dict[TreeNode, list[TreeNode]] = defaultdict(list)
    nodes = {node for end in value for node in lineage(end)}
    for node in sorted(nodes, key=lambda node: -node.id):  # children come before their parent
        if node in children:
            value[node] = mean(value[child] for child in children[node])
        if node.parent:
            children[node.parent].append(node)
    # focus weighs an edge by the rollouts that are planned below it, and the division undoes that.
    lead = {
        child: (value[child] - value[parent]) / math.prod(widths[len(lineage(parent)) :])
        for parent in children
        for child in children[parent]
    }
    return [[of_tokens(turn, lead, sure) for turn in rollout.turns] for rollout in rollouts]


def lineage(node: TreeNode | None) -> list[TreeNode]:
    return [*lineage(node.parent), node] if node else []


def of_tokens(turn: Turn, lead: dict[TreeNode, float], sure: float) -> list[float]:
    if turn.logprobs is None:
        raise ValueError("SPO needs a policy that gives logprobs")
    leads = [lead[segment.node] for segment in turn.segments for _ in range(segment.tokens)]
    return [own if math.exp(logprob) < sure else 0.0 for own, logprob in zip(leads, turn.logprobs)]
