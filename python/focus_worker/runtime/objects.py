"""Loads a Python object that the user has passed to Job, in place of a file."""

from __future__ import annotations

import collections
import inspect
import sys
import types
from typing import TYPE_CHECKING, Any

from .blame import OBJECT_CODE
from .calls import Unsupported
from .reach import Reach

if TYPE_CHECKING:
    from .messages import SentFrame

# The user's objects, by paths such as "object:score". It is empty in a worker that focus has started as a process.
GIVEN: collections.ChainMap[str, object] = collections.ChainMap()


class Object:
    """A user's object that a `load` names. It gets a module of its own, as if a file had defined it."""

    def __init__(self, frame: SentFrame) -> None:
        path = frame["path"]
        if frame.get("name"):
            raise Unsupported(
                "`name` chooses among the definitions of a file: remove it. The key `as` gives a reward another name"
            )
        self.name: str = path.partition(":")[2]
        self.value: Any = GIVEN[path]
        self.module = types.ModuleType(path)
        vars(self.module)[self.name] = self.value
        trigger = trigger_beside(self.value) if frame.get("convention") == "context" else None
        vars(self.module).setdefault("trigger", trigger)
        self.reach = Reach(self.value, trigger)
        if "focus_sandbox" in self.reach.packages:
            raise Unsupported(
                "it uses focus_sandbox, which gets the job's limits and isolation only in a worker: put this code into a file"
            )
        OBJECT_CODE.update(self.reach.codes)
        self.digests = {path: self.reach.code_digest(), f"{path} (variables)": self.reach.variables_digest()}
        # A function in `args` is code of the job too, and the config hash has only its name.
        for name, value in (frame.get("args") or {}).items():
            if (reach := Reach(value, None)).codes:
                OBJECT_CODE.update(reach.codes)
                self.digests[f"{path} (args.{name})"] = reach.code_digest()
                self.digests[f"{path} (args.{name}) (variables)"] = reach.variables_digest()


def trigger_beside(manager: Any) -> object:
    """Returns the variable `trigger` of the module that defines a context manager, or None.

    Without that trigger, a manager from `from mine import compact` would compact in every turn.
    """
    from focus_rollouts.context import Trigger

    defined = inspect.unwrap(getattr(manager, "func", manager))
    variables = getattr(defined, "__globals__", None) or getattr(
        sys.modules.get(getattr(defined, "__module__", "")), "__dict__", {}
    )
    return variables["trigger"] if isinstance(variables.get("trigger"), Trigger) else None
