"""Reads what a user has declared of a function, through the wrappers around it."""

from __future__ import annotations

import ast
import functools
import inspect
import sys
import types
import typing
from typing import Any

from .shared import captured

MOST_WRAPPERS = 16
PASSES_ALL = inspect.CO_VARARGS | inspect.CO_VARKEYWORDS
UNIONS = (typing.Union, getattr(types, "UnionType", typing.Union))


class Guesses:
    """The warnings about what the code of a reward or an environment leaves undeclared. Each is sent once."""

    def __init__(self) -> None:
        self.texts: list[str] = []
        self.sent = 0

    def add(self, text: str) -> None:
        if text and text not in self.texts:
            self.texts.append(text)

    def news(self) -> dict[str, list[str]]:
        """Returns the part of an answer that has the new warnings."""
        new = self.texts[self.sent :]
        self.sent = len(self.texts)
        return {"guesses": new} if new else {}


def layers_of(function: Any) -> list[Any]:
    """Returns something that can be called, and all that it wraps, from the outside in."""
    layers = [function]
    while len(layers) < MOST_WRAPPERS and (inner := wrapped_by(layers[-1])) is not None:
        layers.append(inner)
    return layers


def wrapped_by(function: Any) -> Any:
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


def innermost(function: Any) -> Any:
    return layers_of(function)[-1]


def bound_keywords(function: Any) -> set[str]:
    """Returns the keywords that functools.partial has bound. No column takes their place."""
    return {name for one in layers_of(function) if isinstance(one, functools.partial) for name in one.keywords}


def hint_of(function: Any, name: str) -> Any:
    """Returns the type hint of a parameter or of "return". It is None if there is none that can be read."""
    function = innermost(function)
    if not inspect.isfunction(function):
        return None
    if sys.version_info >= (3, 14):
        import annotationlib

        hints = annotationlib.get_annotations(function, format=annotationlib.Format.FORWARDREF)
    else:
        hints = function.__annotations__
    if name not in hints:
        return None
    hint = getattr(hints[name], "__forward_arg__", hints[name])
    try:
        # Each hint is read alone, because another one may name a type that only a type checker imports.
        for _ in range(2):  # `from __future__ import annotations` quotes a quoted hint again
            if isinstance(hint, str):
                hint = evaluated(hint, function.__globals__)
    except Exception:  # noqa: BLE001 (a hint can be any expression)
        return None
    return type(None) if hint is None else bare(hint)


def evaluated(hint: str, variables: dict[str, Any]) -> Any:
    """Returns the value of a quoted hint. A name that the module lacks is that of `typing`, or else Any."""
    names = {node.id for node in ast.walk(ast.parse(hint, mode="eval")) if isinstance(node, ast.Name)}
    missing = names - variables.keys() - vars(sys.modules["builtins"]).keys()
    return eval(hint, variables, {name: getattr(typing, name, Any) for name in missing})


def bare(hint: Any) -> Any:
    """Returns a hint without Annotated and Optional."""
    origin = typing.get_origin(hint)
    options = [one for one in typing.get_args(hint) if one is not type(None)]
    if origin is typing.Annotated or origin in UNIONS and len(options) == 1:
        return bare(options[0])
    return bare(hint.__value__) if type(hint).__name__ == "TypeAliasType" else hint


def class_of(hint: Any) -> type | None:
    """Returns the class that a hint names, such as `list` for List[str]. It is None if the hint allows several."""
    kind = typing.get_origin(hint) or hint
    return kind if isinstance(kind, type) and kind not in (Any, object, *UNIONS) else None
