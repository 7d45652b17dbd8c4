"""Has what all kinds of environment share, and plays a class whose methods are tools."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from ...boundary.columns import task_pictures, with_images
from ...boundary.declarations import Guesses, bound_keywords
from ...boundary.messages import add_observation, content_text, for_wire, prompt_of
from ...boundary.pictures import has_picture
from ...boundary.pydantic_types import BadArgument
from ...boundary.results import as_score, describe, mistake_of, split_mistake
from ...boundary.signatures import Signature, is_async
from ...boundary.tools import is_method, self_names
from ...boundary.typed_tools import TypedTool
from ...boundary.values import native
from ...runtime.behaviors import Legacy
from ...runtime.calls import FRAME, Call, Limit, Unsupported

Frame = dict[str, Any]


class OpenAgain(Exception):
    """Says that `open` has learnt how to call `reset`, and needs a new state for that."""


class Environment:
    """One kind of environment. A state belongs to one session, and is all that a copy of the session copies."""

    convention = ""
    replies = "text"  # or "tools": the model calls them
    text = "answer"  # what `step` gets of a reply, as the key env.text names it
    tasks = "rows"  # or "own", or "seeds"; see wire.md
    either = False  # both rows and seeds are tasks
    observes = False  # it can give a first observation, so a task needs no prompt
    tools: Sequence[Frame] = ()
    count: int | None = None  # of own tasks
    scored = True  # it gives rewards
    waits = False  # some of its code is async, so that many sessions can be played at once
    kind: type = object  # the class of its states, if it is known
    methods: Sequence[str] = ()  # the names of those that are tools
    ignores_reward = ""  # why nothing calls its get_reward
    adds_reward = False  # it has `step`, and its get_reward is called too, although it does not declare that
    unused: Sequence[str] = ()  # the names of public methods that nothing calls
    watch = None  # sees whether its states can be copied; None if nobody asks

    def __init__(self, make: Any, options: Frame) -> None:
        """make returns the environment as its author wrote it; options are its `args` in the job."""
        self.make, self.options = make, options
        self.guesses = Guesses()

    async def new(self, call: Call, *args: Any, **kwargs: Any) -> Any:
        """Returns a new state. The call remembers it, so that it is released if the session cannot be opened."""
        call.made = await call.run(self.make, *args, **kwargs)
        return call.made

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        """Returns the state of a new session and the first conversation."""
        raise NotImplementedError

    async def step(self, call: Call, state: Any, text: str, tool: Any) -> Frame:
        """Returns what the environment answers to a text, or to a call of a tool."""
        raise NotImplementedError

    async def outcome(self, call: Call, state: Any) -> Frame:
        """Returns the `outcome` of an episode that ended early: nothing was won. None means that nobody gives a score."""
        return {"outcome": 0.0}

    async def release(self, call: Call, state: Any) -> None:
        """Calls the method with which a state releases what its rollout holds."""
        call.releases = True
        if "close" not in self.methods and callable(getattr(state, "close", None)):
            await call.run(state.close)
        elif hasattr(state, "__exit__"):
            await call.run(state.__exit__, None, None, None)
        elif "aclose" not in self.methods and has_aclose(type(state)):
            await call.run(state.aclose)
        elif hasattr(state, "__aexit__") and not Legacy.no_async_close:
            await call.run(state.__aexit__, None, None, None)


def has_aclose(kind: type) -> bool:
    """Says whether a class has a method `aclose` that releases what it holds."""
    exists = callable(getattr(kind, "aclose", None))
    return exists and not Legacy.no_async_close and not needs_arguments(kind, "aclose")


def needs_arguments(kind: type, name: str) -> bool:
    return bool(Signature.of(getattr(kind, name)).missing(self_names(kind, name)))


class WithTools(Environment):
    """An environment whose states can have methods that the model calls."""

    observes = True

    def offer(self, names: list[str]) -> None:
        if has_aclose(self.kind) and not as_written():
            names = [name for name in names if name != "aclose"]
            self.unused = [name for name in self.unused if name != "aclose"]
        self.methods = names
        self.functions: dict[str, Any] = {}  # more tools by their names, which all states share
        self.typed = {
            name: TypedTool(name, getattr(self.kind, name), self.kind, self_names(self.kind, name)) for name in names
        }
        self.tools = [tool.schema for tool in self.typed.values()]
        self.waits = any(is_async(method) for _, method in inspect.getmembers(self.kind, inspect.isfunction))

    async def use(self, call: Call, state: Any, tool: Any) -> Frame:
        name, arguments = tool["name"], tool["arguments"]
        method = getattr(state, name) if name in self.methods else self.functions.get(name)
        try:
            if method is None:
                raise BadArgument(f"Tool {name} not found.")
            run = functools.partial(run_as_before, call) if Legacy.tool_arguments_clash else call.run
            result, named = split_mistake(await self.typed[name].call(run, method, arguments))
            answer = {**tool_result(name, result), **named}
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
        # This is our addition: TRL has no way to end an episode from a tool. Only a boolean counts, because a class
        # can also have a tool, a list or a counter of this name.
        done = getattr(state, "done", None)
        if (done if Legacy.done_is_plain_bool else native(done)) is True:
            try:
                return {**answer, "done": True, **await self.outcome(call, state), **named}
            except Limit:  # as an error of the frame, the model would read that its tool was late
                return {**answer, "done": True, "late_score": True}
        return answer

    async def outcome(self, call: Call, state: Any) -> Frame:
        if not hasattr(state, "get_reward"):
            return {"outcome": None}
        return as_score(state.get_reward, "outcome", await call.run(state.get_reward))


def run_as_before(call: Call, method: Callable[..., object], /, *args: object, **named: object) -> Awaitable[object]:
    """Runs a tool as release 0.6.0 did, in which the model read this error for a parameter `function`."""
    if "function" in named:
        raise TypeError("Call.run() got multiple values for argument 'function'")
    return call.run(method, *args, **named)


class Trl(WithTools):
    """A class for TRL's environment_factory: its public methods are the tools."""

    convention, replies = "trl", "tools"

    def __init__(self, make: Any, options: Frame) -> None:
        super().__init__(make, options)
        self.kind = make if isinstance(make, type) else type(sample(make, options))
        if not callable(getattr(self.kind, "reset", None)):
            raise Unsupported(f"{self.kind.__name__} has no method `reset`")
        methods = {
            n: f
            for n, f in inspect.getmembers(self.kind, is_method)
            if n[0] != "_" and n not in ("reset", "get_reward")
        }
        if "close" in methods and not as_written() and not needs_arguments(self.kind, "close"):
            del methods["close"]
        self.offer(list(methods))
        self.scored = callable(getattr(self.kind, "get_reward", None))

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        state = await self.new(call, **self.options)
        columns = columns_for(state, frame, frame.get("row") or {})
        return state, add_observation(prompt_of(frame), await call.run(state.reset, **columns))

    async def step(self, call: Call, state: Any, text: str, tool: Any) -> Frame:
        if tool is None:
            return {"messages": [], "done": True, **await self.outcome(call, state)}
        return await self.use(call, state, tool)


def as_written() -> bool:
    """Says whether the class that is being loaded is played by the letter of its convention."""
    return bool(FRAME.get().get("convention") or FRAME.get().get("earlier"))


def sample(make: Any, options: Frame) -> Any:
    """Returns an object that is only looked at. It is released when the environment is loaded."""
    made = make(**options)
    FRAME.get().setdefault("samples", []).append(made)
    return made


def columns_for(state: Any, frame: Frame, row: Frame, **more: Any) -> Frame:
    """Returns what the method `reset` of an environment accepts of the columns of a row, and of more."""
    signature, offered = Signature.of(state.reset), {**more, **row}
    if (
        "pictures" in signature.names
        and "pictures" not in row
        and (frame.get("parts") or "pictures" not in signature.optional)
    ):
        offered["pictures"] = task_pictures(frame)
    for name in () if Legacy.columns_replace_bound else bound_keywords(state.reset):
        offered.pop(name, None)
    missing = signature.missing(offered)
    if missing and frame["op"] == "probe":  # with the first row of the job
        raise Unsupported(
            f"{type(state).__name__}.reset asks for {' and '.join(missing)}, but the row has only {', '.join(row) or 'no columns'}. "
            f"Rename the parameter. If only some rows have the column, give it a default value, such as {missing[0]}=None"
        )
    return {
        name: with_images(name, value, texts="parts" in frame) for name, value in signature.accepted(offered).items()
    }


def tool_result(name: str, result: Any) -> Frame:
    content = result if has_picture(result) else content_text(result)
    return {"messages": for_wire([{"role": "tool", "name": name, "content": content}]), "done": False}


def packages_of(made: Any) -> set[str]:
    """Returns the packages of the base classes of a class."""
    return {base.__module__.split(".")[0] for base in made.__mro__[1:]}
