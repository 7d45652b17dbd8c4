"""Turns built-in managers and triggers into the sections of a job. It refuses what a section cannot say."""

from __future__ import annotations

import inspect
from collections.abc import Sequence
from typing import Any

from ._built_in import BuiltIn, ContextTools, added_names, has_own_tools, is_extended
from .base import AnyOf, PromptTokens, StateCounter, Trigger, Turns

OTHER_PARAMETERS = ("sampling_params", "state_renderer")  # that are no keys


def is_built_in(manager: object) -> bool:
    """Says whether a context manager, or its class, is one that the program itself runs."""
    kind = manager if isinstance(manager, type) else type(manager)
    return issubclass(kind, BuiltIn) and not has_own_tools(kind) and not is_extended(kind)


def base_of(manager: object) -> type[BuiltIn]:
    """Returns the built-in class from which a manager derives."""
    return next(base for base in type(manager).__mro__ if base.__module__ == BuiltIn.__module__)


def section_of(value: Any) -> dict[str, Any]:
    """Returns the section of a trigger, or of a built-in manager or its class. It raises TypeError if there is none."""
    if isinstance(value, Trigger):
        return _of_trigger(value)
    manager = value() if isinstance(value, type) else value
    base = base_of(manager)
    attributes = [name for name in vars(manager) if not name.startswith("_") and name not in _key_names(base)]
    _refuse_unused(manager, added_names(type(manager)) + attributes)
    return _with_keys(manager, getattr(manager, "trigger", None))


def section_of_base(manager: BuiltIn, triggers: Sequence[Trigger]) -> dict[str, Any]:
    """Returns the section of a built-in manager that the user's code extends or calls, with these built-in triggers."""
    # The constructor hides an attribute of the class that has the name of a key.
    hidden = [name for name in added_names(type(manager)) if name in _key_names(base_of(manager))]
    _refuse_unused(manager, hidden)
    return _with_keys(manager, AnyOf.of(triggers) if len(triggers) > 1 else next(iter(triggers), None))


def _key_names(base: type) -> list[str]:
    return [name for name in inspect.signature(base).parameters if name not in OTHER_PARAMETERS]


def _refuse_unused(manager: object, unused: list[str]) -> None:
    if unused:
        base = base_of(manager)
        advice = "define `schemas` and `operation`" if base is ContextTools else "define `compact`"
        raise TypeError(
            f"{base.__name__} runs in Go, so `{unused[0]}` of this {type(manager).__name__} would have no effect. "
            f"Pass settings to {base.__name__}(…). For your own code, {advice}"
        )


def _with_keys(manager: BuiltIn, trigger: object) -> dict[str, Any]:
    names = _key_names(base_of(manager))
    keys = {name: one for name, one in vars(manager).items() if name in names}
    if "trigger" in keys:
        keys["trigger"] = _of_trigger(trigger) if isinstance(trigger, Trigger) else trigger
    return {"kind": manager._kind, **{name: one for name, one in keys.items() if one is not None}}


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
