"""A search that plays four rollouts, and four more from the middle of the worst."""

from focus_rollouts.search import Tree


async def search(t: Tree) -> None:
    paths = await t.expand([t.root] * 4)
    worst = min(paths, key=lambda path: path[-1].reward or 0.0)
    await t.expand([worst[len(worst) // 2]] * 4)
