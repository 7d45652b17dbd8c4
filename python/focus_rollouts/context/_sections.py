"""Turns built-in managers and triggers into the sections of a job. It refuses what a section cannot say."""

from __future__ import annotations

import inspect
from typing import Any

from ._built_in import BuiltIn, ContextTools
from .base import AnyOf, PromptTokens, StateCounter, Trigger, Turns

OTHER_PARAMETERS = ("sampling_params", "state_renderer")  # that are no keys


def is_built_in(manager: object) -> bool:
    """Says whether a context manager, or its class, is one that the program itself runs."""
    kind = manager if isinstance(manager, type) else type(manager)
    has_own_tools = issubclass(kind, ContextTools) and "operation" in added_names(kind)
    return issubclass(kind, BuiltIn) and not has_own_tools


def added_names(kind: type) -> list[str]:
    """Returns the public names that a class has from the user's code."""
    own = [base for base in kind.__mro__ if not base.__module__.startswith("focus_rollouts.")]
    return [name for base in own for name in vars(base) if not name.startswith("_")]


def section_of(value: Any) -> dict[str, Any]:
    """Returns the section of a trigger, or of a built-in manager or its class. It raises TypeError if there is none."""
    if isinstance(value, Trigger):
        return _of_trigger(value)
    manager = value() if isinstance(value, type) else value
    base = next(base for base in type(manager).__mro__ if base.__module__ == BuiltIn.__module__)
    names = [name for name in inspect.signature(base).parameters if name not in OTHER_PARAMETERS]
    attributes = {name: one for name, one in vars(manager).items() if not name.startswith("_")}
    if unused := added_names(type(manager)) + [name for name in attributes if name not in names]:
        advice = "define `schemas` and `operation`" if base is ContextTools else "derive your class from ContextManager"
        raise TypeError(
            f"{base.__name__} runs in Go, so `{unused[0]}` of this {type(manager).__name__} would have no effect. "
            f"Pass settings to {base.__name__}(…). For your own code, {advice}"
        )
    keys = {name: one for name, one in attributes.items() if one is not None}
    if isinstance(keys.get("trigger"), Trigger):
        keys["trigger"] = _of_trigger(keys["trigger"])
    return {"kind": manager._kind, **keys}


def _of_trigger(trigger: object) -> dict[str, Any]:
    if type(trigger) is AnyOf:
        inner = map(_of_trigger, trigger.triggers)
        # `a | b | c` nests, and a job has one list.
        return {"kind": "any_of", "triggers": [leaf for one in inner for leaf in one.get("triggers", [one])]}
    if type(trigger) is PromptTokens:
        return {"kind": "prompt_tokens", "max": _positive(trigger.max_prompt_tokens, trigger)}
    if type(trigger) is Turns:
        return {"kind": "turns", "every": _positive(trigger.every, trigger)}
    if type(trigger) is StateCounter:
        changed = {name: one for name, one in vars(trigger).items() if one != getattr(StateCounter, name, None)}
        return {"kind": "state_counter", **changed}
    raise TypeError(
        f"only PromptTokens, Turns, StateCounter and AnyOf can be the trigger here, and this is a "
        f"{type(trigger).__name__}. Make your own Trigger the attribute `trigger` of your own ContextManager"
    )


def _positive(number: int, trigger: Trigger) -> int:
    """Refuses what a job would take for its default."""
    if not number:
        raise TypeError(f"the number of {trigger} must be at least 1")
    return number
