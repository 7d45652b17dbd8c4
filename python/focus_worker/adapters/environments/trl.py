"""Plays a class whose public methods are tools, as TRL's environment_factory does."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from ...boundary.messages import add_observation, prompt_of
from ...boundary.tools import is_method
from ...runtime.calls import Call, Unsupported
from .base import Options, as_written, needs_arguments, sample
from .games import misnamed_reward
from .resets import columns_for
from .tools import WithTools

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ...runtime.messages import StepAnswer, StepCall


class Trl(WithTools):
    """A class for TRL's environment_factory: its public methods are the tools."""

    convention = "trl"
    replies = "tools"

    def __init__(self, make: Callable[..., object], options: Options) -> None:
        super().__init__(make, options)
        self.kind = make if isinstance(make, type) else type(sample(make, options))
        if not callable(getattr(self.kind, "reset", None)):
            raise Unsupported(f"{self.kind.__name__} has no method `reset`")
        methods = {
            name: method
            for name, method in inspect.getmembers(self.kind, is_method)
            if name[0] != "_" and name not in ("reset", "get_reward")
        }
        if "close" in methods and not as_written() and not needs_arguments(self.kind, "close"):
            del methods["close"]
        self.offer(list(methods), None)
        self.scored = callable(getattr(self.kind, "get_reward", None))
        self.guesses.add(misnamed_reward(self.kind))

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        state = await self.new(call, **self.options)
        columns = columns_for(state, frame, frame.get("row") or {})
        return state, add_observation(state.reset, prompt_of(frame), await call.run(state.reset, **columns))

    async def step(self, call: Call, state: object, text: str, tool: StepCall | None) -> StepAnswer:
        if tool is None:
            return {"messages": [], "done": True, **await self.outcome(call, state)}
        return await self.use(call, state, tool)
