"""Chooses the stems of a batch: the shared prefixes that the sampler computes before the rest of its prompts.

A poor choice costs only time.
"""

from __future__ import annotations

import bisect
import itertools
from collections.abc import Iterable, Sequence

import numpy as np
from numpy.typing import NDArray

from ..._models._tree.plan import common

type Ids = NDArray[np.int32]
PASS = 64  # an estimate of what one more forward pass costs, in tokens


def distinct(rows: Iterable[Ids]) -> list[Ids]:
    """Returns each row of token ids once, sorted so that a row shares its longest prefix with a neighbour."""
    found = {row.tobytes(): row for row in rows}
    return [found[key] for key in sorted(found)]


def matches(rows: Sequence[Ids], known: Sequence[Ids]) -> tuple[list[int], list[int]]:
    """Finds for each row the known row with the longest common prefix.

    Returns the indexes of those known rows, and the lengths of the prefixes.
    """
    order = sorted(range(len(known)), key=lambda place: known[place].tobytes())
    keys = [known[place].tobytes() for place in order]
    places, lengths = [], []
    for row in rows:
        at = bisect.bisect(keys, row.tobytes())
        neighbours = order[max(at - 1, 0) : at + 1]
        length, place = max(((common(row, known[place]), place) for place in neighbours), default=(0, 0))
        places.append(place)
        lengths.append(length)
    return places, lengths


def stages(rows: Sequence[Ids]) -> list[Sequence[Ids]]:
    """Returns the rows that each of several forward passes computes, such as a system prompt, then the prompts of
    the groups, and last `rows` themselves.

    `rows` must be a result of `distinct`.
    """
    stems = _stems(rows)
    return [*stages(stems), rows] if stems else [rows]


def _stems(rows: Sequence[Ids]) -> list[Ids]:
    """Divides sorted rows into runs of neighbours, and returns the common prefix of each run.

    It returns none if one forward pass over the whole rows is cheaper.
    """
    lengths = np.array([len(row) for row in rows])
    shared = np.array([common(a, b) for a, b in itertools.pairwise(rows)], int)
    lowest, best = len(rows) * lengths.max(), []
    for least in np.unique(shared[shared > 0]):
        joins = np.append(shared >= least, False)
        firsts = np.flatnonzero(np.append(True, ~joins[:-1]))
        # A stem ends where two rows of its run part, and at the latest with the run's last row.
        stems = np.minimum.reduceat(np.where(joins, np.append(shared, 0), lengths), firsts)
        rests = np.maximum.reduceat(lengths, firsts) - stems
        tokens = PASS + len(firsts) * stems.max() + len(rows) * rests.max()
        if tokens < lowest:
            lowest = tokens
            best = [rows[first][:stem] for first, stem in zip(firsts.tolist(), stems, strict=True)]
    return distinct(best)
