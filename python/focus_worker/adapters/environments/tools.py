"""Lets the model call the methods of an environment as tools. The adapters for TRL and Gymnasium build on it."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING

from ...boundary.messages import content_text, for_wire
from ...boundary.pictures import has_picture
from ...boundary.pydantic_types import BadArgument
from ...boundary.results import as_score, describe, mistake_of, split_mistake
from ...boundary.signatures import is_async
from ...boundary.tools import self_names
from ...boundary.typed_tools import TypedTool
from ...boundary.values import native
from ...legacy.tools import json_use
from ...runtime.behaviors import Legacy
from ...runtime.calls import Call, Limit
from .base import Environment, as_written, has_aclose

if TYPE_CHECKING:
    from ...runtime.messages import StepAnswer, StepCall


class WithTools(Environment):
    """An environment whose states can have methods that the model calls."""

    observes = True

    def offer(self, names: list[str]) -> None:
        """Makes tools of the methods with these names. An `aclose` that releases the state is left out."""
        if has_aclose(self.kind) and not as_written():
            names = [name for name in names if name != "aclose"]
            self.unused = [name for name in self.unused if name != "aclose"]
        self.methods = names
        self.functions: dict[str, object] = {}  # further tools by their names, which all states share
        self.typed = {
            name: TypedTool(name, getattr(self.kind, name), self.kind, self_names(self.kind, name), json_use=json_use)
            for name in names
        }
        self.tools = [tool.schema for tool in self.typed.values()]
        self.waits = any(is_async(method) for _, method in inspect.getmembers(self.kind, inspect.isfunction))

    async def use(self, call: Call, state: object, tool: StepCall) -> StepAnswer:
        """Runs a tool call of the model. The model reads an error of the tool as its result."""
        name, arguments = tool["name"], tool["arguments"]
        method = getattr(state, name) if name in self.methods else self.functions.get(name)
        try:
            if method is None:
                raise BadArgument(f"Tool {name} not found.")
            run = functools.partial(run_with_clash, call) if Legacy.tool_arguments_clash else call.run
            result, blamed = split_mistake(await self.typed[name].call(run, method, arguments))
            answer: StepAnswer = {**tool_result(name, result), **blamed}
        except BadArgument as error:
            return {**tool_result(name, {"error": str(error)}), "refused": True}
        except (Exception, SystemExit) as error:  # TRL shows the message to the model, and the episode goes on
            # A tool can run code of the model. If sys.exit() cost the reward, the model could escape a bad one with it.
            if isinstance(error, SystemExit) and Legacy.exit_fails_tool:
                raise
            message = f"SystemExit: {error.code}" if isinstance(error, SystemExit) else str(error)
            broke = describe(error)
            if broke["kind"] in ("short", "job"):
                raise
            return {
                **tool_result(name, {"error": message}),
                "broke": broke,
                **mistake_of(getattr(error, "mistake_turn", None)),
            }
        # The attribute `done` lets a tool end the episode, which TRL cannot do. Only a boolean counts, because a class
        # can also have a tool, a list or a counter of this name.
        done = getattr(state, "done", None)
        if (done if Legacy.done_is_plain_bool else native(done)) is True:
            try:
                return {**answer, "done": True, **await self.outcome(call, state), **blamed}
            except Limit:  # if this error were raised, the model would read that its tool was too slow
                return {**answer, "done": True, "late_score": True}
        return answer

    async def outcome(self, call: Call, state: object) -> StepAnswer:
        if not hasattr(state, "get_reward"):
            return {"outcome": None}
        return as_score(state.get_reward, "outcome", await call.run(state.get_reward))


def run_with_clash(call: Call, method: Callable[..., object], /, *args: object, **named: object) -> Awaitable[object]:
    """Runs a tool as release 0.6.0 did, in which the model read this error for a parameter `function`."""
    if "function" in named:
        raise TypeError("Call.run() got multiple values for argument 'function'")
    return call.run(method, *args, **named)


def tool_result(name: str, result: object) -> StepAnswer:
    content = result if has_picture(result) else content_text(result)
    return {"messages": for_wire([{"role": "tool", "name": name, "content": content}]), "done": False}
