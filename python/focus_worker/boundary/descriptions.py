"""Reads what `Annotated` and pydantic's `Field` say about the parameters of a tool. It does not import pydantic."""

from __future__ import annotations

import builtins
import inspect
import sys
import typing
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any

from .hints import UNIONS, Names, evaluated, signature_of, variables_of, written_hints
from .records import is_record, is_typed_dict
from .signatures import Signature
from .tools import read_docstring

Schema = dict[str, Any]
QUALIFIERS = ("Required", "NotRequired", "ReadOnly")  # of the keys of a TypedDict


def is_field(value: object) -> bool:
    """Says whether a value is a `Field` of pydantic 2."""
    return any(base.__name__ == "FieldInfo" for base in type(value).__mro__) and hasattr(value, "is_required")


def fields_of(function: object) -> dict[str, Any]:
    """Returns the `Field` of each parameter that has its default from one. Python would pass the Field itself."""
    hints, names = written_hints(function), names_of(variables_of(function))
    fields = {}
    for name, parameter in signature_of(function).parameters.items():
        marks = [parameter.default]
        if parameter.default is parameter.empty:
            hint = readable(hints.get(name), names)
            marks = [mark for mark in getattr(hint, "__metadata__", ()) if is_field(mark) and not mark.is_required()]
        if marks and is_field(marks[-1]):
            fields[name] = marks[-1]
    return fields


def add_descriptions(function: object, properties: dict[str, Schema]) -> None:
    """Describes the parameters in their schemas, at any depth. What the docstring says about one comes first."""
    _, about = read_docstring(inspect.getdoc(function) or "")
    hints, names = written_hints(function), names_of(variables_of(function))
    defaults = Signature.of(function).defaults
    for name, schema in properties.items():
        texts = [*described(schema, hints.get(name), names), *texts_of([defaults.get(name)], fields_only=True)]
        if texts:
            write(schema, [about.get(name, ""), *texts])


def names_of(variables: dict[str, object]) -> Names:
    return Names(variables, vars(builtins), vars(typing))


def readable(hint: Any, names: Names) -> object:
    """Returns a hint without the quotes and the aliases around it, or None if it cannot be read."""
    seen: list[object] = []
    with suppress(Exception):  # a hint can be any expression
        while hint not in seen:
            seen.append(hint)
            hint = getattr(hint, "__forward_arg__", hint)
            if isinstance(hint, str):
                hint = evaluated(hint, names)
            elif type(hint).__name__ == "TypeAliasType":
                hint = hint.__value__
            else:
                return hint
    return None


def described(schema: Schema, hint: object, names: Names, enclosing: tuple[object, ...] = ()) -> list[str]:
    """Describes the inner parts of a schema, and returns the texts for the schema itself."""
    hint = readable(hint, names)
    if hint in enclosing:  # a type can contain itself
        return []
    enclosing = (*enclosing, hint)
    origin, args = typing.get_origin(hint), typing.get_args(hint)
    if origin is typing.Annotated:
        return [*described(schema, args[0], names, enclosing), *texts_of(args[1:], fields_only=False)]
    if is_record(hint) or is_typed_dict(hint):
        describe_fields(schema, hint, enclosing)
    if origin is typing.Literal:
        return []
    args = tuple(arg for arg in args if arg is not ... and arg is not type(None))
    parts = parts_of(schema, origin, len(args))
    texts = []
    for arg, part in zip(args, parts):
        inner = described(part, arg, names, enclosing)
        if part is schema:
            texts += inner
        elif inner:
            write(part, inner)
    return texts


def parts_of(schema: Schema, origin: object, count: int) -> list[Schema]:
    """Returns the schema of each argument of a generic type. It is the whole schema if the argument has none of its own."""
    if origin in UNIONS:
        parts = schema.get("anyOf", [])
    elif getattr(origin, "_name", None) in QUALIFIERS:
        parts = []
    elif isinstance(values := schema.get("additionalProperties"), dict):
        parts = [schema, values]
    else:
        parts = schema.get("prefixItems") or [schema.get("items", schema)]
    return parts if len(parts) == count else [schema] * count


def describe_fields(schema: Schema, record: Any, enclosing: tuple[object, ...]) -> None:
    """Describes the fields of a dataclass, a TypedDict or a model. pydantic itself reads only its own `Field`."""
    hints: dict[str, object] = {}
    with suppress(Exception):  # then pydantic has made no schema either
        hints = typing.get_type_hints(record, include_extras=True)
    names = names_of(getattr(sys.modules.get(record.__module__), "__dict__", {}))
    for name, hint in hints.items():
        key = getattr(getattr(record, "model_fields", {}).get(name), "alias", None) or name
        part = schema.get("properties", {}).get(key)
        if part is not None and (texts := described(part, hint, names, enclosing)):
            write(part, texts if part.get("description") in texts else [part.get("description", ""), *texts])


def texts_of(marks: Sequence[Any], *, fields_only: bool) -> Iterator[str]:
    """Yields the descriptions among the metadata of `Annotated`: texts, each `Field`, and each `Doc` of PEP 727."""
    for mark in marks:
        if is_field(mark):
            text = mark.description
        else:
            text = None if fields_only else getattr(mark, "documentation", mark)
        if isinstance(text, str) and text:
            yield text


def write(schema: Schema, texts: list[str]) -> None:
    schema["description"] = "\n".join(dict.fromkeys(filter(None, texts)))
