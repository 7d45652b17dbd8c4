"""What the layers need to know of a tree. It follows from `Pack.ends` alone, and needs only numpy.

A run is the tokens that a leaf adds to the tree. A segment is a stretch of tokens without a fork.
"""

from __future__ import annotations

import bisect
import itertools
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

type Indices = NDArray[np.int64]

GATHERED = 8  # the most keys of one call, for each token of the tree
PADDED = 1.25  # the most places of one scan, for each of its tokens


class Call(NamedTuple):
    """One call of a causal varlen kernel. Each run of queries is the end of its run of keys.

    start: The first query. The others follow it in the tree.
    keys: The token of each key.
    query_bounds, key_bounds: Where each run begins within the call, and where the last one ends.
    """

    start: int
    keys: Indices
    query_bounds: Indices
    key_bounds: Indices


def calls(ends: Indices, window: int | None = None) -> list[Call]:
    """Returns calls whose queries are all tokens, in order. window: the most tokens that a token sees."""
    parts: list[list[tuple[int, Indices]]] = [[]]
    size = 0
    for ancestors, path in _paths(ends):
        keys = path if window is None else path[max(0, ancestors - window + 1) :]
        if parts[-1] and size + len(keys) > GATHERED * len(ends):
            parts.append([])
            size = 0
        parts[-1].append((int(path[ancestors]), keys))
        size += len(keys)
    return [_call(part) for part in parts]


def _call(runs: list[tuple[int, Indices]]) -> Call:
    """Joins runs, each given as its first query and its keys."""
    start, paths = runs[0][0], [keys for _, keys in runs]
    query_bounds = np.array([start, *(keys[-1] + 1 for keys in paths)]) - start
    return Call(start, np.concatenate(paths), query_bounds, np.cumsum([0, *map(len, paths)]))


def _paths(ends: Indices) -> Iterator[tuple[int, Indices]]:
    """Yields for each leaf how many tokens come before its run, and all tokens from the root to the leaf."""
    path = np.empty(0, np.int64)
    leaves = np.flatnonzero(ends == np.arange(1, len(ends) + 1))
    for start, stop in itertools.pairwise([0, *(leaves + 1).tolist()]):
        ancestors = bisect.bisect_left(path, -start, key=lambda token: -ends[token])
        path = np.append(path[:ancestors], np.arange(start, stop))
        yield ancestors, path


def parents(ends: Indices) -> Indices:
    """Returns the token before each token on its path, or -1."""
    found = np.arange(len(ends)) - 1
    for ancestors, path in _paths(ends):
        found[path[ancestors]] = path[ancestors - 1] if ancestors else -1
    return found


def histories(ends: Indices, width: int) -> Indices:
    """Returns the last `width` tokens of a path, for each token where these are not the ones before it in the tree.

    Each row ends with its token, and begins with -1 if the path is shorter.
    """
    parent = np.append(parents(ends), -1)
    columns = [np.arange(len(ends))]
    for _ in range(width - 1):
        columns.insert(0, parent[columns[0]])
    found = np.stack(columns, 1)
    in_order = np.maximum(found[:, -1:] + np.arange(1 - width, 1), -1)
    return found[(found != in_order).any(1)]


def segments(ends: Indices) -> list[range]:
    """Returns the tokens of each segment. They all have the same end."""
    bounds = [0, *(np.flatnonzero(np.diff(ends)) + 1).tolist(), len(ends)]
    return list(itertools.starmap(range, itertools.pairwise(bounds)))


class Scan(NamedTuple):
    """Segments that a recurrent layer computes as one batch, the longest first, and the parent of each first token."""

    segments: list[range]
    parents: list[int]


def scans(ends: Indices) -> list[Scan]:
    """Returns each segment once, in a later scan than its parent."""
    parent, stretches = parents(ends), segments(ends)
    # Segments with equally many levels below them do not depend on each other. So all leaves can share a scan.
    below = {segment[-1]: 0 for segment in stretches} | {-1: 0}
    for segment in reversed(stretches):
        above = int(parent[segment.start])
        below[above] = max(below[above], below[segment[-1]] + 1)

    found: list[Scan] = []
    level, tokens = -1, 0
    for segment in sorted(stretches, key=lambda segment: (-below[segment[-1]], -len(segment))):
        tokens += len(segment)
        if below[segment[-1]] != level or (len(found[-1].segments) + 1) * len(found[-1].segments[0]) > PADDED * tokens:
            found.append(Scan([], []))
            level, tokens = below[segment[-1]], len(segment)
        found[-1].segments.append(segment)
        found[-1].parents.append(int(parent[segment.start]))
    return found


class Merged(NamedTuple):
    """The tree of sequences that lie end to end.

    ends: As `Pack.ends`.
    places: For each token of the tree, one of its places among the sequences.
    nodes: For each place among the sequences, its token of the tree.
    """

    ends: Indices
    places: Indices
    nodes: Indices


def merged(sequences: Sequence[Indices]) -> Merged:
    """Returns the tree of sequences of token ids."""
    starts = np.cumsum([0, *map(len, sequences)])
    ends, places, nodes = np.empty((3, starts[-1]), np.int64)
    path = before = np.empty(0, np.int64)
    count = 0
    # In sorted order, no earlier sequence shares more with a sequence than the one just before it.
    for number in sorted(range(len(sequences)), key=lambda number: sequences[number].tobytes()):
        ids, start, stop = sequences[number], starts[number], starts[number + 1]
        shared = common(before, ids)
        new = np.arange(count, count + len(ids) - shared)
        path, before, count = np.append(path[:shared], new), ids, count + len(new)
        ends[path], places[new], nodes[start:stop] = count, np.arange(start + shared, stop), path
    return Merged(ends[:count], places[:count], nodes)


def common(first: NDArray[np.integer], second: NDArray[np.integer]) -> int:
    """Counts the first ids that are the same."""
    length = min(len(first), len(second))
    return int(np.append(first[:length] != second[:length], True).argmax())
