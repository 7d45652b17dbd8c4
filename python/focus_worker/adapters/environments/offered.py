"""Reads which tools an object offers at the moment: the names in its attribute `tools`, and what `schemas` returns."""

from __future__ import annotations

import inspect
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from ...boundary.schemas import checked_schemas
from ...boundary.signatures import Signature, is_async
from ...boundary.tools import self_names
from ...runtime.calls import Call

if TYPE_CHECKING:
    from ...runtime.messages import ToolSchema

LISTS = (list, tuple, set, frozenset)


class Offer(NamedTuple):
    """The tools of a session. It never changes, so a copy of the session shares it."""

    tools: Sequence[ToolSchema]  # the schemas that the model is shown
    unchecked: Sequence[str] = ()  # the names of those whose arguments focus does not check
    described: Sequence[ToolSchema] = ()  # those that the method `operation` runs
    names: Sequence[str] | None = None  # the attribute `tools`, if that has chosen the methods
    has_inventory: bool = False  # that attribute has been a list of other things, so it chooses nothing


def has_operation(kind: type) -> bool:
    """Says whether a class has a method that can run any tool, such as `operation(name, arguments)`."""
    return operation_parameters(kind)[1:] in (["arguments"], ["args"])


def operation_parameters(kind: Any) -> list[str]:
    if not callable(getattr(kind, "operation", None)):
        return []
    return Signature.of(kind.operation).missing(self_names(kind, "operation"))


def has_schemas(kind: Any) -> bool:
    """Says whether a class describes tools in `schemas()`, and runs them in `operation`.

    Without `operation`, the method is an ordinary tool, such as `schemas` of a database.
    """
    if not has_operation(kind) or not callable(getattr(kind, "schemas", None)):
        return False
    return not Signature.of(kind.schemas).missing(self_names(kind, "schemas"))


def runs_row_tools(kind: Any) -> bool:
    """Says whether `operation` runs the tools of each task's row.

    It is an ordinary tool if the class lists it, or if it is a calculator's `operation(operator, args)` with a docstring.
    """
    if not has_operation(kind) or has_schemas(kind) or "operation" in (names_in(kind, kind) or ()):
        return False
    first = operation_parameters(kind)[0]
    return not kind.operation.__doc__ or any(word in first for word in ("name", "tool", "func"))


def schemas_before_reset(made: Any) -> list[ToolSchema]:
    """Returns the `schemas` of a new object, or none if they depend on `reset`."""
    if is_async(made.schemas):
        return []
    try:
        given = made.schemas()
    except Exception:  # noqa: BLE001 - if `reset` does not mend this, the first task reports it
        return []
    return [] if given is None else checked_schemas(given, f"{type(made).__name__}.schemas")


async def schemas_now(call: Call, state: Any, before: Sequence[ToolSchema]) -> Sequence[ToolSchema]:
    """Returns the `schemas` of an object. If they are as before, it returns that very list, and copies nothing."""
    given = await call.run(state.schemas)
    if isinstance(given, (list, tuple)):
        bare = [one.get("function", one) if isinstance(one, dict) else one for one in given]
        if bare == before:
            return before
    checked = checked_schemas(given, f"{type(state).__name__}.schemas")
    return before if checked == before else checked


async def names_now(call: Call, state: object) -> list[str] | None:
    """Returns the names in the attribute `tools` of an object, or None if it has no such list."""
    if isinstance(getattr(type(state), "tools", None), property):
        return as_names(await call.run(getattr, state, "tools", None), state)
    return names_in(state, type(state))


def names_in(holder: object, kind: type) -> list[str] | None:
    # A wrapper's __getattr__ is not asked, because it can warn or raise for a name that it does not know.
    own = getattr(holder, "tools", None) if hasattr(kind, "tools") else getattr(holder, "__dict__", {}).get("tools")
    return as_names(own, holder)


def as_names(listed: object, owner: object) -> list[str] | None:
    """Reads a list of names, or of methods of the owner. Any other value is the class's own data, and gives None."""
    if not isinstance(listed, LISTS):
        return None
    names = [one.__name__ if inspect.ismethod(one) and one.__self__ is owner else one for one in listed]
    if not all(isinstance(name, str) for name in names):
        return None
    return list(dict.fromkeys(names if isinstance(listed, (list, tuple)) else sorted(names)))


def unshare_names(state: object) -> None:
    """Gives a new object its own copy of the class attribute `tools`, or `self.tools.append` would reach all rollouts."""
    shared = getattr(type(state), "tools", None)
    if isinstance(shared, (list, set)) and hasattr(state, "__dict__"):
        vars(state).setdefault("tools", shared.copy())
