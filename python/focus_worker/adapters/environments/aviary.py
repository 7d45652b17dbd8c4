"""Plays the environments and the data sets of aviary."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ...boundary.hints import hint_of, options_of
from ...boundary.messages import Message, check_roles, listed, prompt_of, step_for_wire
from ...boundary.results import as_score
from ...boundary.schemas import checked_schema
from ...boundary.signatures import Signature
from ...runtime.calls import Call, Unsupported
from .base import Environment, Options
from .offered import Offer
from .resets import columns_for
from .steps import read_ends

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
        self.first_tools: dict[int, list[Any]] = {}  # what `reset` has returned, by the id of a state that is opening

    async def prepare(self, call: Call) -> None:
        """Reads the usual tools, which only `reset` knows."""
        from aviary.core import TaskDataset

        if isinstance(self.make, type) and (missing := Signature.of(self.make).missing(self.options)):
            raise Unsupported(
                f"{self.make.__name__} needs {', '.join(missing)}. For one task, set them in env.args. "
                "For many tasks, name a TaskDataset whose get_new_env_by_idx makes the environment"
            )
        first = await call.run(self.make, **self.options)
        if isinstance(first, TaskDataset):
            self.dataset, self.either = first, False
            with suppress(TypeError):  # an endless data set has no length
                self.count, self.tasks = len(self.dataset), "own"
            first = await call.run(self.new_of_dataset, 0)
            await self.check_new(call, first)
        self.kind = type(first)
        # A `step` for ToolRequestMessage reads `tool_calls` of each reply. One for Message tells a text by its class.
        hints = options_of(hint_of(first.step, Signature.of(first.step).names[0]))
        self.takes_plain_messages = any(getattr(hint, "__name__", "") == "Message" for hint in hints)
        try:
            if missing := Signature.of(first.reset).missing({}):
                raise Unsupported(
                    f"focus reads the tools from {self.kind.__name__}.reset before it has a row: give {missing[0]} a default"
                )
            _, tools = await call.run(first.reset)
        finally:
            await call.run(first.close)
        self.relays = schemas_of(self.kind, tools)
        self.tools_vary = bool(tools)
        if not tools and not any(hints):
            self.guesses.add(
                f"{self.kind.__name__}.step gets a ToolRequestMessage of aviary. Give its parameter that type hint, or `str` for a text"
            )

    async def check_new(self, call: Call, first: object) -> None:
        """Refuses a data set that keeps its environments, because the rollouts of a group would play in one of them."""
        second = await call.run(self.new_of_dataset, 0)
        if second is first:
            raise Unsupported(
                f"{type(self.dataset).__name__} returns the same environment for each rollout of a task. "
                "Write a TaskDataset whose get_new_env_by_idx makes a new one in each call"
            )
        await call.run(second.close)

    def index_of(self, row: dict[str, Any]) -> int:
        """Returns the number of a row's task in the data set. An endless one has no numbers."""
        if self.count is None:
            self.warn_of(row)
            return 0
        index = row.get("index")
        if type(index) is not int or not 0 <= index < self.count:
            raise Unsupported(
                f"each row needs the column `index`, with the number of a task of {type(self.dataset).__name__} from 0 "
                f"to {self.count - 1}, and this one has {index!r:.80}. To play all tasks, remove tasks.path"
            )
        return index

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
                self.warn_of(row)
        else:
            state = call.made = await call.run(self.new_of_dataset, self.index_of(row))
            columns = {}
        observation, tools = await call.run(state.reset, **columns)
        self.first_tools[id(state)] = tools
        return state, [*prompt_of(frame), *listed(observation)]

    def warn_of(self, row: dict[str, Any]) -> None:
        if columns := row.keys() - {"prompt", "id", "seed"}:
            self.guesses.add(
                f"{self.kind.__name__} does not get the columns {', '.join(sorted(columns))}, so they do not choose "
                "its task. Name a TaskDataset with a length, whose get_new_env_by_idx makes each task"
            )

    async def offer_of(self, call: Call, state: object, last: Offer | None) -> Offer | None:
        tools = self.first_tools.pop(id(state), None)
        if tools is None:
            tools = getattr(state, "tools", None)
        return last if tools is None else Offer(schemas_of(self.kind, tools))

    async def step(self, call: Call, state: Any, text: str, tool: StepCall | None) -> StepAnswer:
        from aviary.core import Message as AviaryMessage
        from aviary.core import ToolRequestMessage

        reply: dict[str, Any] = tool["arguments"] if tool else {"content": text, "calls": []}
        calls: list[dict[str, Any]] = [{"id": f"call_{i}", "function": one} for i, one in enumerate(reply["calls"])]
        action = ToolRequestMessage(content=reply["content"] or None, tool_calls=calls)
        if not calls and self.takes_plain_messages:
            action = AviaryMessage(role="assistant", content=reply["content"])
        observations, reward, *flags = await call.run(state.step, action)
        done = read_ends(state.step, reward, flags)
        messages = step_for_wire(state.step, observations, done=done)
        check_roles(state.step, messages)
        messages = in_order_of([one["id"] for one in calls], messages)
        return {"messages": messages, "done": done, **as_score(state.step, "reward", reward)}


def schemas_of(kind: type, tools: list[Any]) -> list[ToolSchema]:
    """Returns the tools as aviary sends them to a model."""
    dumps = [tool.model_dump(exclude_none=True, by_alias=True) for tool in tools]
    return [checked_schema(dump, f"{kind.__name__}.reset") for dump in dumps]


def in_order_of(ids: list[str], messages: list[Message]) -> list[Any]:
    """Returns one result for each call, followed by the other messages."""
    results: dict[object, Message] = {}
    others = []
    for message in messages:
        answers = message.get("tool_call_id")
        if answers not in results and answers in ids:
            results[answers] = message
        else:
            others.append(message)
    return [*(results.get(one, {"role": "tool", "content": ""}) for one in ids), *others]
