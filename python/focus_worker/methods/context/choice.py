"""Finds the context manager of a file. It can be a built-in one, as in `context = Summarize()`."""

from __future__ import annotations

import types
from typing import TYPE_CHECKING, Any

from focus_rollouts.context._sections import is_built_in

from ...runtime.calls import Unsupported
from ..loading import find
from .managers import has_tools

if TYPE_CHECKING:
    from ...runtime.frames import Frame


def find_manager(module: types.ModuleType, frame: Frame) -> Any:
    values = vars(module)
    built_in = [name for name, value in values.items() if has_built_in(value)]
    if not built_in or frame.get("name"):
        found = find(module, frame, "compact", has_tools)
    elif len(built_in) == 1 and not has_own_manager(module):
        found = values[built_in[0]]
    else:
        raise Unsupported(
            f"{frame['path']} has `{built_in[0]}` and another manager: choose one with the key `name`, "
            "and list the others in the job's `context`"
        )
    if isinstance(found, (list, tuple)):
        raise Unsupported(f"{frame['path']} has a list of managers: write that list in the job's `context`")
    return found


def has_built_in(value: object) -> bool:
    items = value if type(value) is list or type(value) is tuple else [value]
    return any(map(is_built_in, set(map(type, items))))


def has_own_manager(module: types.ModuleType) -> bool:
    values = vars(module)
    own = [value for value in values.values() if isinstance(value, type) and value.__module__ == module.__name__]
    classes = [kind for kind in own if hasattr(kind, "compact") or has_tools(kind)]
    return callable(values.get("compact")) or not all(map(is_built_in, classes))
