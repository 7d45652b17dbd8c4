"""Finds out what a method reads: from its declaration, or else by a guess from its code."""

from __future__ import annotations

import ast
import hashlib
import inspect
import os
import types
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..boundary.values import native
from ..runtime.calls import Unsupported
from ..runtime.files import root_of
from .loading import code_object, code_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..runtime.frames import Frame


def declaration(
    name: str, function: Callable[..., object], owner: object, module: types.ModuleType, frame: Frame
) -> bool | None:
    """Returns a setting such as `reads_rewards = True` that the user has written beside a method, or None without one."""
    value = declared_value(name, function, owner, module, frame)
    if value is not None and not isinstance(value, bool):
        raise Unsupported(f"`{name}` is {value!r:.80}, and must be True or False")
    return value


def declared_value(
    name: str, function: Callable[..., object], owner: object, module: types.ModuleType, frame: Frame
) -> object:
    """Returns the attribute of a method's object or function, or else the global variable beside it, or else None."""
    given = getattr(function, "func", function)
    values = [getattr(holder, name, None) for holder in (owner, given, module)]
    values.append(globals_of(function).get(name))
    # A helper function can have this name too.
    value = next((value for value in values if value is not None and not callable(value)), None)
    if value is None:
        return None
    # The value must count as part of the code. A file's digest covers it already, but an object's digest does not.
    if frame["object"]:
        digests, path = frame["object"].digests, frame["path"]
        digests[path] = hashlib.sha256(f"{digests[path]} {value}".encode()).hexdigest()
    return native(value)


def globals_of(function: Callable[..., object]) -> dict[str, Any]:
    given = inspect.unwrap(getattr(function, "func", function))
    if callable(given) and not inspect.isroutine(given):
        given = type(given).__call__
    return getattr(given, "__globals__", {})


def codes_of(function: Callable[..., object]) -> Iterator[types.CodeType]:
    """Yields the code objects of a function and of the functions that it defines."""
    codes = [code] if (code := code_object(function)) else []
    for code in codes:
        codes += [inner for inner in code.co_consts if isinstance(inner, types.CodeType)]
        yield code


def names_used(function: Callable[..., object], owner: object) -> set[str]:
    """Returns the names in a function, and in the functions and methods of the job's files that it names."""
    names: set[str] = set()
    functions = [inspect.unwrap(getattr(function, "func", function))]
    for one in functions:
        for name in {name for code in codes_of(one) for name in code.co_names} - names:
            names.add(name)
            for other in (getattr(one, "__globals__", {}).get(name), getattr(type(owner), name, None)):
                if inspect.isfunction(other) and root_of(other.__code__.co_filename):
                    functions.append(other)
    return names


def attributes_in(file: str) -> set[object]:
    """Returns the attribute names and constants in a file and its imports.

    Constants count for `attrgetter("reward")`.
    """
    root = root_of(file) or os.path.dirname(file)
    parts = [part for path in code_of(file) for part in ast.walk(ast.parse(Path(root, path).read_bytes()))]
    return {part.attr for part in parts if isinstance(part, ast.Attribute)} | {
        part.value for part in parts if isinstance(part, ast.Constant)
    }
