"""Finds the values that objects and caches hold outside of their attributes, and the modules that are the user's."""

from __future__ import annotations

import functools
import gc
import os
import types
from typing import Any

from .. import PACKAGE

CACHE = type(functools.cache(len))
STANDARD = os.path.dirname(os.__file__) + os.sep
# Objects of these types refer to the whole interpreter, so the search does not enter them.
OPAQUE = (
    types.ModuleType,
    types.FrameType,
    types.CodeType,
    types.TracebackType,
    types.GeneratorType,
    types.CoroutineType,
)


def is_source(name: str, module: object) -> bool:
    """Says whether a module is the user's although it is no file of the job: it is on PYTHONPATH, or installed with -e."""
    file = getattr(module, "__dict__", {}).get("__file__")
    if not isinstance(file, str) or name.partition(".")[0] in (PACKAGE, "__main__"):
        return False
    return (
        file.endswith(".py")
        and not file.startswith(STANDARD)
        and "site-packages" not in file
        and "dist-packages" not in file
    )


def hidden_parts(value: object) -> list[Any]:
    """Returns what an object holds beside its __dict__: its slots, the object of a method, the arguments of a partial."""
    if issubclass(type(value), OPAQUE):
        return []
    space = object.__getattribute__(value, "__dict__") if type(value).__dictoffset__ else None
    return [part for part in gc.get_referents(value) if part is not space and not issubclass(type(part), type)]


def cached_state(cache: functools._lru_cache_wrapper[object]) -> list[Any]:
    """Returns the results in a functools cache that a caller could change."""
    parts = gc.get_referents(cache)
    at = max(i for i, part in enumerate(parts) if type(part) is dict and part is not vars(cache))
    entries = parts[at]
    if cache.cache_info().maxsize is None:
        return [result for result in list(entries.values()) if can_change(result)]
    keys = set(map(id, entries))  # a cache with a bound lists its keys and results before its table
    return [part for part in parts[:at] if id(part) not in keys and part is not cache.__wrapped__ and can_change(part)]


def can_change(value: Any) -> bool:
    """Says whether a value can hold state. A value that is hashed by its content counts as immutable."""
    if issubclass(type(value), tuple):
        return any(map(can_change, value))
    hashing: object = type(value).__hash__
    return value is not None and not issubclass(type(value), type) and (hashing is None or hashing is object.__hash__)
