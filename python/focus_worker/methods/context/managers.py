"""Reads what a context manager defines: its triggers and its tools."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING

from focus_rollouts.context import (
    AnyOf,
    ContextManager,
    PromptTokens,
    StateCounter,
    Trigger,
    Turns,
)
from focus_rollouts.context._built_in import added_names

from ...boundary.forms import condition, refusal, shown
from ...boundary.members import Form, check_usable, listed_tools, methods_of
from ...boundary.records import is_enum
from ...boundary.signatures import is_async
from ...boundary.typed_tools import TypedTool
from ...boundary.values import native
from ...runtime.calls import Unsupported
from ..loading import definition_of
from ..tools import tool_of

if TYPE_CHECKING:
    from ..messages import BuiltInTrigger

# The methods that focus calls only on a context manager in Go.
GO_ONLY = ("prepare", "record_reply", "apply")
# The attributes of a ContextManager that set defaults of the agent.
SETTINGS = ("max_tokens", "final_answer")
# The methods of a ContextManager that focus calls beside `compact`, with their parameters.
HOOKS = {
    "check_policy": ("policy",),
    "initialize": ("rs", "agent"),
    "should_compact": ("rs", "prompt"),
    "branch_points": (),
    "schemas": (),
    "operation": ("rs", "name", "arguments", "agent"),
}


def leaves(trigger: object) -> Iterator[Trigger]:
    """Yields the single triggers within nested AnyOf triggers."""
    if type(trigger) is AnyOf:
        for inner in trigger.triggers:
            yield from leaves(inner)
    elif isinstance(trigger, Trigger) and not is_async(trigger.fires):
        yield trigger
    else:
        raise Unsupported(
            f"`trigger` has {trigger!r:.80}, and takes objects of focus_rollouts.context.Trigger whose `fires` is not async, such as PromptTokens(4096)"
        )


def keys_of(trigger: Trigger) -> BuiltInTrigger | None:
    """Returns the settings of a built-in trigger, which Go evaluates without calling Python.

    Returns None for any other.
    """
    if type(trigger) is StateCounter:
        return {"counter": {"remaining": trigger.remaining, "maximum": trigger.maximum}}
    if type(trigger) not in (PromptTokens, Turns):
        return None
    (number,) = map(native, vars(trigger).values())
    if not isinstance(number, (int, float)) or not 1 <= number < 2**31:
        raise Unsupported(f"`trigger` has {trigger}, whose number must be at least 1")
    # A fraction such as 0.8 * 8192 is exact for tokens: a prompt is longer than it if it is longer than its whole part.
    if isinstance(number, bool) or type(trigger) is Turns and number != int(number):
        raise Unsupported(f"`trigger` has {trigger}. Write a whole number")
    return {"tokens": int(number)} if type(trigger) is PromptTokens else {"turns": int(number)}


def relieved(own: AnyOf, state: object) -> object:
    """Returns the state after each trigger has seen that `compact` has returned messages."""
    for trigger in own.triggers:
        before, state = state, trigger.relieve(state)
        if state is None and before is not None:
            raise refusal(trigger.relieve, "the state", state, "c.state would be lost. Return the state")
    return state


def defaults_of(owner: object) -> ContextManager:
    """Returns a manager with the user's `max_tokens` and `final_answer`. Those of a built-in base apply in Go."""
    defaults = ContextManager()
    for name in own_settings(owner):
        setattr(defaults, name, getattr(owner, name))
    return defaults


def own_settings(owner: object) -> list[str]:
    """Returns the names of the agent's defaults that the user's code sets."""
    if not isinstance(owner, ContextManager):
        return []
    names = (*added_names(type(owner)), *vars(owner))
    return [name for name in SETTINGS if name in names]


def token_limit(manager: ContextManager) -> int:
    """Returns the attribute `max_tokens` of a manager, or 0 for none."""
    given = native(manager.max_tokens)
    limit = int(given or 0)
    if given is not None and (isinstance(given, bool) or given != limit):
        raise Unsupported(f"`max_tokens` of the manager is {shown(given)}. Write a whole number")
    return limit


def wants_final_answer(manager: ContextManager) -> bool:
    given = manager.final_answer
    flag = condition(given)
    if flag is None:
        raise Unsupported(f"`final_answer` of the manager is {shown(given)}. Write True or False")
    return flag


def tool_names(kind: type) -> list[str]:
    """Returns the public methods with a docstring, in the order of the file."""
    # The user's file can also define enums and pydantic models for parameters. Their methods are no tools.
    if issubclass(kind, Trigger) or is_enum(kind):
        return []
    hooks = ("compact", *HOOKS) if issubclass(kind, ContextManager) else ("compact",)
    methods = methods_of(kind)
    return [name for name, one in methods.items() if name[0] != "_" and name not in hooks and one.looks_like_tool]


def has_tools(kind: type) -> bool:
    """Says whether a class could be a manager that has only tools."""
    with suppress(Unsupported):  # the list of any other class in the file is no matter of focus
        return bool(tool_names(kind) or listed_tools(kind, methods_of(kind), may_be_data=True))
    return False


def tools_of(owner: object) -> list[TypedTool]:
    """Describes the methods that the manager's class lists in `tools`, or else those that tool_names finds."""
    kind = type(owner)
    methods, names = methods_of(kind), tool_names(kind)
    listed = listed_tools(kind, methods, may_be_data=not names)
    tools = []
    for name in names if listed is None else [name for name in methods if name in listed]:
        check_usable(kind, methods[name], (Form.FUNCTION, Form.CLASS))
        tool = tool_of(name, methods[name].function_of(owner), methods[name].bound_keywords)
        tool.method = getattr(owner, name)
        tools.append(tool)
    return tools


def refuse_hooks(owner: object) -> None:
    """Refuses a manager with a method that only Go managers can have, because focus would silently never call it."""
    for name in GO_ONLY:
        if isinstance(owner, ContextManager) and hasattr(owner, name):
            raise Unsupported(
                f"{definition_of(getattr(owner, name))}: focus calls `{name}` only in Go, where the exact token ids "
                "are handled. Use `compact` and tools, rename the method, or write the manager in Go"
            )
