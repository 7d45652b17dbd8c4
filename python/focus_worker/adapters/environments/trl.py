"""Plays a class whose public methods are tools, as TRL's environment_factory does."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from ...boundary.members import Form, is_documented, listed_tools
from ...boundary.messages import add_observation, prompt_of
from ...runtime.blame import JobError
from ...runtime.calls import Call, Unsupported
from .base import Options, as_written, needs_arguments, sample
from .chosen_tools import WithChosenTools
from .games import misnamed_reward, role_of_step
from .offered import names_now
from .resets import columns_for

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ...runtime.messages import StepAnswer, StepCall


class Trl(WithChosenTools):
    """A class for TRL's environment_factory: its public methods are the tools, unless it lists them."""

    convention = "trl"
    replies = "tools"

    def __init__(self, make: Callable[..., object], options: Options) -> None:
        super().__init__(make, options)
        self.kind = make if isinstance(make, type) else type(sample(make, options))
        if not callable(getattr(self.kind, "reset", None)):
            raise Unsupported(f"{self.kind.__name__} has no method `reset`")
        listed = listed_tools(self.kind, self.members, may_be_data=False)
        self.undocumented: list[str] = []
        self.offer(sorted(self.public_tools() if listed is None else listed), None)
        if listed is None:
            self.set_undocumented_aside()
        self.scored = callable(getattr(self.kind, "get_reward", None))
        self.guesses.add(misnamed_reward(self.kind))

    def public_tools(self) -> list[str]:
        """Returns the names of the public methods, without those that focus calls and the helpers of the class itself."""
        hooks = ["reset", "get_reward"]
        if "close" in self.members and not as_written() and not needs_arguments(self.kind, "close"):
            hooks.append("close")
        public = [one for name, one in self.members.items() if name[0] != "_" and name not in hooks]
        self.unused = [one.name for one in public if one.form is Form.CLASS and not one.looks_like_tool]
        return [one.name for one in public if one.name not in self.unused]

    def set_undocumented_aside(self) -> None:
        """Finds the tools without a docstring. Each may be a helper that would tell the model the answer."""
        self.undocumented = [name for name in self.methods if not is_documented(self.kind, self.members[name])]
        self.tools = [schema for schema in self.tools if schema["name"] not in self.undocumented]

    def check_tools(self, own: list[str] | None) -> None:
        """Refuses the methods without a docstring, unless the object has its own list of tools after `reset`."""
        if own is not None and (not own or any(name in self.members for name in own)):
            return
        names = ", ".join(f"{self.kind.__name__}.{name}" for name in self.undocumented)
        others = [name for name in self.methods if name not in self.undocumented]
        refusal = (
            f"focus cannot tell whether the model may call {names}, for lack of a docstring. Add a docstring to a "
            "tool, begin the name of a helper with an underscore, or list the tools in the class, as in "
            f"tools = {json.dumps(others or self.undocumented)}"
        )
        step = role_of_step(self.kind)[1] if "step" in self.undocumented and self.guessed_step else ""
        raise JobError(". ".join(filter(None, [refusal, misnamed_reward(self.kind), step])))

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        state = await self.new(call, **self.options)
        columns = columns_for(state, frame, frame.get("row") or {})
        observation = await call.run(state.reset, **columns)
        if self.undocumented:
            self.check_tools(await names_now(call, state))
        return state, add_observation(state.reset, prompt_of(frame), observation)

    async def step(self, call: Call, state: object, text: str, tool: StepCall | None) -> StepAnswer:
        if tool is None:
            return {"messages": [], "done": True, **await self.outcome(call, state)}
        return await self.use(call, state, tool)
