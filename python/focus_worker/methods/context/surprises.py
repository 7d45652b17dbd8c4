"""Finds the parts of a context manager that have no effect, or an unexpected one."""

from __future__ import annotations

import dis
import inspect
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from focus_rollouts.context import ContextManager
from focus_rollouts.context._built_in import BuiltIn
from focus_rollouts.context._sections import base_of

from ...boundary.hints import signature_of
from ..reads import codes_of, globals_of, names_used
from .managers import GO_ONLY, HOOKS, SETTINGS, tool_names

if TYPE_CHECKING:
    from collections.abc import Callable


def surprises(owner: object, compact: Callable[..., object]) -> Iterator[str]:
    """Yields a warning for each part of a manager that has no effect.

    `owner` is None for a function.
    """
    if owner is None:
        if "should_compact" in globals_of(compact) and "should_compact" not in names_used(compact, None):
            yield never_called("should_compact")
        return
    methods = dict(inspect.getmembers(type(owner), inspect.isfunction))
    called = ("compact", *HOOKS) if isinstance(owner, ContextManager) else ("compact",)
    tools = tool_names(type(owner))
    # A method or attribute that the class uses itself is one of the user's helpers, and needs no warning.
    used = read_from_self(methods.values())
    for name, method in methods.items():
        if name in (*tools, *used, *called) or name.startswith("_"):
            continue
        if name in (*GO_ONLY, *HOOKS):
            yield never_called(name)
        elif signature_of(method).parameters.keys() & {"c", "compaction"}:
            yield f"`{name}` is no tool, because it has no docstring: give it one, or name it `_{name}`"
    yield from of_settings(owner, used)


def guesses(owner: object) -> Iterator[str]:
    """Yields a text for each name of a manager that may be its own, and would change what the model gets or writes."""
    if owner is None:
        return
    methods = dict(inspect.getmembers(type(owner), inspect.isfunction))
    tools = tool_names(type(owner))
    helpers = read_from_self(method for name, method in methods.items() if name not in tools)
    for name in tools:
        if name in helpers or name == "should_compact":
            yield (
                f"the model gets `{name}` as a tool, because it has a docstring. If it is a helper, name it `_{name}`. "
                "If it is both, move its code into such a helper"
            )
    if isinstance(owner, ContextManager) and owner.max_tokens and "max_tokens" in read_from_self(methods.values()):
        yield (
            f"`max_tokens` of a ContextManager also cuts each reply of the model at {owner.max_tokens} tokens. "
            "Rename the attribute, and set agent.max_tokens if you want that limit"
        )


def of_settings(owner: object, used: set[str]) -> Iterator[str]:
    if isinstance(owner, ContextManager):
        base = base_of(owner) if isinstance(owner, BuiltIn) else ContextManager
        for name in ("action", "manages_context"):
            value = inspect.getattr_static(owner, name)
            if isinstance(value, (str, bool)) and value != getattr(base, name) and name not in used:
                yield f"focus does not read `{name}` from a manager in Python: remove it"
        return
    for name in SETTINGS:
        if isinstance(inspect.getattr_static(owner, name, None), int) and name not in used:
            yield f"focus reads `{name}` only from a ContextManager: derive your class from that, or set agent.{name}"


def never_called(name: str) -> str:
    advice = "make it a method of a ContextManager" if name in HOOKS else "use `trigger`"
    return f"focus never calls `{name}`: {advice}, or call it from `compact`"


def read_from_self(methods: Iterable[Callable[..., object]]) -> set[str]:
    """Returns each NAME that the methods read as `self.NAME`."""
    names = set()
    for code in (code for method in methods for code in codes_of(method)):
        steps = [step for step in dis.get_instructions(code) if step.opname != "EXTENDED_ARG"]
        for i, step in enumerate(steps):
            if step.opname != "LOAD_ATTR":
                continue
            loaded = steps[i - 1].argval
            # Since Python 3.13, one instruction can load two variables.
            if loaded == "self" or isinstance(loaded, tuple) and loaded[-1:] == ("self",):
                names.add(step.argval)
    return names
