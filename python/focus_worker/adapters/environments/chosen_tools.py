"""Gives each session the tools that its object chooses, after `reset` and after each step."""

from __future__ import annotations

import difflib
import functools
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, cast

from ...boundary.tool_objects import ToolObject
from ...runtime.blame import JobError
from ...runtime.calls import Call
from .offered import Offer, names_in, names_now, schemas_now, unshare_names
from .tools import WithTools

if TYPE_CHECKING:
    from ...runtime.messages import ToolSchema

HOOKS = ("reset", "step", "get_reward", "schemas", "operation", "close", "aclose")
ADVICE = "If the attribute means something else, rename it"


class WithChosenTools(WithTools):
    """An environment whose tools can differ by task, and change in a step."""

    def offer(self, names: list[str], made: Any) -> None:
        super().offer(names, made)
        # The attribute `tools` of an object can also name a public method that is no tool at the start.
        others = {name for name in self.members if name[0] != "_" and name not in (*HOOKS, *self.operations)}
        self.choices = {*self.methods, *others}
        listed = names_in(self.kind, self.kind)
        self.listed = listed if listed is not None and all(name in self.members for name in listed) else None
        self.has_operation = self.describes or self.row_tools
        self.tools_vary = self.has_operation or bool(self.listed and others.difference(self.methods))

    @functools.cached_property
    def usual(self) -> Offer:
        """The tools of a session that has chosen none."""
        return Offer(self.tools, self.unchecked(), self.described, self.listed)

    @functools.cached_property
    def usual_methods(self) -> list[str]:
        return [schema["name"] for schema in self.tools if schema["name"] in self.methods]

    async def new(self, call: Call, *args: object, **kwargs: object) -> Any:
        state = await super().new(call, *args, **kwargs)
        if self.listed is not None:
            unshare_names(state)
        return state

    async def offer_of(self, call: Call, state: object, last: Offer | None) -> Offer | None:
        before = last or self.usual
        described = before.described
        if self.describes:
            described = await schemas_now(call, state, described)
        elif of_row := call.frame.get("tools"):  # the frame of a step has none
            described = cast("list[ToolSchema]", of_row)
        names = None if before.has_inventory else await names_now(call, state)
        if names is not None and not self.are_methods(call, names, before):
            # A player who drops the last thing of an inventory must not lose the methods with it.
            if names and not self.has_operation:
                return before._replace(has_inventory=True)
            names = None
        if names == before.names and described is before.described:
            return last
        methods = self.usual_methods if names is None else self.chosen_methods(call, names)
        return self.offer_with(methods, described)._replace(names=names)

    def are_methods(self, call: Call, names: list[str], before: Offer) -> bool:
        """Says whether the attribute `tools` chooses methods. In a game it can be an inventory, such as ["hammer"]."""
        # Once it has done so, it always does. Otherwise a wrong name from the model would bring all tools back.
        if before.names is not None or any(name in self.choices or name in self.functions for name in names):
            return True
        if self.has_operation or not self.usual_methods:
            return False
        if doubt := self.doubt_about(names):
            # After reset, a wrong guess would give every rollout the wrong tools. In a step, the model may have caused
            # the doubt, and it must not be able to stop the job.
            if call.frame["op"] != "step":
                raise JobError(doubt)
            self.guesses.add(doubt)
        return not names

    def doubt_about(self, names: list[str]) -> str | None:
        """Says why a list without the name of a method may be an inventory as well as a choice of tools."""
        attribute = f"{self.kind.__name__}.tools"
        if not names:
            return (
                f"{attribute} is empty, so the model can call no method. If that is meant, list the usual tools in the "
                f"class too, as in tools = [...]. {ADVICE}"
            )
        for name in names:
            for method in difflib.get_close_matches(name, self.choices, n=1, cutoff=0.75):
                return f"{attribute} lists {name}, which is no method. Did you mean {method}? {ADVICE}"
        return None

    def chosen_methods(self, call: Call, names: list[str]) -> list[str]:
        """Returns the methods that the attribute `tools` of an object names."""
        unknown = [name for name in names if name not in self.members and name not in self.functions]
        if unknown and not self.has_operation:  # `operation` runs the tools that are no methods
            attribute = f"{self.kind.__name__}.tools"
            if call.frame["op"] != "step":
                raise JobError(f"{attribute} lists {', '.join(unknown)}, but the class has no such method. {ADVICE}")
            # The model may have chosen the name, and it must not be able to stop the job.
            self.guesses.add(f"{attribute} has got a name that is no method, which is left out. {ADVICE}")
        chosen = [name for name in names if name in self.choices]
        # Another order alone is not worth a new context.
        return self.usual_methods if set(chosen) == set(self.usual_methods) else chosen

    def offer_with(self, methods: list[str], described: Sequence[ToolSchema]) -> Offer:
        """Returns the tools of a session. A described tool hides a method or a function of its name."""
        operations = [schema["name"] for schema in described]
        for name in methods:
            if name not in self.typed:
                self.typed[name] = self.tool_of(name)
        own = {name: self.typed[name] for name in [*self.functions, *methods] if name not in operations}
        objects = [name for name, tool in own.items() if isinstance(tool, ToolObject)]
        return Offer([*(tool.schema for tool in own.values()), *described], [*operations, *objects], described)
