"""Calls an estimator of advantages."""

from __future__ import annotations

import json
from collections.abc import Awaitable, Mapping
from itertools import accumulate
from typing import TYPE_CHECKING, Any

from focus_rollouts._episodes import floats, from_outline, messages_in
from focus_rollouts.scoring import Rollout, TreeNode

from .conversations import Respelled
from .dialogue import Dialogue
from .scorers import BadData, Scorer
from .scores import Sampled

if TYPE_CHECKING:
    from .messages import CreditEpisode, CreditInput, MethodStep, RolloutCredit


class Adapter(Scorer):
    usual_name = "advantages"
    offered = "state"
    advice = "Keep the data of a task in a second parameter `state`, other data in local variables"

    def sampled_in(self, argument: list[Rollout]) -> dict[int, Sampled]:
        found = {}
        for i, rollout in enumerate(argument):
            at = 0
            for turn in rollout.turns:
                found[id(turn)] = Sampled([i, at, at + len(turn.segments)], turn.tokens)
                for segment in turn.segments:
                    found[id(segment)] = Sampled([i, at, at + 1], segment.tokens)
                    at += 1
        return found

    def run(self, dialogue: Dialogue, given: CreditInput) -> MethodStep | Awaitable[MethodStep]:
        rollouts = Group(given).rollouts()
        shapes = [[[s.tokens for s in turn.segments] for turn in r.turns] for r in rollouts]

        def read(returned: object) -> list[RolloutCredit]:
            entries = self.one_for_each(returned, len(shapes), "rollouts")
            return [self.of_rollout(entry, shapes[i], f"rollouts[{i}]") for i, entry in enumerate(entries)]

        return self.call(
            dialogue,
            given,
            [rollouts, *(r.turns for r in rollouts), *(turn.segments for r in rollouts for turn in r.turns)],
            read,
        )

    def of_rollout(self, entry: object, shape: list[list[int]], name: str) -> RolloutCredit:
        """Converts the user's advantages of one rollout. `shape` has the number of tokens of each segment, by turn."""
        if not isinstance(entry, list):
            return {"all": self.number(entry, name)}
        each: list[float | None] = []
        tokens = {}
        for i, own in enumerate(self.one_for_each(entry, len(shape), f"turns of {name}", BadData)):
            turn = f"{name}.turns[{i}]"
            for part, size in zip(self.by_segment(own, shape[i], turn), shape[i]):
                if isinstance(part, list):
                    tokens[str(len(each))] = self.of_tokens(part, size, turn)
                each.append(0.0 if isinstance(part, list) else self.number(part, turn))
        return {"each": each, "tokens": tokens} if tokens else {"each": each}

    def by_segment(self, entry: object, sizes: list[int], turn: str) -> list[Any]:
        if not isinstance(entry, list):
            return [entry] * len(sizes)
        if len(entry) == sum(sizes) != len(sizes):
            return [entry[end - size : end] for size, end in zip(sizes, accumulate(sizes))]
        return self.one_for_each(entry, len(sizes), f"segments of {turn}, which has {sum(sizes)} tokens", BadData)

    def of_tokens(self, entry: list[object], size: int, turn: str) -> list[float]:
        entries = self.one_for_each(entry, size, f"tokens of a segment of {turn}", BadData)
        numbers = [self.number(number, f"a token of {turn}") for number in entries]
        if None in numbers:
            raise BadData(f"it has returned None for a token of {turn}: return 0, or None for the turn", self.line)
        return [number for number in numbers if number is not None]


class Group:
    """Builds the rollouts that an estimator gets from the group that focus has sent."""

    def __init__(self, given: CreditInput) -> None:
        self.given = given
        self.messages = [json.loads(text) for text in given["messages"]["texts"] or ()]
        self.segments = given["segments"] or []
        self.nodes: list[TreeNode] = []
        for number, node in enumerate(given["nodes"]):
            parent = self.nodes[node["parent"]] if number else None
            begin = node.get("begin", "")
            say = [dict(message) for message in node.get("say", ())]
            hinted = bool(begin or say or parent and parent.hinted)
            self.nodes.append(TreeNode(number, parent, as_float(node["value"]), begin, say, hinted))

    def rollouts(self) -> list[Rollout]:
        return [self.rollout(r) for r in self.given["rollouts"]]

    def rollout(self, r: CreditEpisode) -> Rollout:
        messages = messages_in(r["outline"], lambda _: self.messages)
        rollout = from_outline(
            Rollout,
            r["outline"],
            messages,
            self.sampled,
            reward=float(r["reward"]),
            rewards={name: as_float(value) for name, value in r["rewards"].items()},
            row=self.given["row"],
            truth=self.given["truth"],
            truncated=r["truncated"],
            probe=r["probe"],
            stop_reason=r["stop"],
            output=r.get("output", ""),
        )
        rollout.hinted = any(turn.node.hinted for turn in rollout.turns)
        for shown, written in zip(rollout.messages, messages):
            for call, own in zip(shown.get("tool_calls", ()), written.get("tool_calls", ())):
                call["function"]["arguments"] = Respelled.of(call["function"]["arguments"], own["arguments"])
        return rollout

    def sampled(self, reference: Mapping[str, int]) -> tuple[int, list[float], TreeNode]:
        segment = self.segments[reference.get("turn", 0)]
        return segment.get("tokens", 0), floats(segment.get("logprobs", "")), self.nodes[segment["node"]]


def as_float(number: float | None) -> float | None:
    """Makes a number a float. Go writes 1.0 as 1, and torch cannot take the mean of a tensor of integers."""
    return None if number is None else float(number)
