"""Divides the sequences of one update among the ranks. Only sequences on the same rank can share tokens."""

from __future__ import annotations

import heapq
from collections.abc import Sequence
from typing import NamedTuple

from .._passes import Sorted

# A group is cut only if the busiest rank then has at most this share of its tokens, since both halves need the prompt.
_WORTH_A_CUT = 0.97


class _Piece(NamedTuple):
    """A group, or some of its sequences."""

    tokens: int
    group: Sorted[int]
    part: slice


class _Shares(NamedTuple):
    most_tokens: int  # Those of the busiest rank.
    pieces: list[list[_Piece]]


def of_ranks(groups: Sequence[Sorted[int]], ranks: int) -> list[list[int]]:
    """Returns the sequences of each rank, balanced by the tokens of their trees.

    Groups stay whole, unless the other ranks would wait for one, as they would if there are fewer groups than ranks.
    """
    pieces = [_piece(group, slice(0, len(group.rows))) for group in groups]
    best = _balanced(pieces, ranks)
    for _ in range(2 * ranks):
        divisible = [piece for piece in pieces if piece.part.stop - piece.part.start > 1]
        if not divisible or sum(piece.tokens for piece in pieces) / ranks > _WORTH_A_CUT * best.most_tokens:
            break
        largest = max(divisible, key=lambda piece: piece.tokens)
        pieces.remove(largest)
        pieces += [_piece(largest.group, half) for half in largest.group.divided([largest.part], 2)]
        other = _balanced(pieces, ranks)
        if other.most_tokens <= _WORTH_A_CUT * best.most_tokens:
            best = other
    return [[place for piece in own for place in piece.group.rows[piece.part]] for own in best.pieces]


def _piece(group: Sorted[int], part: slice) -> _Piece:
    return _Piece(group.tokens(part), group, part)


def _balanced(pieces: Sequence[_Piece], ranks: int) -> _Shares:
    """Gives the largest remaining piece to the rank with the fewest tokens, until none remains."""
    loads = [(0, rank) for rank in range(ranks)]
    dealt: list[list[_Piece]] = [[] for _ in range(ranks)]
    for piece in sorted(pieces, key=lambda piece: piece.tokens, reverse=True):
        tokens, rank = loads[0]
        heapq.heapreplace(loads, (tokens + piece.tokens, rank))
        dealt[rank].append(piece)
    return _Shares(max(loads)[0], dealt)
