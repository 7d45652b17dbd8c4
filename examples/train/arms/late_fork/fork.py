"""Pays once for the turns before the fold, and samples the notes and the answer several times."""

from focus_rollouts.search import Tree


async def search(t: Tree, turns: int = 4, branches: int = 8) -> None:
    """`turns` is the number of replies after which the job folds."""
    [prefix] = await t.expand([t.root], steps=turns)
    before_fold = prefix[-1]
    # A rollout that has answered early has no notes to compare.
    if before_fold.done:
        return
    await t.expand([before_fold] * branches)
