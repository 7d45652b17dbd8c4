"""Asks the policy for a manager or a search, and runs the functions that a question has as its tools."""

from __future__ import annotations

import inspect
import json
from collections.abc import Callable, Coroutine, Sequence
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

from focus_rollouts.context import IncompleteCompactionError, Reply
from focus_rollouts.scoring import Call

from ..boundary.readable import error_text
from ..boundary.typed_tools import TypedTool
from ..boundary.values import native
from .dialogue import BadValue, Dialogue
from .forms import tool_text
from .sampled import unpacked
from .tools import is_mistake, tool_of, use_tool

if TYPE_CHECKING:
    from .messages import AskAnswer, AskRequest, ChatFunction, ChatMessage

    class QuestionRequest(AskRequest, total=False):
        op: str  # "ask", by which focus tells a question from a search's other requests


DEFAULT_STEPS = 100
MAX_STEPS = 1024
MAX_DEPTH = 8
# The numbers of the questions that wait for the running code, because it runs as one of their tools.
WITHIN: ContextVar[tuple[int, ...]] = ContextVar("within", default=())


class NoRoom(IncompleteCompactionError):
    """A limit has left no room for a reply."""


class Question:
    """One call of `c.ask` or `t.ask`. It checks its arguments at once, so that an error has the user's line."""

    def __init__(self, dialogue: Dialogue, name: str, line: str, request: QuestionRequest) -> None:
        self.dialogue = dialogue
        self.name = name
        self.line = line
        self.request = request
        self.tools: dict[str, TypedTool] = {}

    def require(self, condition: object, message: str) -> None:
        if not condition:
            raise BadValue(f"{self.name}: {message}", self.line)

    def set_reply(self, begin: str, stop: str | Sequence[str]) -> None:
        most = self.request["max_tokens"] = native(self.request["max_tokens"])
        self.require(
            most is None or type(most) is int and 0 < most < 2**31,
            f"max_tokens is {most!r}, and must be a whole number above 0",
        )
        self.require(isinstance(begin, str), f"begin is {begin!r:.80}, and must be a text")
        stops = [stop] if isinstance(stop, str) else stop
        self.require(
            isinstance(stops, Sequence) and all(isinstance(text, str) and text for text in stops),
            f"stop is {stop!r:.80}, and must be a text or a list of texts that are not empty",
        )
        if begin or stops:
            self.request.update({"begin": begin, "stop": list(stops)})

    def set_tools(self, tools: bool | Sequence[bool | str | Callable[..., object]], steps: int | None) -> None:
        if not tools:
            self.require(not steps, "a question without `tools` has one reply: remove `steps`")
            return
        steps = DEFAULT_STEPS if steps is None else native(steps)
        self.require(
            type(steps) is int and 0 <= steps <= MAX_STEPS,
            f"steps is {steps!r}, and must be a whole number from 0 to {MAX_STEPS}",
        )
        entries: Any = [True] if native(tools) is True else tools
        self.require(
            isinstance(entries, (list, tuple)) and all(map(is_tool, entries)),
            f"tools is {tools!r:.80}, and must be True for the tools of the task, "
            "or a list of their names, True, and functions with docstrings",
        )
        own = [tool_of(entry.__name__, entry) for entry in entries if callable(entry)]
        self.tools = {tool.schema["name"]: tool for tool in own}
        self.request.update(
            {
                "steps": steps,
                "all_tools": True in entries,
                "task_tools": [entry for entry in entries if isinstance(entry, str)],
                "own_tools": [tool.schema for tool in own],
            }
        )

    def start(self, argument: object) -> Coroutine[Any, Any, Reply]:
        """Returns the coroutine that the user awaits. A tool that has a parameter `c` gets `argument` for it."""
        self.require(
            not self.request.get("model") or self.request.keys().isdisjoint(("begin", "steps")),
            "only the policy takes `begin`, `stop` and `tools`: remove them, or `model`",
        )
        return self.dialogue.watched(lambda: self.play(argument), self.line)

    async def play(self, argument: object) -> Reply:
        within = WITHIN.get()
        if len(within) >= MAX_DEPTH:
            self.dialogue.too_deep += 1
            raise NoRoom(f"questions are {MAX_DEPTH} deep here, which is the limit")
        request: QuestionRequest = {**self.request, "within": within} if within else self.request
        while True:
            answer: AskAnswer = await self.dialogue.send(request, self.line)
            if "wait" in answer:
                continue
            if "paused" not in answer:
                return as_reply(answer)
            outer = WITHIN.set((*within, answer["paused"]))
            try:
                results = [await self.result_of(call["function"], argument) for call in answer.get("calls", ())]
            finally:
                WITHIN.reset(outer)
            request = {"op": "ask", "paused": answer["paused"], "results": results}

    async def result_of(self, call: ChatFunction, argument: object) -> str:
        try:
            returned = use_tool(self.tools[call["name"]], call["arguments"], argument)
            if inspect.isawaitable(returned):
                returned = await returned
        except Exception as error:
            if is_mistake(error):
                return error_text(error)
            raise
        return tool_text(self.tools[call["name"]].method, returned)


def is_tool(entry: bool | str | Callable[..., object]) -> bool:
    if entry is True or isinstance(entry, str):
        return True
    return (inspect.isfunction(entry) or inspect.ismethod(entry)) and bool(entry.__doc__)


def as_reply(answer: AskAnswer) -> Reply:
    if answer.get("no_room"):
        raise NoRoom(answer["no_room"])
    reply = Reply(answer["text"])
    reply.reasoning = answer["reasoning"]
    reply.truncated = answer["truncated"]
    reply.logprobs = unpacked(answer["logprobs"]) if "logprobs" in answer else None
    reply.stop_reason = answer["stop"]
    last: ChatMessage = {"role": "assistant", "content": "", "tool_calls": answer.get("calls", [])}
    reply.calls = calls_in([*answer.get("earlier", ()), last])
    return reply


def calls_in(messages: list[ChatMessage]) -> list[Call]:
    """Returns the tool calls in some messages, each with its result. The results follow the calls in the same order."""
    calls: list[Call] = []
    unanswered: list[Call] = []
    for message in messages:
        if message["role"] == "assistant":
            unanswered = [as_call(call["function"]) for call in message.get("tool_calls", ())]
            calls += unanswered
        elif message["role"] == "tool" and unanswered:
            content = message["content"]
            text = content if isinstance(content, str) else "".join(part.get("text", "") for part in content)
            unanswered.pop(0).result = text
    return calls


def as_call(function: ChatFunction) -> Call:
    try:
        arguments = json.loads(function["arguments"])
    except (ValueError, RecursionError):
        arguments = None
    return Call(function["name"], arguments if isinstance(arguments, dict) else {})
