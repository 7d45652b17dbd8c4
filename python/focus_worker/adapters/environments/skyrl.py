"""Plays the environments of SkyRL-Gym."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...boundary.defaults import lacks
from ...boundary.flags import as_flag
from ...boundary.messages import prompt_of, step_for_wire
from ...boundary.results import as_score
from ...runtime.calls import Call, Unsupported
from .base import Environment

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ...runtime.messages import StepAnswer, StepCall


class SkyRL(Environment):
    """A BaseTextEnv of skyrl-gym."""

    convention = "skyrl-gym"
    observes = True  # `init` can write the prompt

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        from omegaconf import DictConfig

        row = frame.get("row") or {}
        kind = [] if isinstance(self.make, type) else [self.options.get("env_class") or row["env_class"]]
        turns = self.options.get("max_turns") or (row.get("extra_info") or {}).get("max_turns", 10)
        extras = {"max_turns": turns, **row}
        if lacks(frame, "max_turns"):
            extras["max_turns"] = turns
        extras = {key: value for key, value in extras.items() if key not in ("prompt", "env_class")}
        state = await self.new(call, *kind, env_config=DictConfig(self.options), extras=extras)
        messages, _ = await call.run(state.init, prompt_of(frame))
        return state, messages

    async def step(self, call: Call, state: Any, text: str, tool: StepCall | None) -> StepAnswer:
        answer = await call.run(state.step, text)
        if answer.get("postprocessed_action") not in (None, text):
            raise Unsupported(
                "the environment changes the reply of the model; focus trains on exactly what was sampled"
            )
        done = as_flag(state.step, "`done`", answer["done"])
        messages = step_for_wire(state.step, answer["observations"], done=done)
        metrics = {**(answer.get("metadata") or {}), **(await call.run(state.get_metrics) if done else {})}
        reward = as_score(state.step, "reward", answer["reward"], metrics)
        return {"messages": messages, "done": done, **reward}
