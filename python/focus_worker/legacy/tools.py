"""Gives TypedTool its guess about the parameters of a tool, without the import of the code that guesses."""

from __future__ import annotations

from ..boundary.typed_tools import JsonUse


def json_use(tool: object, owner: type, name: str, hint: object, *, rows_are_json: bool) -> JsonUse | None:
    """Says how a tool may use a typed parameter as JSON. It returns None if the code needs the type."""
    from .json_uses import find_json_use  # most jobs have no typed parameter

    return find_json_use(tool, owner, name, hint, rows_are_json=rows_are_json)
