"""Plays the data sets of reasoning-gym."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from ...boundary.results import as_number
from ...runtime.calls import Call
from .base import Environment, Options, tasks_wanted

if TYPE_CHECKING:
    from ...runtime.frames import Frame
    from ...runtime.messages import AnswerMessage, OwnTask, StepAnswer, StepCall


class ReasoningGym(Environment):
    """A data set of reasoning-gym. Its entries stay here: as JSON some lose their types, and then score wrong."""

    convention, tasks = "reasoning-gym", "own"

    def __init__(self, make: Callable[..., Any], options: Options) -> None:
        super().__init__(make, options)
        self.dataset = make(**options)
        # Some data sets have other entries at another size, so the default size stays if it is enough.
        if len(self.dataset) < tasks_wanted() and "size" not in options:
            self.dataset = make(**options, size=tasks_wanted())
        self.count = len(self.dataset)

    def task(self, index: int) -> OwnTask:
        from reasoning_gym.utils import SYSTEM_PROMPTS

        system, question = SYSTEM_PROMPTS["default"], self.dataset[index]["question"]
        messages: list[AnswerMessage] = [{"role": "system", "content": system}, {"role": "user", "content": question}]
        return {"id": str(index), "messages": messages, "row": {"index": index}}

    async def open(self, call: Call, frame: Frame) -> tuple[Any, Any]:
        return frame["row"]["index"], frame["messages"]

    async def step(self, call: Call, state: Any, text: str, tool: StepCall | None) -> StepAnswer:
        """Scores what is between <answer> and </answer>. Without these tags, the package's loops score None."""
        from reasoning_gym.utils import extract_answer

        answer = extract_answer(text)
        score = await call.run(lambda: self.dataset.score_answer(answer, self.dataset[state]))
        outcome = as_number(self.dataset.score_answer, score)
        return {"messages": [], "done": True, "outcome": outcome}
