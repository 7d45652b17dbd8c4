"""Checks the JSON schemas by which the user's code describes its tools."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from ..runtime.calls import Unsupported

if TYPE_CHECKING:
    from ..runtime.messages import ToolSchema


def checked_schemas(schemas: object, source: str) -> list[ToolSchema]:
    """Checks the result of a method `schemas`. source names that method in an error."""
    if not isinstance(schemas, (list, tuple)):
        raise Unsupported(f"{source} has returned {schemas!r:.80}, and must return a tuple of dicts")
    return [checked_schema(schema, source) for schema in schemas]


def checked_schema(given: Any, source: str) -> ToolSchema:
    """Checks the user's description of a tool.

    That is a dict in OpenAI's form, or only the `function` of such a dict.
    """
    defaults: ToolSchema = {"name": "", "description": "", "parameters": {"type": "object", "properties": {}}}
    try:
        schema: ToolSchema = json.loads(json.dumps({**defaults, **given.get("function", given)}, allow_nan=False))
    except (AttributeError, TypeError, ValueError):
        schema = defaults
    if not schema["name"] or any(type(value) is not type(defaults.get(key)) for key, value in schema.items()):
        raise Unsupported(
            f"{source} has {given!r:.80}. A tool is a dict with only `name`, `description` and `parameters`"
        )
    return schema
