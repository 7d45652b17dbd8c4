"""Calls a function such as `reward_fn(task_info, action)` as rLLM does."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from ...boundary.reward_texts import Named
from .base import ByPosition

if TYPE_CHECKING:
    from ...runtime.messages import Sample


class RLLM(ByPosition):
    """rLLM's convention: the function gets the row, and then all text after the prompt."""

    passes_row = True

    def arguments(
        self, samples: list[Sample], asked: Named, of_program: Callable[[Sample], Named]
    ) -> tuple[tuple[object, ...], Named]:
        sample = samples[0]
        return (sample["row"], sample["text"]), self.with_later_parameters(of_program(sample), asked)
