"""Plays the environments and the data sets of aviary."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ...boundary.forms import as_flag
from ...boundary.messages import Message, add_observation, for_wire, observation_for_wire, prompt_of
from ...boundary.results import as_score
from ...boundary.schemas import checked_schema
from ...runtime.calls import Call, Unsupported
from .base import Environment, Options
from .resets import columns_for

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ...runtime.messages import OwnTask, StepAnswer, StepCall, ToolSchema


class Aviary(Environment):
    """An Environment or a TaskDataset of aviary. One `step` gets all calls of a reply, and checks them itself."""

    convention, tasks = "aviary", "seeds"
    observes = waits = either = relays_reply = True
    branching = "replay"  # its tools are often closures, and those of a copy would change the original

    def __init__(self, make: Callable[..., Any], options: Options) -> None:
        super().__init__(make, options)
        self.tools = [{"name": "call", "description": "", "parameters": {"type": "object"}}]
        self.dataset: Any = None

    async def prepare(self, call: Call) -> None:
        """Reads the tools, which only `reset` knows."""
        from aviary.core import TaskDataset

        first = await call.run(self.make, **self.options)
        if isinstance(first, TaskDataset):
            self.dataset, self.either = first, False
            with suppress(TypeError):  # an endless data set has no length
                self.count, self.tasks = len(self.dataset), "own"
            first = await call.run(self.new_of_dataset, 0)
        self.kind = type(first)
        try:
            _, tools = await call.run(first.reset)
        finally:
            await call.run(first.close)
        self.relays = schemas_of(self.kind, tools)

    def new_of_dataset(self, index: int) -> Any:
        return self.dataset.get_new_env() if self.count is None else self.dataset.get_new_env_by_idx(index)

    def task(self, index: int) -> OwnTask:
        return {"id": str(index), "messages": [], "row": {"index": index}}

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        row: dict[str, Any] = frame.get("row") or {}
        if self.dataset is None:
            state = await self.new(call, **self.options)
            columns = columns_for(state, frame, row)
            if not columns:
                self.warn_of(row.keys() - {"prompt", "id", "seed"})
        else:
            state = call.made = await call.run(self.new_of_dataset, row.get("index", 0))
            columns = {}
        observation, tools = await call.run(state.reset, **columns)
        self.check_tools(tools)
        return state, add_observation(state.reset, prompt_of(frame), observation)

    def warn_of(self, columns: set[str]) -> None:
        if columns:
            self.guesses.add(
                f"{self.kind.__name__} does not get the columns {', '.join(sorted(columns))}, so each row plays the "
                "task of env.args. For one environment for each task, name a TaskDataset"
            )

    def check_tools(self, tools: list[Any]) -> None:
        if schemas_of(self.kind, tools) != self.relays:
            raise Unsupported(
                f"the tools of {self.kind.__name__} have changed, but the model sees those of its first reset. "
                "Keep them the same in all tasks and turns, or make a source of `mix` for each set of tools"
            )

    async def step(self, call: Call, state: Any, text: str, tool: StepCall | None) -> StepAnswer:
        from aviary.core import ToolRequestMessage

        reply: dict[str, Any] = tool["arguments"] if tool else {"content": text, "calls": []}
        calls = [{"id": f"call_{i}", "function": one} for i, one in enumerate(reply["calls"])]
        action = ToolRequestMessage(content=reply["content"] or None, tool_calls=calls)
        observations, reward, *flags = await call.run(state.step, action)
        done = any([as_flag(state.step, "an end flag", flag) for flag in flags])  # noqa: C419 - each flag must be read
        if not done and hasattr(state, "tools"):
            self.check_tools(state.tools)
        if calls:
            messages = in_order_of(action.tool_calls, for_wire(state.step, observations))
        else:
            messages = observation_for_wire(state.step, observations)
        return {"messages": messages, "done": done, **as_score(state.step, "reward", reward)}


def schemas_of(kind: type, tools: list[Any]) -> list[ToolSchema]:
    """Returns the tools as aviary sends them to a model."""
    dumps = [tool.model_dump(exclude_none=True, by_alias=True) for tool in tools]
    return [checked_schema(dump, f"{kind.__name__}.reset") for dump in dumps]


def in_order_of(calls: list[Any], messages: list[Message]) -> list[Any]:
    """Returns one result for each call, followed by the other messages."""
    results: dict[object, Message] = {}
    others = []
    for message in messages:
        answers = message.get("tool_call_id")
        if answers not in results and any(answers == call.id for call in calls):
            results[answers] = message
        else:
            others.append(message)
    return [*(results.get(call.id, {"role": "tool", "content": ""}) for call in calls), *others]
