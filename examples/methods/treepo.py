"""TreePO (arXiv 2508.17445): each path forks after each segment, until the tree has `size` rollouts."""

from __future__ import annotations

from focus_rollouts.search import Node, Tree


async def search(t: Tree, size: int = 16, fork: int = 2) -> None:
    starts = [t.root] * min(fork, size)
    ends: list[Node] = []
    before: dict[Node, list[Node]] = {t.root: []}  # the nodes at which the segments of a path began
    while starts:
        tips = [path[-1] for path in await t.expand(starts, steps=1)]
        before |= {tip: [*before[start], start] for start, tip in zip(starts, tips)}
        ends += [tip for tip in tips if tip.done]
        going = [tip for tip in tips if not tip.done]
        room = size - len(ends)
        if going:
            # The paths that have just ended leave their forks to the others. The last path gets the remainder.
            each, remainder = divmod(min(room, fork * len(tips)), len(going))
            starts = [tip for tip in going for _ in range(each)] + going[-1:] * remainder
        else:
            # All have ended too early, so each is cut back to a random segment.
            whole = [end for end in ends if not end.failed]
            t.random.shuffle(whole)
            cuts = [t.random.choice(before[end]) for end in whole] or [t.root]
            starts = [cut for cut in cuts for _ in range(fork)][:room]
