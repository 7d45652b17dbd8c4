"""A search that draws a lot after each of the first two steps."""

from focus_rollouts.search import Tree


async def search(t: Tree, chance: float) -> None:
    paths = await t.expand([t.root] * 4, steps=1)
    paths = await t.expand([path[-1] for path in paths], steps=1, chance=chance)
    await t.expand([path[-1] for path in paths], chance=chance)
