"""VinePPO (arXiv 2410.01679): a step gets the change in the mean reward of the probes before and after it."""

from __future__ import annotations

from collections import defaultdict
from statistics import mean

from focus_rollouts.scoring import Rollout, TreeNode
from focus_rollouts.search import Tree


async def search(t: Tree, chains: int = 8, probes: int = 9, steps: int = 25) -> None:
    paths = await t.expand([t.root] * chains)
    states = [t.root] + [node for path in paths if not path[-1].failed for node in path[:-1][:steps]]
    await t.expand([state for state in states for _ in range(probes)], train=False)


def advantages(rollouts: list[Rollout]) -> list[list[list[float]] | None]:
    probed: dict[TreeNode | None, list[float]] = defaultdict(list)
    for rollout in rollouts:
        if rollout.probe:
            probed[rollout.turns[-1].node.parent].append(rollout.reward)
    return [None if rollout.probe else of_steps(rollout, probed) for rollout in rollouts]


def of_steps(chain: Rollout, probed: dict[TreeNode | None, list[float]]) -> list[list[float]]:
    gain: dict[TreeNode, float] = {}
    after = chain.reward
    node = chain.turns[-1].node
    while node.parent:
        before = mean(probed[node.parent] or [after])  # a state without probes has the value of the next one
        gain[node] = after - before
        node, after = node.parent, before
    return [[gain[segment.node] for segment in turn.segments] for turn in chain.turns]
