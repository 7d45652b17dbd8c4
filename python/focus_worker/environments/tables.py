"""Copies the large plain containers of an environment faster than copy.deepcopy, with the same result."""

from __future__ import annotations

import copy
import gc
from collections.abc import Iterable, Iterator
from itertools import compress
from typing import Any

SCALARS = frozenset({str, int, float, bool, bytes, type(None)})
MUTABLE = frozenset({dict, list, set})
PLAIN = SCALARS | MUTABLE | {tuple}
COPY_HOOKS = (
    "__deepcopy__",
    "__getstate__",
    "__reduce__",
    "__reduce_ex__",
)  # with these, a class can leave a container out
MIN_ITEMS = 64  # a smaller container is left to copy.deepcopy
MAX_VISITS = 256  # the search for large containers looks at no more values


def deep_copy(state: object) -> Any:
    return copy.deepcopy(state, copies_of_tables(state))


def copies_of_tables(state: object) -> dict[int, Any]:
    """Returns a memo for copy.deepcopy that has the copies of the large plain containers in a state."""
    memo: dict[int, Any] = {}
    for table in tables_in(state):
        if id(table) not in memo:
            copy_table(table, memo)
    return memo


def tables_in(state: object) -> Iterator[Any]:
    """Yields the large containers near the top of a state. copy.deepcopy copies the containers that this search misses."""
    todo: list[Any] = [state]
    for visits, value in enumerate(todo):
        kind = type(value)
        if visits == MAX_VISITS:
            return
        if kind in PLAIN and kind not in SCALARS:
            if len(value) >= MIN_ITEMS:
                yield value
            else:
                todo += containers_and_objects(value.values() if kind is dict else value)
        elif has_usual_copy(kind):
            todo += containers_and_objects(object.__getattribute__(value, "__dict__").values())


def containers_and_objects(values: Iterable[object]) -> list[Any]:
    return [value for value in values if type(value) not in SCALARS]


def has_usual_copy(kind: type) -> bool:
    """Says whether copy.deepcopy copies all attributes of an object of this class."""
    is_of_python = bool(kind.__dictoffset__) and kind.__module__ != "builtins" and not issubclass(kind, type)
    return is_of_python and all(getattr(kind, name, None) is getattr(object, name, None) for name in COPY_HOOKS)


def copy_table(table: object, memo: dict[int, Any]) -> None:
    """Adds the copies of a container and of its inner containers to the memo, unless they hold other than built-in values."""
    found: dict[int, Any] = {}
    outer: list[Any] = []  # the containers that may hold mutable containers
    level: list[object] = [table]
    while level:
        found.update(zip(map(id, level), level))
        # For a dict, these are its values, and also its keys unless all of them are plain texts.
        parts = gc.get_referents(*level)
        kinds = set(map(type, parts))
        if not kinds <= PLAIN:
            return
        if kinds <= SCALARS:
            break
        outer += level
        inner = list(compress(parts, map((PLAIN - SCALARS).__contains__, map(type, parts))))
        level = [one for key, one in dict(zip(map(id, inner), inner)).items() if key not in found and key not in memo]
    # A tuple is shared, which is right only if nothing in it can change.
    if not MUTABLE.isdisjoint(map(type, gc.get_referents(*[one for one in outer if type(one) is tuple]))):
        return
    memo[id(found)] = found  # keeps the originals alive, so that no other object gets the id of one
    # copy.deepcopy makes a set from a list. That can give another order than set.copy, and an environment can show it.
    memo.update({key: type(one)(list(one) if type(one) is set else one) for key, one in found.items()})
    for one in outer:
        if type(one) is list:
            memo[id(one)][:] = map(memo.get, map(id, one), one)
        elif type(one) is dict:
            memo[id(one)].update(zip(one, map(memo.get, map(id, one.values()), one.values())))
