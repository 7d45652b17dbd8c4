"""Reads an environment that the caller has given as an object, and its plain functions."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from typing import Any

from ..adapters.environments.base import Environment
from ..adapters.environments.games import TOOL, hinted_role
from ..adapters.environments.tools import WithTools
from ..boundary.members import undecorated
from ..boundary.signatures import is_async
from ..boundary.tool_objects import ToolObject, is_tool_object, schema_of
from ..boundary.typed_tools import TypedTool
from ..runtime.calls import Unsupported


class OnlyFunctions:
    """The empty state of an environment that has only plain functions.

    A branch copies it, because a replay would repeat their calls.
    """

    branching = "copy"

    def reset(self) -> None:
        """Adds nothing to the prompt."""


def parts_of_object(value: Any) -> tuple[Any, tuple[Any, ...]]:
    """Returns what makes the states of the environment, and its plain functions."""
    is_tools = type(value).__module__ == "focus_rollouts._settings._keys"
    make, functions = (value.make or OnlyFunctions, value.functions) if is_tools else (value, ())
    if not callable(make):
        raise Unsupported(
            f"each rollout needs its own {type(make).__name__}: pass the class, or a function that returns a new one"
        )
    return make, functions


def finish_object(
    environment: Environment, functions: tuple[Callable[..., object], ...], convention: str | None
) -> None:
    """Checks an environment that was given as an object, and adds its plain functions. convention is env.convention."""
    if environment.convention == "trl" and not convention:
        check_step(environment.kind)
    if environment.kind is OnlyFunctions:
        environment.observes = False
    if functions:
        add_functions(environment, functions)


def check_step(kind: type) -> None:
    """Refuses to guess that `step` is a tool if it has no type hint and no source, as on standard input."""
    if inspect.isfunction(step := getattr(kind, "step", None)) and hinted_role(step) != TOOL:
        try:
            inspect.getsource(step)
        except OSError:
            raise Unsupported(
                f"focus cannot read {kind.__name__}.step. Set env.convention to gymnasium if it gets the reply, or to trl if it is a tool"
            ) from None


def add_functions(environment: Environment, functions: tuple[Callable[..., object], ...]) -> None:
    """Adds plain functions as tools. The model is shown them before the methods, as in TRL."""
    if not isinstance(environment, WithTools):
        raise Unsupported(f"an environment of {environment.convention} takes no further tools: remove `tools`")
    described = [undecorated(function) for function in functions]
    names = [schema_of(one)["name"] if is_tool_object(one) else getattr(one, "__name__", "") for one in described]
    for name, function in zip(names, functions):
        if not name.isidentifier() and not is_tool_object(function):
            raise Unsupported(f"the model calls a tool by its name, and {function!r} has none: define it with `def`")
        if [*names, *environment.methods, *environment.operations].count(name) > 1:
            raise Unsupported(f"two tools have the name {name}: rename one")
    environment.functions = dict(zip(names, functions))
    for name, one in zip(names, described):
        environment.typed[name] = ToolObject(name, one) if is_tool_object(one) else TypedTool(name, one)
    environment.tools = [*(environment.typed[name].schema for name in names), *environment.tools]
    environment.waits = environment.waits or any(is_async(one) or is_tool_object(one) for one in described)
