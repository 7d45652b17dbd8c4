"""Rival notes: several folds of the same conversation are played to the end, and compared only with each other."""

from focus_rollouts.search import Tree


async def search(t: Tree, rollouts: int = 4, rivals: int = 4, folds: int = 1) -> None:
    """Draws up to `folds` folds of each rollout, and lets the model write each of them `rivals` times more."""
    starts = []
    for path in await t.expand([t.root] * rollouts):
        before_folds = [node.parent for node in path if node.parent and node.folds > node.parent.folds]
        for node in t.random.sample(before_folds, min(folds, len(before_folds))):
            starts += [node] * rivals
    await t.expand(starts, apart=True)
