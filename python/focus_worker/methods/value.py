"""Calls a value model."""

from __future__ import annotations

from collections.abc import Awaitable
from typing import TYPE_CHECKING, Any

from focus_rollouts.scoring import Node

from .dialogue import Dialogue
from .sampled import NO_NOTES, unpacked
from .scorers import Scorer
from .scores import Sampled

if TYPE_CHECKING:
    from .messages import MethodStep, ValueInput, ValueNode


def node_of(given: ValueNode) -> Node:
    notes = given.get("notes", NO_NOTES)
    logprobs = None if notes["logprobs"] is None else unpacked(notes["logprobs"])
    fields: dict[str, Any] = {**given, "notes": notes["text"], "notes_logprobs": logprobs}
    return Node(**fields)


class Adapter(Scorer):
    usual_name = "value"

    def sampled_in(self, argument: list[Node]) -> dict[int, Sampled]:
        return {id(node): Sampled([i], len(node.text.split())) for i, node in enumerate(argument)}

    def run(self, dialogue: Dialogue, given: ValueInput) -> MethodStep | Awaitable[MethodStep]:
        def read(returned: object) -> list[float | None]:
            values = self.one_for_each(returned, len(given["nodes"]), "nodes")
            # The logits of a model with one label have the shape (nodes, 1).
            return [
                self.number(value[0] if isinstance(value, list) and len(value) == 1 else value, "a node")
                for value in values
            ]

        return self.call(dialogue, given, [[node_of(node) for node in given["nodes"]]], read)
