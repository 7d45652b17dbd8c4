"""Keeps what the model has computed for each conversation, so that its next turn computes only the new tokens."""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Iterable, Sequence

import numpy as np
import torch

from . import devices, stems
from .stems import Ids

type Pair = Sequence[torch.Tensor | None]


@dataclasses.dataclass(frozen=True, eq=False)
class Past:
    """The cache of one row of token ids.

    layers: a pair for each layer. For attention, it has keys and values of the shape [heads, tokens, size of a head].
    For a recurrent layer, it has the states of the convolution and of the recurrence.
    divisible: true if the layers have all tokens, so that they also serve any prefix of the ids. A recurrent state does
    not, nor does a sliding window that has dropped tokens.
    """

    ids: Ids
    layers: Sequence[Pair] = ()
    divisible: bool = False

    def prefix(self, length: int) -> list[Pair]:
        """Returns the layers for the first ids. The past must be divisible, unless these are all its ids."""
        if length == len(self.ids):
            return list(self.layers)
        return [[None if states is None else states[:, :length] for states in pair] for pair in self.layers]

    @functools.cached_property
    def size(self) -> int:
        """The bytes of all tensors."""
        return sum(states.nbytes for pair in self.layers for states in pair if states is not None)


NOTHING = Past(np.empty(0, np.int32))
type Match = tuple[Past, int]
"""A past, and how many of its ids a row can use."""


class Pasts:
    """The pasts that have been computed with the current weights."""

    def __init__(self, most: int, device: torch.device) -> None:
        """most: the number of pasts that `trim` leaves at most."""
        self._most = most
        self._device = device
        self._kept: dict[bytes, Past] = {}  # The oldest comes first.

    def __len__(self) -> int:
        return len(self._kept)

    def add(self, pasts: Sequence[Past]) -> None:
        self.remove(pasts)
        self._kept.update((past.ids.tobytes(), past) for past in pasts)

    def remove(self, pasts: Iterable[Past]) -> None:
        for past in pasts:
            self._kept.pop(past.ids.tobytes(), None)

    def clear(self) -> None:
        self._kept.clear()

    def trim(self) -> None:
        """Drops the oldest pasts until the rest take no more memory than is still free.

        So a reward model gets at least half of the memory that it would have without them.
        """
        excess = sum(past.size for past in self._kept.values()) - devices.free_bytes(self._device)
        while self._kept and (excess > 0 or len(self._kept) > self._most):
            excess -= 2 * self._kept.pop(next(iter(self._kept))).size  # Its memory also becomes free.

    def matches(self, rows: Sequence[Ids]) -> list[Match]:
        """Finds for each row the past that serves its longest prefix."""
        divisible = [past for past in self._kept.values() if past.divisible]
        places, lengths = stems.matches(rows, [past.ids for past in divisible])
        found = []
        for row, place, length in zip(rows, places, lengths, strict=True):
            text = row.tobytes()
            whole = self._kept.get(max(filter(text.startswith, self._kept), key=len, default=b""), NOTHING)
            found.append((whole, len(whole.ids)) if len(whole.ids) >= length else (divisible[place], length))
        return found


def used_up(matches: Iterable[Match]) -> set[Past]:
    """Returns the pasts that rows continue at their end. The longer pasts of those rows replace them."""
    return {past for past, length in matches if length == len(past.ids)}
