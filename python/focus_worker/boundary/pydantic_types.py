"""Gets the schema of a type hint, and the values of that type, from pydantic."""

from __future__ import annotations

import json
from typing import Any

type Schema = dict[str, Any]


class BadArgument(Exception):
    """The model has written a value that does not fit its type. The message is for the model."""


class Adapter:
    """Has the schema of one parameter, and converts its values to their type. It needs pydantic 2."""

    def __init__(self, name: str, hint: object) -> None:
        from pydantic import TypeAdapter

        self.name = name
        self.adapter = TypeAdapter(hint)
        schema = self.adapter.json_schema()
        self.schema: Schema = flattened(schema, schema.get("$defs", {}))

    def convert(self, value: object) -> object:
        from pydantic import ValidationError

        try:
            made = self.adapter.validate_json(json.dumps(value))  # a strict model takes a date as text only in JSON
        except ValidationError as error:
            # The whole message has a link with the version of pydantic, which must not reach a prompt.
            problems = [f"{'.'.join(map(str, (self.name, *one['loc'])))}: {one['msg']}" for one in error.errors()]
            raise BadArgument("; ".join(problems[:3])) from None
        return with_other_keys(made, value)


def with_other_keys(made: object, given: object) -> object:
    """Puts back the keys that a TypedDict does not declare, which pydantic drops."""
    if type(made) is dict and isinstance(given, dict) and made.keys() <= given.keys():
        return {key: with_other_keys(made[key], value) if key in made else value for key, value in given.items()}
    if type(made) is list and isinstance(given, list) and len(made) == len(given):
        return list(map(with_other_keys, made, given))
    return made


def flattened(schema: object, definitions: Schema) -> Any:
    """Returns a schema without references and titles. Many chat templates would show a reference as an empty type."""
    if isinstance(schema, list):
        return [flattened(one, definitions) for one in schema]
    if not isinstance(schema, dict):
        return schema
    flat: Schema = {}
    for key, value in schema.items():
        if key == "$ref":
            # Inside of itself a type is just an object. pydantic still checks it.
            inner = dict(definitions)
            flat.update(flattened(inner.pop(value.rpartition("/")[2], {"type": "object"}), inner))
        elif key in ("properties", "patternProperties"):
            flat[key] = {name: flattened(one, definitions) for name, one in value.items()}
        elif key in ("anyOf", "oneOf"):
            flat.update(union(flattened(value, definitions)))
        elif key in ("const", "default", "enum", "examples"):
            flat[key] = value
        elif key not in ("$defs", "discriminator", "title"):
            flat[key] = flattened(value, definitions)
    return flat


def union(options: list[Schema]) -> Schema:
    """Returns the schema for a union. An option null becomes `nullable`, as in tools.py."""
    others = [one for one in options if one != {"type": "null"}]
    schema = others[0] if len(others) == 1 else {"anyOf": others}
    return schema if others == options else {**schema, "nullable": True}
