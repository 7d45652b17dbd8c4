"""ARPO (arXiv 2507.19849): a rollout may fork after a tool result, more often if the reply that called the tool was unsure."""

from __future__ import annotations

import asyncio
import math

from focus_rollouts.scoring import score
from focus_rollouts.search import Node, Tree


async def search(
    t: Tree, vocabulary: int, size: int = 16, roots: int = 8, chance: float = 0.5, weight: float = 0.2
) -> None:
    ends = [t.root] * min(roots, size)  # where each rollout stands
    first: dict[int, float] = {}  # the entropy of each rollout's first own reply; a branch's comes after its fork
    while going := [i for i, end in enumerate(ends) if not end.done]:
        paths = await t.expand([ends[i] for i in going], steps=1)
        for i, path in zip(going, paths):
            ends[i] = path[-1]
        if len(ends) == size:
            continue
        replies = {i: path for i, path in zip(going, paths) if not path[-1].done}
        for i, now in zip(replies, await asyncio.gather(*map(entropy, replies.values()))):
            rise = (now - first.setdefault(i, now)) / math.log(vocabulary)
            if len(ends) < size and t.random.random() <= chance + weight * rise:
                ends.append(ends[i])
        if not replies:
            ends.append(t.root)


async def entropy(path: list[Node]) -> float:
    """Sums over the first 20 tokens of the reply. At each, the ten most likely tokens and the sampled one count."""
    reply = await score(None, next(node for node in path if node.logprobs), top=10)  # a fold has no logprobs
    places = [top | {token: logprob} for top, token, logprob in zip(reply.top[:20], reply.ids, reply.logprobs)]
    return -sum(math.exp(logprob) * logprob for place in places for logprob in place.values())
