"""Lets an object of the caller stand where a file does."""

from __future__ import annotations

import collections
import inspect
import sys
import types
from typing import Any

from .blame import OBJECT_CODE
from .calls import Unsupported
from .reach import Reach

GIVEN: collections.ChainMap[str, object] = collections.ChainMap()  # by path; it is empty in a process of focus


class Object:
    """What the frame `load` names. Its module stands for a file that defines it."""

    def __init__(self, frame: dict[str, Any]) -> None:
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
    """Returns the variable `trigger` of the place that defines a manager. Without it, `from mine import compact` would compact in every turn."""
    from focus_rollouts.context import Trigger

    defined = inspect.unwrap(getattr(manager, "func", manager))
    variables = getattr(defined, "__globals__", None) or getattr(
        sys.modules.get(getattr(defined, "__module__", "")), "__dict__", {}
    )
    return variables["trigger"] if isinstance(variables.get("trigger"), Trigger) else None
