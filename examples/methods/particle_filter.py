"""A particle filter: after each step, the beginnings are drawn anew by the odds that a step scorer gives them."""

from focus_rollouts.search import Node, Tree


async def search(t: Tree, count: int = 8) -> None:
    particles = [t.root] * count
    while not all(node.done for node in particles):
        # A finished particle comes back as it is, and competes with its last score.
        moved = [path[-1] for path in await t.expand(particles, steps=1) if not path[-1].failed]
        if not moved:
            return
        particles = t.random.choices(moved, [odds(node) for node in moved], k=count)


def odds(node: Node) -> float:
    if node.value is None or not 0 <= node.value <= 1:
        raise ValueError(
            f"a step has the score {node.value}: give the job a `value` that returns a probability for each node"
        )
    return max(node.value, 1e-6) / max(1 - node.value, 1e-6)
