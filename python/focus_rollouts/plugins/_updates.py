"""Keeps folds and trees from changing how a trainer optimises. An update is one step of its optimizer.

1. A batch makes as many updates as it would make without folds or trees.
2. A batch of plain groups is left to the trainer, unless that would keep them from sharing their prompts in packs.
3. In any other batch, a rollout stays in one update. So does a group, if there are enough groups.
4. Where the trainer averages over tokens, a token counts by its weight. Where it averages over sequences, a rollout
   counts once.

tests/plugins/contract.py checks these rules with the code of each trainer.
"""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Hashable, Iterable, Sequence


@dataclasses.dataclass(frozen=True)
class Part:
    """What the rules for updates need to know about one training sequence, which is all or a part of a rollout."""

    group: str
    number: int  # The number of the rollout within its group.
    tokens: int  # The number of trained tokens.
    weight: float  # The sum of the weights of the trained tokens.

    @property
    def rollout(self) -> tuple[str, int]:
        return self.group, self.number


def count_rollouts(parts: Iterable[Part]) -> int:
    return len({part.rollout for part in parts})


def count_as_groups(parts: Iterable[Part], size: int) -> int:
    """Returns how many rollouts there would be if each tree were a plain group of `size` rollouts.

    The real number of a tree's rollouts depends on the replies.
    """
    return size * len({part.group for part in parts})


def deal(parts: Sequence[Part], updates: int) -> list[list[int]]:
    """Assigns the trained sequences to updates, and returns their indexes for each update.

    There are fewer updates than asked for if there are fewer trained rollouts. The groups keep their order. If they
    were balanced by length, the replies would decide which update trains them.
    """
    groups: dict[Hashable, list[int]] = collections.defaultdict(list)
    rollouts: dict[Hashable, list[int]] = collections.defaultdict(list)
    for place, part in enumerate(parts):
        if part.tokens:  # an update without a trained token would divide its loss by 0
            groups[part.group].append(place)
            rollouts[part.rollout].append(place)
    units = groups if len(groups) >= updates else rollouts
    dealt: list[list[int]] = [[] for _ in range(min(updates, len(units)))]
    for number, places in enumerate(units.values()):
        dealt[number * len(dealt) // len(units)] += places
    return dealt


def by_weight(parts: Sequence[Part]) -> list[float]:
    """Returns a factor for the loss of each sequence.

    It turns a division by the number of trained tokens into a division by the sum of their weights.
    """
    weight = sum(part.weight for part in parts)
    factor = sum(part.tokens for part in parts) / weight if weight else 1.0
    return [factor] * len(parts)


def by_rollout(parts: Sequence[Part]) -> list[float]:
    """Returns each sequence's share of the trained tokens of its rollout.

    With these factors, the mean losses of a rollout's sequences add up to the mean over the whole rollout.
    """
    tokens: collections.Counter[tuple[str, int]] = collections.Counter()
    for part in parts:
        tokens[part.rollout] += part.tokens
    return [part.tokens / max(1, tokens[part.rollout]) for part in parts]
