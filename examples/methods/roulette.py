"""Russian roulette: rollouts that look lost are stopped at random, and the survivors count for the stopped ones.

The gradient is unbiased whatever `lost` says. A wrong guess only adds noise.
"""

from collections.abc import Callable

from focus_rollouts.search import Node, Tree


def has_broken_call(node: Node) -> bool:
    """Stands in for your own test of whether a rollout can still earn anything."""
    return "tool call could not be read" in str(node.messages[-1]["content"])


async def search(t: Tree, size: int = 8, chance: float = 0.1, lost: Callable[[Node], bool] = has_broken_call) -> None:
    hopeful, doubtful = [t.root] * size, []
    while hopeful:
        ends = [path[-1] for path in await t.expand(hopeful, steps=1) if not path[-1].done]
        doubtful += [node for node in ends if lost(node)]
        hopeful = [node for node in ends if node not in doubtful]
    # A survivor plays to its end. If each of its turns could stop it, its weight would be multiplied again and again.
    await t.expand(doubtful, chance=chance)
