"""Calls a function such as `verify(ground_truth, response)` as NeMo RL does."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from ...boundary.cells import typed_cell
from ...boundary.forms import name_of
from ...boundary.hints import hints_of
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
        truth: object = sample["truth"]
        if sample.get("cells") and self.names:
            function, name = self.code.function, self.names[0]
            truth = typed_cell(name_of(function), name, truth, hints_of(function).get(name))
        return (truth, sample["text"]), self.with_later_parameters(of_program(sample), asked)
