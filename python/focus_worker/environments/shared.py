"""Finds memory that an object and its deep copy would both use."""

from __future__ import annotations

import collections
import contextlib
import copy
import dis
import functools
import gc
import io
import itertools
import operator
import os
import stat
import sys
import types
import weakref
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ..boundary.hints import captured
from ..runtime.files import MODULES, home_of
from .holders import CACHE, cached_state, hidden_parts, is_source
from .tables import copies_of_tables

CONTAINERS = (dict, list, set, bytearray, collections.deque, weakref.WeakValueDictionary, weakref.WeakKeyDictionary)
CONSTANTS = (type(None), bool, int, float, complex, str, bytes, range, frozenset, type, types.ModuleType)
HANDLES = {"sqlite3.Connection": "a database", "_socket.socket": "a socket", "subprocess.Popen": "a process"}
MAX_ITEMS = 64  # the items of a larger container are watched last, and only the first MAX_DATA of all of them
MAX_DATA = 2000
MAX_WATCHED = 5000


class Globals:
    """The global variables and class attributes of the user's modules and of the environment's classes.

    An object that keeps its own state in them must add an entry, a name or a container, so their sizes show such state.
    A number that only changes does not count, because rollouts share a counter with or without copies.
    """

    def __init__(self, kind: type) -> None:
        self.own = {base.__module__ for base in kind.__mro__} - {"builtins", "abc", "typing"}
        self.imported = 0
        self.lists: dict[int, list[Any]] = {}
        self.collect()

    def collect(self) -> None:
        """Finds all containers and namespaces that the variables lead to, and notes their sizes and values."""
        if self.imported != len(sys.modules):
            self.imported = len(sys.modules)
            self.files = [m for name, m in list(sys.modules.items()) if name in self.own or home_of(m)] + MODULES
            self.sources = [m for name, m in list(sys.modules.items()) if is_source(name, m) and m not in self.files]
            self.modules = {m.__name__ for m in self.files + self.sources}
        self.names: list[str] = []
        self.containers: list[Any] = []
        self.spaces: list[Mapping[str, Any]] = []
        self.caches: list[Any] = []
        self.holders: list[Any] = []
        self.data: list[tuple[str, Any]] = []
        seen: set[int] = set()
        todo = collections.deque(item for m in self.files for item in self.variables("", m))
        sources = self.sources.copy()  # after the job's files, because a large package fills the limit
        while todo and len(self.containers) + len(self.spaces) < MAX_WATCHED:
            name, value = todo.popleft()
            if id(value) not in seen:
                seen.add(id(value))
                todo += self.parts(name, value)
            while sources and not todo:
                todo += self.variables("", sources.pop())
            if not todo:
                todo += (item for item in self.data if id(item[1]) not in seen)
        self.sizes = list(map(len, self.containers))
        self.values = self.bound_values()
        self.missed = self.misses()

    def attributes(self, prefix: str, space: Mapping[str, object]) -> list[tuple[str, Any]]:
        """Returns the entries of a namespace with their full names, and watches their values."""
        self.spaces.append(space)
        return [(prefix + name, value) for name, value in list(space.items()) if not name.startswith("__")]

    def variables(self, prefix: str, owner: type | types.ModuleType) -> list[tuple[str, Any]]:
        """Returns the attributes of a module or a class of the user, and watches their number."""
        found = self.attributes(prefix, vars(owner))
        self.watch_count(
            f"the variables of {owner.__name__}",
            owner,
            [name for name, value in found if type(value) is not types.ModuleType],
        )
        return found

    def watch_count(self, name: str, owner: object, items: Sequence[object]) -> None:
        """Watches the number of items that an owner has, as if it were a container."""
        kept = self.lists.setdefault(id(owner), [])
        kept[:] = items
        self.names.append(name)
        self.containers.append(kept)

    def parts(self, name: str, value: Any) -> Iterable[tuple[str, Any]]:
        """Returns the values that a value holds, and watches it if it is a container or a cache."""
        kind = type(value)  # isinstance would wake lazy objects
        if issubclass(kind, CONTAINERS):
            self.names.append(name)
            self.containers.append(value)
        if issubclass(kind, (dict, list, tuple, collections.deque)):
            items = dict.values(value) if issubclass(kind, dict) else value
            if len(value) <= MAX_ITEMS:
                return [(name, item) for item in items]
            self.data += [
                (name, item)
                for item in itertools.islice(items, MAX_DATA - len(self.data))
                if not issubclass(type(item), CONSTANTS)
            ]
            return []
        if kind is CACHE:
            if getattr(value, "__module__", None) not in self.modules:
                return []
            self.caches.append(value)
            results = cached_state(value)
            self.watch_count(f"the results of {name}", value, results)
            return [(name, item) for item in (value.__wrapped__, *results[:MAX_DATA])]
        if kind in (staticmethod, classmethod):
            return [(name, value.__func__)]
        if kind is types.FunctionType:
            return [(name, item) for item in captured(value)] if value.__module__ in self.modules else []
        if issubclass(kind, type):
            return self.variables(name + ".", value) if value.__module__ in self.modules else []
        if issubclass(kind, CONSTANTS + CONTAINERS) or str(kind.__module__).startswith(("logging", "typing", "_abc")):
            return []
        with contextlib.suppress(AttributeError):
            found = [(name, part) for part in hidden_parts(value)]
            if found and kind.__module__ in self.modules:
                self.holders.append(value)  # its slots can be assigned
            return found + (
                self.attributes(name + ".", object.__getattribute__(value, "__dict__")) if kind.__dictoffset__ else []
            )
        return []

    def handle(self) -> str:
        """Says which connection, process or file the modules of the environment hold open, or nothing.

        No audit event shows a handle that was opened for another source of a mixture, or by the import of a library.
        """
        seen: set[int] = set()
        todo: collections.deque[tuple[str, Any]] = collections.deque(
            ("", m) for m in self.files if m.__name__ in self.own
        )
        while todo and len(seen) < 10 * MAX_WATCHED:
            name, value = todo.popleft()
            if id(value) in seen:
                continue
            seen.add(id(value))
            if what := held_by(value):
                return f"{name} is {what}, which all its objects share"
            if type(value) is types.ModuleType and value.__name__ in self.modules:
                todo += self.attributes("", vars(value))
            elif issubclass(type(value), (type, types.FunctionType)) and value.__module__ in self.modules:
                todo.append(("", sys.modules.get(value.__module__)))
            todo += self.parts(name, value)
        self.collect()  # parts has added to the lists
        return ""

    def bound_values(self) -> list[Any]:
        """Returns the present value of each watched variable and slot."""
        values: list[Any] = []
        for space in self.spaces:
            values += space.values()
        return values + gc.get_referents(*self.holders) if self.holders else values

    def misses(self) -> int:
        return sum(cache.cache_info().misses for cache in self.caches) if self.caches else 0

    def changed(self) -> str:
        """Returns the name of a container that is new or has another size since the last call, or nothing."""
        now = self.bound_values()
        same = len(now) == len(self.values) and self.missed == self.misses()
        if same and not all(map(operator.is_, now, self.values)):
            same = all(issubclass(type(new), (int, float, str)) for new, old in zip(now, self.values) if new is not old)
        if same and self.imported == len(sys.modules) and list(map(len, self.containers)) == self.sizes:
            return ""
        kept, modules = self.containers, self.modules
        before = dict(zip(map(id, kept), self.sizes))
        self.collect()
        for name, container, size in zip(self.names, self.containers, self.sizes):
            if before.get(id(container), size if self.modules != modules else -1) != size:  # an import is no change
                return name
        return ""


def held_by(value: Any) -> str:
    """Returns what a value holds open outside of the process, or nothing."""
    kind = type(value)
    if kind in (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom, io.FileIO):
        with contextlib.suppress(OSError, ValueError):  # it is closed, or in memory
            appends = getattr(value, "mode", "") in ("a", "ab")
            return (
                "a file" if value.writable() and not appends and stat.S_ISREG(os.fstat(value.fileno()).st_mode) else ""
            )
    return next((what for base in kind.__mro__ if (what := HANDLES.get(f"{base.__module__}.{base.__name__}"))), "")


def separate_copy(state: object) -> Any:
    """Returns a deep copy. It raises an error if a function in the copy would still work on the original."""
    memo = copies_of_tables(state)
    other = copy.deepcopy(state, memo)
    originals = memo.get(id(memo), ())
    if overlap(originals):
        raise TypeError("a copy would separate a NumPy array from its view")
    parts = gc.get_referents(*originals)
    for part in parts:
        kind = type(part)
        if kind is tuple and id(part) not in memo:
            parts += part
        elif (
            kind is weakref.ref
            and id(part()) in memo
            or kind in (types.FunctionType, types.BuiltinMethodType)
            and not is_constant(part)
        ):
            raise TypeError(
                f"a copy would share {getattr(part, '__qualname__', 'a weak reference')} and what it refers to"
            )
    return other


def overlap(values: Iterable[Any]) -> bool:
    """Says whether two of the values are NumPy arrays with the same memory. Their copies would each have their own."""
    numpy = sys.modules.get("numpy")
    if not numpy:
        return False
    by_owner = collections.defaultdict(list)
    for value in values:
        if issubclass(type(value), numpy.ndarray) and value.flags.writeable:
            by_owner[id(value if value.base is None else value.base)].append(value)
    return any(
        numpy.may_share_memory(a, b)
        for arrays in by_owner.values()
        for a, b in itertools.combinations(arrays[:MAX_ITEMS], 2)
    )


def is_constant(value: object, depth: int = 4) -> bool:
    """Says whether an object and its copy can share a value, because it holds no state of one rollout."""
    if isinstance(value, types.BuiltinMethodType):
        return is_constant(value.__self__) or value.__self__ is getattr(sys.modules["random"], "_inst", None)
    if isinstance(value, types.FunctionType):
        if "<locals>" not in value.__qualname__:
            return True  # all rollouts share it
        return (
            depth > 0 and not rebinds(value.__code__) and all(is_constant(part, depth - 1) for part in captured(value))
        )
    return all(is_constant(part, depth) for part in value) if isinstance(value, tuple) else isinstance(value, CONSTANTS)


@functools.cache
def rebinds(code: types.CodeType) -> bool:
    """Says whether a function assigns a nonlocal variable."""
    return any(step.opname == "STORE_DEREF" and step.argval in code.co_freevars for step in dis.get_instructions(code))
