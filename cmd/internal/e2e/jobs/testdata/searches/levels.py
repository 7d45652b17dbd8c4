"""The tree of spo-tree."""


async def search(t, widths):
    level = [t.root]
    for width in widths:
        level = [path[-1] for path in await t.expand([node for node in level for _ in range(width)], steps=1)]
