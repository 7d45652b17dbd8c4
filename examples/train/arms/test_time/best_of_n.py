"""Best-of-n without a tree, which saves what it can: it ends a rollout at its first bad step, and stops at the first good rollout."""

from focus_rollouts.search import Node, Tree


async def search(t: Tree, n: int = 8, good_above: float = 0.5) -> None:
    for _ in range(n - 1):
        if await stays_good(t, good_above):
            return
    # The last rollout goes to its end whatever the scorer says, so that the task has an answer.
    await t.expand([t.root])


async def stays_good(t: Tree, good_above: float) -> bool:
    """Plays a new rollout, until its end or its first bad step."""
    node = t.root
    while not node.done:
        [path] = await t.expand([node], steps=1)
        node = path[-1]
        if score(node) <= good_above:
            return False
    return True


def score(node: Node) -> float:
    if node.value is None:
        raise ValueError("a step has no score: give the job a `value` that scores each node")
    return node.value
