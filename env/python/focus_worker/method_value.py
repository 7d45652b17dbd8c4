"""Calls a value model."""

from __future__ import annotations

from collections.abc import Awaitable
from typing import Any

from focus_rollouts.scoring import Node

from .dialogue import Dialogue, Frame
from .scorers import Scorer


class Adapter(Scorer):
    usual_name = "value"

    def run(self, dialogue: Dialogue, given: Frame) -> Frame | Awaitable[Frame]:
        def read(returned: Any) -> list[float | None]:
            values = self.one_for_each(returned, len(given["nodes"]), "nodes")
            # The logits of a model with one label have the shape (nodes, 1).
            return [
                self.number(value[0] if isinstance(value, list) and len(value) == 1 else value, "a node")
                for value in values
            ]

        return self.call(dialogue, given, [[Node(**node) for node in given["nodes"]]], read)
