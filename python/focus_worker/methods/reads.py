"""Finds out what a method reads: from its declaration, or else by a guess from its code."""

from __future__ import annotations

import ast
import hashlib
import inspect
import os
import types
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from ..boundary.values import native
from ..runtime.calls import Unsupported
from ..runtime.files import root_of
from .dialogue import Frame
from .loading import code_object, code_of


def declaration(name: str, function: Any, owner: object, module: types.ModuleType, frame: Frame) -> bool | None:
    """Returns a declaration that is true or false, or None if there is none."""
    value = declared_value(name, function, owner, module, frame)
    if value is not None and not isinstance(value, bool):
        raise Unsupported(f"`{name}` is {value!r:.80}, and must be True or False")
    return value


def declared_value(name: str, function: Any, owner: object, module: types.ModuleType, frame: Frame) -> object:
    """Returns the attribute of a method's object or function, or else the global variable beside it, or else None."""
    given = getattr(function, "func", function)
    values = [getattr(holder, name, None) for holder in (owner, given, module)]
    values.append(globals_of(function).get(name))
    # A helper function can have this name too.
    value = next((value for value in values if value is not None and not callable(value)), None)
    if value is None:
        return None
    if frame["object"]:  # the digest of a file has its declarations already
        digests, path = frame["object"].digests, frame["path"]
        digests[path] = hashlib.sha256(f"{digests[path]} {value}".encode()).hexdigest()
    return native(value)


def globals_of(function: Any) -> dict[str, Any]:
    given = inspect.unwrap(getattr(function, "func", function))
    if callable(given) and not inspect.isroutine(given):
        given = type(given).__call__
    return getattr(given, "__globals__", {})


def codes_of(function: Any) -> Iterator[types.CodeType]:
    """Yields the code of a function, and that of the functions within it."""
    codes = [code] if (code := code_object(function)) else []
    for code in codes:
        codes += [inner for inner in code.co_consts if isinstance(inner, types.CodeType)]
        yield code


def names_used(function: Any, owner: object) -> set[str]:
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
    """Returns the attributes that a file and its neighbours name, also as in attrgetter("reward")."""
    root = root_of(file) or os.path.dirname(file)
    parts = [part for path in code_of(file) for part in ast.walk(ast.parse(Path(root, path).read_bytes()))]
    return {part.attr for part in parts if isinstance(part, ast.Attribute)} | {
        part.value for part in parts if isinstance(part, ast.Constant)
    }
