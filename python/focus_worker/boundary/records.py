"""Finds the enums, dataclasses, TypedDicts and pydantic models in the type hints of a tool."""

from __future__ import annotations

import enum
import sys
import typing
from contextlib import suppress
from typing import Any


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
