"""Reads the parameters and the type hints of a user's function, through the wrappers around it.

The worker and focus_rollouts each run without the other, so this module imports only the standard library.
Edit it as focus_worker/boundary/hints.py. `.ci/generate` copies it to focus_rollouts/_hints.py.
"""

from __future__ import annotations

import builtins
import functools
import gc
import inspect
import re
import sys
import types
import typing
from collections import ChainMap
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

MAX_WRAPPERS = 16
PASSES_ALL = inspect.CO_VARARGS | inspect.CO_VARKEYWORDS
UNIONS: tuple[Any, ...] = (typing.Union, types.UnionType)
# This stands for each part of a hint that cannot be read. A type variable fits wherever a type does.
Unread = typing.TypeVar("Unread")
UNREAD: object = Unread


def hints_of(function: object, known: Mapping[str, object] | None = None) -> dict[str, Any]:
    """Returns the hints of the named parameters and of "return", without quotes, aliases and Annotated.

    A part that cannot be read hides no other one. known has names that the module may import only for a type checker.
    """
    names = Names(variables_of(function), vars(builtins), dict(known or {}), vars(typing))
    return {name: resolved(hint, names, ()) for name, hint in written_hints(function).items()}


def hint_of(function: object, name: str) -> Any:
    """Returns the hint of one parameter or of "return", without Optional. It is None if there is no hint."""
    return without_none(hints_of(function).get(name))


def written_hints(function: object) -> dict[str, object]:
    """Returns the hints as they are written. A wrapper can replace the hint of each parameter that it names."""
    hints: dict[str, object] = {}
    for layer in reversed(layers_of(function)):
        with suppress(TypeError, ValueError, NameError):  # a built-in function may have no signature
            signature = signature_of(layer)
            named = [p for p in signature.parameters.values() if p.kind not in (p.VAR_POSITIONAL, p.VAR_KEYWORD)]
            hints.setdefault("return", signature.return_annotation)
            hints.update((p.name, p.annotation) for p in named if p.annotation is not p.empty)
            # The signature skips a wrapper with __wrapped__, also if that has been given other hints.
            own = layer.__annotations__ if inspect.isfunction(layer) else {}
            hints.update((p.name, own[p.name]) for p in named if p.name in own)
    return {name: hint for name, hint in hints.items() if hint is not inspect.Signature.empty}


def signature_of(function: Any) -> inspect.Signature:
    """Returns the signature. Since Python 3.14, inspect.signature alone fails on a hint with an unknown name."""
    if sys.version_info >= (3, 14):
        import annotationlib

        return inspect.signature(function, annotation_format=annotationlib.Format.FORWARDREF)
    return inspect.signature(function)


def variables_of(function: object) -> dict[str, object]:
    """Returns the global variables of the module in which the hints are written."""
    inner = innermost(function)
    module = sys.modules.get(getattr(inner, "__module__", ""))
    return getattr(inner, "__globals__", getattr(module, "__dict__", {}))


class Names(ChainMap[str, object]):
    """The names that a quoted hint can use. The first map has the global variables."""

    def __missing__(self, key: str) -> object:
        return UNREAD


def resolved(hint: Any, names: Names, enclosing: tuple[object, ...]) -> Any:
    """Reads one hint. enclosing has the texts and aliases that contain it, because an alias can contain itself."""
    try:
        hint = getattr(hint, "__forward_arg__", hint)
        if hint in enclosing:
            return Any
        if isinstance(hint, str):
            return resolved(evaluated(hint, names), names, (*enclosing, hint))
        if type(hint).__name__ == "TypeAliasType":
            return resolved(hint.__value__, names, (*enclosing, hint))
        origin, items = typing.get_origin(hint), typing.get_args(hint)
        if origin is typing.Annotated:
            return resolved(items[0], names, enclosing)
        if origin is typing.Literal:
            return UNREAD if UNREAD in items else hint
        if origin is None:
            return type(None) if hint is None else hint
        read = tuple(resolved(item, names, enclosing) for item in items)
        return hint if read == items else (UNIONS[0] if origin in UNIONS else origin)[read]
    except Exception:  # noqa: BLE001 (a hint can be any expression)
        return UNREAD


def evaluated(text: str, names: Names) -> object:
    """Returns the value of a quoted hint."""
    with suppress(TypeError):  # Python has no | for a text, as in `"Book" | None`
        return eval(text, dict(names.maps[0]), names)
    # So `dict[str, a | b]` becomes `_or(dict[_or(str), _or(a, b)])`. A text in quotes stays as it is.
    marks = {"[": "[_or(", "]": ")]", ",": "), _or(", "|": ","}
    calls = re.sub(r"""'[^']*'|"[^"]*"|.""", lambda found: marks.get(found[0], found[0]), text)
    return eval(f"_or({calls})", {}, names.new_child({"_or": union_of}))


def union_of(*options: object) -> object:
    return options[0] if len(options) == 1 else UNIONS[0][options]


def options_of(hint: object) -> tuple[Any, ...]:
    """Returns the members of a union, or else the hint alone."""
    return typing.get_args(hint) if typing.get_origin(hint) in UNIONS else (hint,)


def without_none(hint: object) -> Any:
    """Returns X for Optional[X], and any other hint as it is."""
    options = [one for one in options_of(hint) if one is not type(None)]
    return options[0] if len(options) == 1 else hint


def class_of(hint: object) -> type | None:
    """Returns the class that a hint names, such as `list` for List[str]. It is None if the hint allows several."""
    kind = typing.get_origin(hint) or hint
    return kind if isinstance(kind, type) and kind not in (Any, object, *UNIONS) else None


def layers_of(function: object) -> list[Any]:
    """Returns something that can be called, and all that it wraps, from the outside in."""
    layers = [function]
    while len(layers) < MAX_WRAPPERS and (inner := wrapped_by(layers[-1])) is not None:
        layers.append(inner)
    return layers


def wrapped_by(function: Any) -> Any:
    """Returns the callable to which a partial, a method, a decorator or an object passes its calls, or None."""
    if isinstance(function, functools.partial):
        return function.func
    if inspect.ismethod(function):
        return function.__func__
    if not callable(function) or isinstance(function, type):
        return None
    attributes = getattr(function, "__dict__", {})
    if "__wrapped__" in attributes:
        return attributes["__wrapped__"]
    body = function if inspect.isfunction(function) else type(function).__call__
    if not inspect.isfunction(body):
        return None
    own_parameters = set(inspect.getargs(body.__code__).args) - {"self"}
    if body.__code__.co_flags & PASSES_ALL == PASSES_ALL and not own_parameters:
        held = captured(body) if body is function else attributes.values()
        inner = [one for one in held if callable(one) and not isinstance(one, type) and one is not function]
        if len(inner) == 1:
            return inner[0]
    return None if body is function else types.MethodType(body, function)


def innermost(function: object) -> Any:
    return layers_of(function)[-1]


def captured(function: types.FunctionType) -> Iterator[Any]:
    """Yields the values in a function's closure, and the defaults of its parameters."""
    yield from gc.get_referents(*function.__closure__ or ())
    yield from function.__defaults__ or ()
    yield from (function.__kwdefaults__ or {}).values()
