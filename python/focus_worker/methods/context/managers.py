"""Reads what a context manager defines: its triggers and its tools."""

from __future__ import annotations

import inspect
import json
import keyword
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from focus_rollouts.context import (
    AnyOf,
    ContextError,
    ContextManager,
    IncompleteCompactionError,
    PromptTokens,
    StateCounter,
    Trigger,
    Turns,
)

from ...boundary.hints import class_of, hints_of, options_of, written_hints
from ...boundary.pydantic_types import BadArgument
from ...boundary.records import classes_in, is_enum
from ...boundary.signatures import Signature, is_async
from ...boundary.tools import SIMPLE_TYPES, type_schema
from ...boundary.typed_tools import TypedTool
from ...boundary.values import native
from ...runtime.behaviors import Legacy
from ...runtime.calls import Unsupported
from ..dialogue import Frame
from ..loading import definition_of

COLLECTIONS = (set, Iterable, Mapping, Sequence)  # the model can write these, although they get no schema
GO_ONLY = ("prepare", "record_reply", "apply", "check_policy")
# The other methods of a ContextManager that focus calls beside `compact`, with their parameters.
HOOKS = {
    "initialize": ("rs", "agent"),
    "should_compact": ("rs", "prompt"),
    "branch_points": (),
    "schemas": (),
    "operation": ("rs", "name", "arguments", "agent"),
}


def leaves(trigger: Any) -> Iterator[Trigger]:
    if type(trigger) is AnyOf:
        for inner in trigger.triggers:
            yield from leaves(inner)
    elif isinstance(trigger, Trigger) and not is_async(trigger.fires):
        yield trigger
    else:
        raise Unsupported(
            f"`trigger` has {trigger!r:.80}, and takes objects of focus_rollouts.context.Trigger whose `fires` is not async, such as PromptTokens(4096)"
        )


def keys_of(trigger: Trigger) -> Frame | None:
    """Returns the keys of a trigger that focus has itself, which so costs no call of Python."""
    if type(trigger) is StateCounter:
        return {"counter": vars(trigger)}
    if type(trigger) not in (PromptTokens, Turns):
        return None
    (number,) = map(native, vars(trigger).values())
    if not isinstance(number, (int, float)) or not 1 <= number < 2**31:
        raise Unsupported(f"`trigger` has {trigger}, whose number must be at least 1")
    return {"tokens" if type(trigger) is PromptTokens else "turns": int(number)}


def tool_names(kind: type) -> list[str]:
    """Returns the public methods with a docstring, in the order of the file."""
    # The file can also define the types of parameters. pydantic's methods have docstrings.
    if issubclass(kind, Trigger) or is_enum(kind):
        return []
    bases = [
        base for base in reversed(kind.__mro__) if not base.__module__.startswith(("pydantic.", "focus_rollouts."))
    ]
    names = dict.fromkeys(name for base in bases for name in vars(base))
    hooks = ("compact", *HOOKS) if issubclass(kind, ContextManager) else ("compact",)
    methods = {name: getattr(kind, name) for name in names if not name.startswith("_") and name not in hooks}
    return [
        name
        for name, method in methods.items()
        if (inspect.isfunction(method) or inspect.ismethod(method)) and method.__doc__
    ]


def refuse_hooks(owner: object) -> None:
    """Refuses what would silently never be called."""
    for name in GO_ONLY:
        if isinstance(owner, ContextManager) and hasattr(owner, name):
            raise Unsupported(
                f"{definition_of(getattr(owner, name))}: focus calls `{name}` only in Go, where the exact token ids "
                "are handled. Use `compact` and tools, rename the method, or write the manager in Go"
            )


def checked_arguments(text: str, mistake_in: Callable[[Any], str]) -> Any:
    """Reads the arguments that the model has written, or raises what it reads about its mistake."""
    try:
        arguments = json.loads(text)
    except (ValueError, RecursionError):
        arguments = None
    if mistake := mistake_in(arguments):
        raise ContextError(f"Nothing changed: {mistake}.")
    return arguments


def tool_of(name: str, method: object) -> TypedTool:
    """Describes a method of a manager, or a function of a sub-agent."""
    if name.endswith("_") and keyword.iskeyword(name[:-1]):
        name = name[:-1]
    return TypedTool(name, method, type(getattr(method, "__self__", None)), hidden=own_parameters(method))


def own_parameters(method: object) -> list[str]:
    """Returns the parameters that get the Compaction: `c`, `compaction`, and those with that hint."""
    written, hints = written_hints(method), hints_of(method)
    names = [p for p in Signature.of(method).names if p in ("c", "compaction") or "Compaction" in str(written.get(p))]
    if Legacy.compaction_by_name:
        return names
    # A hint comes before a name, so the model fills all of `solve(a: float, b: float, c: float)`.
    return [name for name in names if not is_for_model(hints.get(name))]


def is_for_model(hint: object) -> bool:
    """Says whether a hint names only types that the model can write."""
    options = [one for one in options_of(hint) if one is not type(None)]
    return all(type_schema(one) or classes_in(one) or class_of(one) in COLLECTIONS for one in options)


def use_tool(tool: TypedTool, text: str, c: object) -> Any:
    """Calls a tool with the arguments that the model has written. The call of the manager has the time limit already."""
    arguments = checked_arguments(text, lambda given: mistake_in(tool, given))
    try:
        return tool.call(run_now, tool.method, {**dict.fromkeys(tool.hidden, c), **arguments})
    except BadArgument as error:
        raise ContextError(f"Nothing changed: {error}.") from None


def run_now(function: Callable[..., object], /, *args: object, **named: object) -> object:
    return function(*args, **named)


def mistake_in(tool: TypedTool, arguments: object) -> str:
    """Checks the arguments against the schema, which focus itself does for the tools of an environment."""
    if not isinstance(arguments, dict):
        return "the arguments must be an object"
    parameters = tool.schema["parameters"]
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
    """Says whether the model reads an exception of a tool, and goes on."""
    # A manager needs no import, so a class of the user with this name counts too.
    return isinstance(error, IncompleteCompactionError) or any(
        kind.__name__ == "ContextError" for kind in type(error).__mro__
    )


def fits(value: Any, schema: Frame) -> bool:
    """Checks a value against a schema of tools.py."""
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
