"""Lets the model call the methods of an environment as tools. The adapters for TRL and Gymnasium build on it."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from ...boundary.forms import is_data, listed_flag, shown
from ...boundary.members import Form, Method, check_usable, methods_of
from ...boundary.messages import for_wire, result_content
from ...boundary.metrics import metrics_of
from ...boundary.pictures import has_picture
from ...boundary.pydantic_types import BadArgument
from ...boundary.readable import Reader, error_text, items_of
from ...boundary.results import as_score, describe, mistake_of, split_mistake
from ...boundary.tool_objects import ToolObject, content_of_result, is_tool_result, marks_of_result
from ...boundary.tools import self_names
from ...boundary.typed_tools import TypedTool
from ...boundary.values import native
from ...runtime.blame import JobError, evidence_in_tool
from ...runtime.calls import Call, Limit
from .base import Environment, as_written, has_aclose, sample
from .games import check_no_game
from .offered import has_schemas, runs_row_tools, schemas_before_reset

if TYPE_CHECKING:
    from ...runtime.messages import StepAnswer, StepCall, ToolSchema


class WithTools(Environment):
    """An environment whose states can have methods that the model calls."""

    observes = True
    guessed_step = False  # `step` is a tool only because nothing shows that it gets the replies

    def offer(self, names: list[str], made: Any) -> None:
        """Makes tools of the methods with these names, and of the `schemas` of made, which is None if no object exists.

        An `aclose` that releases the state is left out.
        """
        hooks = ["aclose"] if has_aclose(self.kind) and not as_written() else []
        described: list[ToolSchema] = []
        self.describes, self.row_tools = has_schemas(self.kind), runs_row_tools(self.kind)
        if self.row_tools:
            hooks.append("operation")
        if self.describes:
            hooks += ["schemas", "operation"]
            made = sample(self.make, self.options) if made is None else made
            described = schemas_before_reset(made)
        names = [name for name in names if name not in hooks]
        self.unused = [name for name in self.unused if name not in hooks]
        self.described = described
        self.operations = [schema["name"] for schema in described]
        # A class can describe its own methods, and call them from `operation`.
        self.unused = [name for name in self.unused if name not in self.operations]
        self.methods = names = [name for name in names if name not in self.operations]
        self.functions: dict[str, object] = {}  # further tools by their names, which all states share
        self.typed = {name: self.tool_of(name) for name in names}
        self.tools = [*(tool.schema for tool in self.typed.values()), *described]
        self.waits = any(one.waits for one in self.members.values())

    @functools.cached_property
    def members(self) -> dict[str, Method]:
        return methods_of(self.kind)

    def tool_of(self, name: str) -> TypedTool | ToolObject:
        """Describes a method, or refuses it if its decorator has hidden how to call it."""
        method = self.members[name]
        check_usable(self.kind, method, (Form.FUNCTION, Form.CLASS, Form.OBJECT))
        if method.form is Form.OBJECT:
            return ToolObject(name, method.function)
        return TypedTool(name, method.function, self.kind, self_names(self.kind, name), method.bound_keywords)

    def unchecked(self) -> Sequence[str]:
        return [*self.operations, *(name for name, tool in self.typed.items() if isinstance(tool, ToolObject))]

    async def use(self, call: Call, state: object, tool: StepCall) -> StepAnswer:
        """Runs a tool call of the model. The model reads an error of the tool as its result."""
        name = tool["name"]
        try:
            returned = await self.run_tool(call, state, name, tool["arguments"])
            if name == "step" and self.guessed_step:
                check_no_game(self.kind, returned)
            marks: StepAnswer = {}
            if is_tool_result(returned):
                returned, marks = content_of_result(returned), marks_of_result(returned)
            result, blamed = split_mistake(returned)
            answer: StepAnswer = {**await self.read(call, name, result), **blamed, **marks}
        except BadArgument as error:
            return {**tool_result(name, {"error": error_text(error)}), "refused": True}
        except (Exception, SystemExit) as error:  # TRL shows the message to the model, and the episode goes on
            # A tool can run code of the model. If sys.exit() cost the reward, the model could escape a bad one with it.
            message = f"SystemExit: {error.code}" if isinstance(error, SystemExit) else error_text(error)
            broke = describe(error)
            if broke["kind"] in ("short", "job"):
                raise
            return {
                **tool_result(name, {"error": message}),
                "broke": {**broke, "evidence": evidence_in_tool(error)},
                **mistake_of(getattr(error, "mistake_turn", None)),
            }
        # The attribute `done` lets a tool end the episode, which TRL cannot do. Only a boolean counts, because a class
        # can also have a tool, a list or a counter of this name.
        done = getattr(state, "done", None)
        if native(done) is True or answer["done"]:
            try:
                outcome = await self.outcome(call, state)
                metrics = metrics_of(answer.get("metrics"), outcome.get("metrics"))
                return {**answer, "done": True, **outcome, **metrics, **blamed}
            except Limit:  # if this error were raised, the model would read that its tool was too slow
                return {**answer, "done": True, "late_score": True}
        if done is not None and done is not False and listed_flag(done):
            raise JobError(
                f"{type(state).__name__}.done is {shown(done)}, which can be a flag or a counter. "
                "To end the rollout, write self.done = True. Otherwise rename the attribute"
            )
        return answer

    async def read(self, call: Call, name: str, result: object) -> StepAnswer:
        """Returns the answer with what the model reads of a tool's result."""
        reader = Reader()
        if inspect.isasyncgen(result):
            result = await call.run(items_of, result)
        # A generator or a cursor runs code of the user, which needs its time limit and its thread.
        is_plain = is_data(result) or has_picture(result)
        answer = tool_result(name, result, reader) if is_plain else await call.run(tool_result, name, result, reader)
        reader.report(name if name in self.functions else f"{self.kind.__name__}.{name}")
        return answer

    def run_tool(self, call: Call, state: Any, name: str, arguments: dict[str, object]) -> Any:
        """Returns the awaitable result of a tool."""
        described = call.frame.get("described", self.described)
        if described and any(schema["name"] == name for schema in described):
            return call.run(state.operation, name, arguments)
        if name not in self.typed:
            raise BadArgument(f"Tool {name} not found.")
        method = self.functions[name] if name in self.functions else getattr(state, name)
        return self.typed[name].call(call.run, method, arguments)

    async def outcome(self, call: Call, state: object) -> StepAnswer:
        if not hasattr(state, "get_reward"):
            return {"outcome": None}
        result = await call.run(state.get_reward)
        if result is None:
            return {"outcome": None, "returned_none": True}
        return as_score(state.get_reward, "outcome", result)


def tool_result(name: str, result: object, reader: Reader | None = None) -> StepAnswer:
    reader = reader or Reader()
    message = {"role": "tool", "name": name, "content": result_content(result, reader)}
    return {"messages": for_wire(f"the tool {name}", [message], reader), "done": False}
