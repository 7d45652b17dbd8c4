"""Chooses which training sequences share a packed forward pass. A poor choice costs only time."""

from __future__ import annotations

import itertools
import math
from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from .._samples import Sample

# These constants estimate what packs cost. The unit is the work for one token outside attention. They favour unpacked
# sequences, which are the trainer's usual way.
_OF_A_PACK = 512
_TINY_HIDDEN_SIZE = 128
_OF_A_PACKED_TOKEN = 1.1
_PACKED_ATTENTION = 2  # Packed attention needs a mask, and is computed again in the backward pass.
# On an accelerator, packs must be estimated to be this many times as fast as unpacked sequences. The estimates are not
# measured on a GPU, and a pack cannot use flash attention.
_GAIN_ON_AN_ACCELERATOR = 2


class Sorted:
    """Training sequences, sorted by their token ids, so that each shares its longest prefix with a neighbour.

    A slice of them is one pack.
    """

    def __init__(self, rows: Sequence[Sample]) -> None:
        paths = sorted(((_inputs(row), row) for row in rows), key=lambda path: path[0].tobytes())
        self.rows = [row for _, row in paths]
        self._lengths = np.array([len(ids) for ids, _ in paths], np.int64)
        self._shared = np.array([0, *(_common(a, b) for (a, _), (b, _) in itertools.pairwise(paths))], np.int64)
        self._sums = np.append(0, np.cumsum(self._lengths - self._shared))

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
        enough = 1.2 * self.fewest(ranks, steps)
        while limit < self.computed([]) and self.computed(self.passes(limit, ranks, steps)) > enough:
            limit = 1024 * math.ceil(1.2 * limit / 1024)
        return limit

    def passes(self, limit: int, ranks: int, steps: int) -> list[slice]:
        """Returns packs of at most `limit` tokens, the largest first.

        Each rank gets equally many packs, and at least one for each step. A sequence above the limit gets its own
        pack. If there are too few sequences to fill the packs, the list is empty.
        """
        parts = self._cheapest(limit)
        count = ranks * max(steps, math.ceil(len(parts) / ranks))
        if count > len(self.rows):
            return []
        while len(parts) < count:
            largest = max((part for part in parts if part.stop - part.start > 1), key=self.tokens)
            parts.remove(largest)
            parts += self._halves(largest)
        return sorted(parts, key=self.tokens, reverse=True)

    def cheaper(self, parts: Sequence[slice], ranks: int, hidden_size: int, device: str) -> bool:
        """Says whether these packs are estimated to take less time than unpacked sequences.

        The ranks take the packs in turn, and wait for the slowest rank.
        """
        # In a layer of size d, a token takes about 24 d² operations, and the attention of n tokens takes 2 d n².
        attention = 1 / (12 * hidden_size)
        single = self._lengths.sum() + attention * (self._lengths**2).sum()
        of_a_pack: float = _OF_A_PACK
        if device == "cpu":
            # A pack costs a fixed time, which is worth hundreds of tokens only for a tiny model or on an accelerator.
            of_a_pack *= min(1, (_TINY_HIDDEN_SIZE / hidden_size) ** 2)
        packed = []
        for part in parts:
            squares = (self._lengths[part] ** 2).sum() - (self._shared[part][1:] ** 2).sum()
            packed.append(of_a_pack + _OF_A_PACKED_TOKEN * self.tokens(part) + _PACKED_ATTENTION * attention * squares)
        gain = 1 if device == "cpu" else _GAIN_ON_AN_ACCELERATOR
        return bool(gain * sum(max(packed[at : at + ranks]) for at in range(0, len(packed), ranks)) < single / ranks)

    def _cheapest(self, limit: int) -> list[slice]:
        """Divides the sequences into packs at the places where neighbours share the fewest tokens.

        A pack that is filled to the limit could end within a rollout, whose history would then be computed twice.
        """
        costs = np.zeros(len(self.rows) + 1)
        starts = [0]
        first = 0
        for stop in range(1, len(costs)):
            while first < stop - 1 and self.tokens(slice(first, stop)) > limit:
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

    def _halves(self, part: slice) -> tuple[slice, slice]:
        options = [(slice(part.start, at), slice(at, part.stop)) for at in range(part.start + 1, part.stop)]
        return min(options, key=lambda two: max(map(self.tokens, two)) + sum(map(self.tokens, two)))


def _inputs(row: Sample) -> NDArray[np.int32]:
    """Returns the token ids before the last trained token, which are the ids that `pack` puts into a pack."""
    trained = np.flatnonzero(row.mask)
    return row.ids[: len(row.prompt) + trained[-1] if len(trained) else 0]


def _common(a: NDArray[np.int32], b: NDArray[np.int32]) -> int:
    n = min(len(a), len(b))
    return int(np.append(a[:n] != b[:n], True).argmax())
