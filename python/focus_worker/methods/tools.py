"""Describes and calls the functions of a context manager or a question that the model can use as tools."""

from __future__ import annotations

import json
import keyword
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import Any

from focus_rollouts.context import (
    ContextError,
    IncompleteCompactionError,
)

from ..boundary.hints import class_of, hints_of, options_of, written_hints
from ..boundary.pydantic_types import BadArgument
from ..boundary.records import classes_in
from ..boundary.signatures import Signature
from ..boundary.tools import SIMPLE_TYPES, type_schema
from ..boundary.typed_tools import TypedTool

COLLECTIONS = (set, Iterable, Mapping, Sequence)  # the model can write values of these types, which get no schema


def checked_arguments(text: str, mistake_in: Callable[[object], str]) -> Any:
    """Parses the JSON arguments that the model has written.

    For a mistake it raises a ContextError, which the model reads.
    """
    try:
        arguments = json.loads(text)
    except (ValueError, RecursionError):
        arguments = None
    if mistake := mistake_in(arguments):
        raise ContextError(f"Nothing changed: {mistake}.")
    return arguments


def tool_of(name: str, method: Callable[..., object], bound: Collection[str] = ()) -> TypedTool:
    """Describes a method of a manager, or a function of a sub-agent."""
    if name.endswith("_") and keyword.iskeyword(name[:-1]):
        name = name[:-1]
    return TypedTool(name, method, type(getattr(method, "__self__", None)), own_parameters(method), bound)


def own_parameters(method: object) -> list[str]:
    """Returns the parameters that get the manager's `c`: each one named `c` or `compaction`, or with the hint Compaction."""
    written, hints = written_hints(method), hints_of(method)
    names = [p for p in Signature.of(method).names if p in ("c", "compaction") or "Compaction" in str(written.get(p))]
    # A hint counts more than a name, so the model fills all of `solve(a: float, b: float, c: float)`.
    return [name for name in names if not is_for_model(hints.get(name))]


def is_for_model(hint: object) -> bool:
    """Says whether a hint names only types that the model can write."""
    options = [one for one in options_of(hint) if one is not type(None)]
    return all(type_schema(one) or classes_in(one) or class_of(one) in COLLECTIONS for one in options)


def use_tool(tool: TypedTool, text: str, c: object) -> Any:
    """Calls a tool with the arguments that the model has written.

    The time limit of the whole method covers the tool.
    """
    arguments = checked_arguments(text, lambda given: mistake_in(tool, given))
    try:
        return tool.call(run_now, tool.method, {**dict.fromkeys(tool.hidden, c), **arguments})
    except BadArgument as error:
        raise ContextError(f"Nothing changed: {error}.") from None


def run_now(function: Callable[..., object], /, *args: object, **named: object) -> object:
    return function(*args, **named)


def mistake_in(tool: TypedTool, arguments: object) -> str:
    """Returns how the model's arguments break the schema of a tool, or "".

    For an environment's tools, Go checks that.
    """
    if not isinstance(arguments, dict):
        return "the arguments must be an object"
    parameters = tool.parameters
    for name in parameters.get("required", ()):
        if name not in arguments:
            return f"the argument {name} is missing"
    for name, value in arguments.items():
        if name not in parameters["properties"]:
            return f"there is no argument {name}"
        if name not in tool.typed and not fits(value, parameters["properties"][name]):
            return f"the argument {name} does not fit its schema"
    return ""


def is_mistake(error: Exception) -> bool:
    """Says whether an exception of a tool is the model's mistake.

    The model then reads its text, and the rollout goes on.
    """
    # A manager needs no import, so a class of the user with this name counts too.
    return isinstance(error, IncompleteCompactionError) or any(
        kind.__name__ == "ContextError" for kind in type(error).__mro__
    )


def fits(value: object, schema: Mapping[str, Any]) -> bool:
    """Says whether a value fits a JSON schema that boundary/tools.py has made from a type hint."""
    if value is None and schema.get("nullable"):
        return True
    if "anyOf" in schema:
        return any(fits(value, option) for option in schema["anyOf"])
    kind = SIMPLE_TYPES.get(type(value), "null")
    allowed = schema.get("type", kind)  # a name or a list of names
    if kind not in allowed and not (kind == "integer" and "number" in allowed):
        return False
    if isinstance(value, dict):
        return all(fits(inner, schema.get("additionalProperties", {})) for inner in value.values())
    if isinstance(value, list):
        items = schema.get("prefixItems") or [schema.get("items", {})]
        items = items * len(value) if len(items) == 1 else items
        return len(items) == len(value) and all(map(fits, value, items))
    return value in schema.get("enum", [value])
