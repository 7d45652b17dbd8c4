"""Gives a cell of a CSV file the type that the hint of its parameter names. The file itself has only texts."""

from __future__ import annotations

import ast
import datetime
import decimal
import enum
import fractions
import json
import pathlib
import sys
import typing
from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Any

from ..runtime.blame import JobError
from .hints import class_of, options_of

FLAGS = {"true": True, "yes": True, "1": True, "false": False, "no": False, "0": False}


def typed_cell(function: str, name: str, cell: object, hint: object) -> object:
    """Returns a cell as the hint asks for it. It stays a text if the hint allows one, or if there is no hint."""
    options = options_in(hint)
    if not isinstance(cell, str) or hint is None or any(map(allows_text, options)):
        return cell
    if not cell.strip() and type(None) in options:
        return None
    for option in options:
        with suppress(ValueError, TypeError, KeyError, SyntaxError, ArithmeticError, RecursionError):
            return converted(cell.strip(), option)
    raise JobError(
        f"{function} asks for {name}: {getattr(hint, '__name__', hint)}, but the cell of the CSV file is {cell!r:.80}. "
        f"Correct the cell, or write `{name}: str` and convert it in the code"
    )


def options_in(hint: object) -> list[object]:
    """Returns the members of a union, with its base in the place of each NewType."""
    options: list[object] = []
    for one in options_of(hint):
        options += options_in(one.__supertype__) if isinstance(one, typing.NewType) else [one]
    return options


def needs_conversion(hints: Mapping[str, object]) -> bool:
    """Says whether the hint of some parameter allows no text."""
    return any(not any(map(allows_text, options_in(hint))) for name, hint in hints.items() if name != "return")


def item_hint(hint: object) -> object:
    """Returns the X of a hint such as list[X], or None."""
    items = typing.get_args(hint)
    kind = class_of(hint)
    return items[0] if items and kind and issubclass(list, kind) else None


def allows_text(option: object) -> bool:
    if typing.get_origin(option) is typing.Literal:
        return all(isinstance(value, str) for value in typing.get_args(option))
    return class_of(option) in (str, None)


def converted(text: str, option: Any) -> object:
    """Reads a text as one member of a hint, or raises an error."""
    if typing.get_origin(option) is typing.Literal:
        return {str(value): value for value in typing.get_args(option)}[text]
    kind: Any = dict if typing.is_typeddict(option) else class_of(option)
    if kind is bool:
        return FLAGS[text.lower()]
    if issubclass(kind, enum.Enum):
        return {str(member.value): member for member in kind}[text]
    if kind is int:
        # pandas writes 42.0 for the integers of a column that has an empty cell.
        return int(text.removesuffix(".0"))
    if issubclass(kind, (float, complex, decimal.Decimal, fractions.Fraction, pathlib.PurePath)) and text:
        return kind(text)
    if issubclass(kind, getattr(sys.modules.get("uuid"), "UUID", ())):
        return kind(text)
    if issubclass(kind, (datetime.date, datetime.time)):
        return kind.fromisoformat(text)
    try:
        value = json.loads(text)
    except ValueError:
        value = ast.literal_eval(text)
    if kind in (list, tuple, set, frozenset) and isinstance(value, (list, tuple, set)):
        return kind(typed_items(value, typing.get_args(option)))
    if not isinstance(value, kind) or isinstance(value, str) and issubclass(kind, Collection):
        raise TypeError(kind)
    return value


def typed_items(items: Collection[object], hints: tuple[object, ...]) -> Collection[object]:
    """Returns the items of a cell such as ["1", "2"] as the hint list[int] asks for them."""
    if hints[1:] not in ((), (...,)) or not hints or any(map(allows_text, options_in(hints[0]))):
        return items
    return [converted(item, options_in(hints[0])[0]) if isinstance(item, str) else item for item in items]
