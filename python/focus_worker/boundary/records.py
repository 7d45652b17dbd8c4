"""Finds the enums, dataclasses, TypedDicts and pydantic models in the type hints of a tool."""

from __future__ import annotations

import enum
import sys
import typing
from contextlib import suppress
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from typing import TypeGuard


def is_class(hint: object) -> TypeGuard[type]:
    return isinstance(hint, type) and typing.get_origin(hint) is None


def is_enum(hint: object) -> TypeGuard[type[enum.Enum]]:
    return is_class(hint) and issubclass(hint, enum.Enum)


def is_typed_dict(hint: object) -> TypeGuard[type]:
    return is_class(hint) and issubclass(hint, dict) and hasattr(hint, "__total__")


def is_record(hint: object) -> TypeGuard[type]:
    """Says whether a hint is a dataclass or a pydantic model."""
    model = getattr(sys.modules.get("pydantic.main"), "BaseModel", ())
    return is_class(hint) and (hasattr(hint, "__dataclass_fields__") or issubclass(hint, model))


def fields_of(kind: type) -> dict[str, Any]:
    """Returns the hints of the fields of a record or a TypedDict."""
    if hasattr(kind, "model_fields"):
        return {name: field.annotation for name, field in kind.model_fields.items()}
    with suppress(Exception):  # pydantic reports a hint that cannot be read, later
        return typing.get_type_hints(kind)
    return {}


def classes_in(hint: object) -> list[Any]:
    """Returns the enums, records and TypedDicts of a hint, at any depth."""
    found: list[type] = []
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
