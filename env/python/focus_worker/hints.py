"""Finds the enums, dataclasses, TypedDicts and pydantic models in the type hints of a tool."""

from __future__ import annotations

import enum
import inspect
import sys
import types
import typing
from contextlib import suppress
from typing import Any


def hints_of(function: Any) -> dict[str, Any]:
    """Returns the hints of the parameters. One that cannot be read does not hide the others."""
    try:
        parameters = inspect.signature(function).parameters.values()
    except (TypeError, ValueError):
        return {}
    names = getattr(inspect.unwrap(getattr(function, "func", function)), "__globals__", {})
    hints: dict[str, Any] = {}
    for one in parameters:
        if one.annotation is one.empty or one.kind in (one.VAR_POSITIONAL, one.VAR_KEYWORD) or one.name == "self":
            continue
        with suppress(Exception):  # a hint in quotes can be any expression
            holder = types.SimpleNamespace(__annotations__={one.name: one.annotation})
            hint = typing.get_type_hints(holder, names)[one.name]
            hints[one.name] = typing.Optional[hint] if one.default is None else hint  # noqa: UP045 (Python 3.9)
    return hints


def is_class(hint: Any) -> bool:
    return isinstance(hint, type) and typing.get_origin(hint) is None


def is_enum(hint: Any) -> bool:
    return is_class(hint) and issubclass(hint, enum.Enum)


def is_typed_dict(hint: Any) -> bool:
    return is_class(hint) and issubclass(hint, dict) and hasattr(hint, "__total__")


def is_record(hint: Any) -> bool:
    """Says whether a hint is a dataclass or a pydantic model."""
    model = getattr(sys.modules.get("pydantic.main"), "BaseModel", ())
    return is_class(hint) and (hasattr(hint, "__dataclass_fields__") or issubclass(hint, model))


def fields_of(kind: Any) -> dict[str, Any]:
    """Returns the hints of the fields of a record or a TypedDict."""
    if hasattr(kind, "model_fields"):
        return {name: field.annotation for name, field in kind.model_fields.items()}
    with suppress(Exception):  # pydantic says what is wrong
        return typing.get_type_hints(kind)
    return {}


def classes_in(hint: Any) -> list[Any]:
    """Returns the enums, records and TypedDicts of a hint, at any depth."""
    found = []
    todo = [hint]
    for one in todo:
        todo += typing.get_args(one)
        if one in found:
            continue
        if is_enum(one):
            found.append(one)
        elif is_record(one) or is_typed_dict(one):
            found.append(one)
            todo += fields_of(one).values()
    return found


def options_of(hint: Any) -> tuple[Any, ...]:
    """Returns the members of a union, or else the hint alone."""
    is_union = typing.get_origin(hint) in (typing.Union, getattr(types, "UnionType", typing.Union))
    return typing.get_args(hint) if is_union else (hint,)
