"""Chooses which training sequences share a packed forward pass. A poor choice costs only time."""

from __future__ import annotations

import itertools
import math
from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from .._models._tree import plan
from ._costs import Estimate

# A choice of packs is good enough if it computes at most this many times the tokens of the best one.
CLEARLY_MORE = 1.2


class Sorted[Row]:
    """Training sequences, sorted by their token ids, so that each shares its longest prefix with a neighbour.

    A slice of `rows` is one pack.

    rows: what stands for each sequence, such as its number.
    ids: the token ids that each sequence puts into a pack. All have the same dtype.
    trained: the number of trained tokens of each sequence. If it is given, the limit of a pack also holds for their
    sum, as it must where the output layer keeps the logits of all of them.
    """

    def __init__(
        self, rows: Sequence[Row], ids: Sequence[NDArray[np.integer]], trained: Sequence[int] | None = None
    ) -> None:
        order = sorted(range(len(rows)), key=lambda number: ids[number].tobytes())
        self.rows = [rows[number] for number in order]
        self._lengths = np.array([len(ids[number]) for number in order], np.int64)
        self._shared = np.array([0, *(plan.common(ids[a], ids[b]) for a, b in itertools.pairwise(order))], np.int64)
        self._sums = np.append(0, np.cumsum(self._lengths - self._shared))
        self._trained = np.cumsum([0, *(0 if trained is None else trained[number] for number in order)])

    def tokens(self, part: slice) -> int:
        """Returns the number of tokens in a pack. A shared prefix counts once."""
        return int(self._shared[part.start] + self._sums[part.stop] - self._sums[part.start])

    def computed(self, parts: Sequence[slice]) -> int:
        """Returns the number of tokens in these packs.

        Without packs, it returns the total length of the unpacked sequences.
        """
        return sum(map(self.tokens, parts)) if parts else int(self._lengths.sum())

    def fewest(self, ranks: int, steps: int) -> int:
        """Returns the number of tokens that the model would compute if the size of a pack had no limit."""
        return self.computed(self.passes(max(1, self.computed([])), ranks, steps))

    def ample_limit(self, limit: int, ranks: int, steps: int) -> int:
        """Returns a pack size of at least `limit`, with which the model computes at most 20 % more tokens than with
        packs of any size.
        """
        enough = CLEARLY_MORE * self.fewest(ranks, steps)
        while limit < self.computed([]) and self.computed(self.passes(limit, ranks, steps)) > enough:
            limit = 1024 * math.ceil(1.2 * limit / 1024)
        return limit

    def passes(self, limit: int, ranks: int, steps: int) -> list[slice]:
        """Returns packs of at most `limit` tokens, the largest first.

        Each rank gets equally many packs, and at least one for each step. A sequence above the limit gets its own
        pack. If there are too few sequences to fill the packs, the list is empty.
        """
        parts = self.cut(limit)
        count = ranks * max(steps, math.ceil(len(parts) / ranks))
        return self.divided(parts, count) if count <= len(self.rows) else []

    def divided(self, parts: Sequence[slice], count: int) -> list[slice]:
        """Divides the largest packs until there are `count`, and returns them with the largest first.

        There must be at least `count` sequences.
        """
        found = list(parts)
        while len(found) < count:
            largest = max((part for part in found if part.stop - part.start > 1), key=self.tokens)
            found.remove(largest)
            found += self._halves(largest)
        return sorted(found, key=self.tokens, reverse=True)

    def cheaper(self, parts: Sequence[slice], ranks: int, estimate: Estimate) -> bool:
        """Says whether these packs are estimated to take less time than unpacked sequences.

        The ranks take the packs in turn, and wait for the slowest rank.
        """
        single = estimate.single(int(self._lengths.sum()), int((self._lengths**2).sum()))
        packed = []
        for part in parts:
            squares = (self._lengths[part] ** 2).sum() - (self._shared[part][1:] ** 2).sum()
            packed.append(estimate.pack(self.tokens(part), int(squares), part.stop - part.start))
        slowest = sum(max(packed[at : at + ranks]) for at in range(0, len(packed), ranks))
        return estimate.costs.gain * slowest < single / ranks

    def cut(self, limit: int) -> list[slice]:
        """Divides the sequences into packs of at most `limit` tokens, where neighbours share the fewest tokens.

        A pack that is filled to the limit could end within a rollout, whose history would then be computed twice.
        """
        costs = np.zeros(len(self.rows) + 1)
        starts = [0]
        first = 0
        for stop in range(1, len(costs)):
            while first < stop - 1 and self._size(slice(first, stop)) > limit:
                first += 1
            tokens = self._shared[first:stop] + self._sums[stop] - self._sums[first:stop]
            # Among divisions with nearly the same number of tokens, the last term of the cost prefers few packs of
            # similar sizes.
            options = costs[first:stop] + tokens + (limit + tokens**2 / limit) / 100
            costs[stop] = options.min()
            starts.append(first + int(options.argmin()))
        parts = []
        stop = len(self.rows)
        while stop:
            parts.append(slice(starts[stop], stop))
            stop = starts[stop]
        return parts

    def _size(self, part: slice) -> int:
        return max(self.tokens(part), int(self._trained[part.stop] - self._trained[part.start]))

    def _halves(self, part: slice) -> tuple[slice, slice]:
        options = [(slice(part.start, at), slice(at, part.stop)) for at in range(part.start + 1, part.stop)]
        return min(options, key=lambda two: max(map(self.tokens, two)) + sum(map(self.tokens, two)))
