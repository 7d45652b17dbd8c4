"""Detects changes in large nested lists and dicts.

It uses only built-in iterators, because a loop in Python is too slow.
"""

from __future__ import annotations

from collections import deque
from itertools import chain, compress
from operator import is_, methodcaller
from typing import Any

CONTAINERS = (dict, list, tuple, set, deque)


class Contents:
    """Remembers which objects a value and the containers within it hold, down to a depth."""

    def __init__(self, value: object, depth: int) -> None:
        found: dict[int, Any] = {}
        level = [value]
        for _ in range(depth):
            new = {id(one): one for one in containers_among(level) if id(one) not in found}
            found.update(new)
            level = list(chain.from_iterable(one.values() if isinstance(one, dict) else one for one in new.values()))
        self.containers = list(found.values())
        self.dicts = [one for one in self.containers if isinstance(one, dict)]
        self.sizes = list(map(len, self.containers))
        self.items = list(self.present_items())

    def present_items(self) -> chain[Any]:
        return chain.from_iterable(chain(self.containers, map(methodcaller("values"), self.dicts)))

    def has_same_length(self) -> bool:
        """Says whether the outermost container still has its length. The containers within it are not checked."""
        return not self.containers or len(self.containers[0]) == self.sizes[0]

    def is_intact(self) -> bool:
        """Says whether each container still has the very same objects in the same order."""
        return list(map(len, self.containers)) == self.sizes and all(map(is_, self.present_items(), self.items))


def containers_among(values: list[object]) -> list[Any]:
    kinds = {kind for kind in set(map(type, values)) if issubclass(kind, CONTAINERS)}
    return list(compress(values, map(kinds.__contains__, map(type, values)))) if kinds else []
