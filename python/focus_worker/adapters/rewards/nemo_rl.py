"""Calls a function such as `verify(ground_truth, response)` as NeMo RL does."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from ...boundary.reward_texts import Named
from .base import ByPosition

if TYPE_CHECKING:
    from ...runtime.messages import Sample


class NemoRL(ByPosition):
    """NeMo RL's convention: the function gets the ground truth, and then all text after the prompt."""

    def arguments(
        self, samples: list[Sample], asked: Named, of_program: Callable[[Sample], Named]
    ) -> tuple[tuple[object, ...], Named]:
        sample = samples[0]
        return (sample["truth"], sample["text"]), self.with_later_parameters(of_program(sample), asked)
