"""Spreads verl's padding over its optimizer steps.

verl fills a batch up to whole mini-batches, puts the padding last, and divides the loss of each mini-batch by its own
tokens. Trees, folds and failures change the number of rows, so a few leftover rows would get a whole step.
"""

from __future__ import annotations

import functools
import itertools
from collections.abc import Sequence
from typing import Any


def spread(real: Sequence[bool], ranks: int, steps: int) -> list[int]:
    """Returns a new order of a batch that has the rows of one rank after the other. Each row stays on its rank."""
    own, order, turns = len(real) // ranks, [], itertools.cycle(range(steps))
    for start in range(0, len(real), own):
        dealt: list[list[int]] = [[] for _ in range(steps)]
        for place in filter(real.__getitem__, range(start, start + own)):
            dealt[next(turns)].append(place)
        padding = itertools.filterfalse(real.__getitem__, range(start, start + own))
        for rows in dealt:
            order += [*rows, *itertools.islice(padding, own // steps - len(rows))]
    return order


def install(trainer_class: Any) -> None:
    """Wraps the method that pads a batch, because verl has no hook between its choice of groups and the update."""
    balance = trainer_class._balance_batch

    @functools.wraps(balance)
    def balance_and_spread(trainer: Any, *args: Any, **more: Any) -> Any:
        batch, parts = balance(trainer, *args, **more), trainer.config.actor_rollout_ref
        real = [not tag.get("is_padding") for tag in batch.tags]
        steps, rest = divmod(len(real), parts.actor.ppo_mini_batch_size * parts.rollout.n)
        ranks = max(trainer.actor_rollout_wg._dispatch_info["actor"]) + 1
        if not all(real) and not rest and len(real) % (ranks * steps) == 0:  # otherwise verl does not update the actor
            batch.reorder(spread(real, ranks, steps))
        return batch

    trainer_class._balance_batch = balance_and_spread
