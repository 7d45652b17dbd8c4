"""OmegaPRM's bisection: it finds the first step of a wrong solution after which no completion succeeds."""

from __future__ import annotations

import asyncio

from focus_rollouts.search import Node, Tree


async def search(t: Tree, solutions: int = 8, completions: int = 8) -> None:
    paths = [path for path in await t.expand([t.root] * solutions) if not path[-1].failed]
    wrong = [path for path in paths if not is_right(path[-1])]
    if len(wrong) < len(paths):  # without any success, the task may be hopeless before its first step
        await asyncio.gather(*(first_error(t, path, completions) for path in wrong))


async def first_error(t: Tree, path: list[Node], completions: int) -> Node | None:
    low, high = 0, len(path) - 1  # the steps before low can still succeed, and the step high cannot
    while low < high:
        middle = (low + high) // 2
        ends = [
            probe[-1] for probe in await t.expand([path[middle]] * completions, train=False) if not probe[-1].failed
        ]
        if not ends:
            return None
        if any(map(is_right, ends)):
            low = middle + 1
        else:
            high = middle
    return path[high]


def is_right(end: Node) -> bool:
    return end.reward is not None and end.reward > 0.5
