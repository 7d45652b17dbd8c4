"""Calls an estimator of advantages."""

from __future__ import annotations

import json
from collections.abc import Awaitable
from itertools import accumulate
from typing import Any

from focus_rollouts._episodes import floats, from_outline, messages_in
from focus_rollouts.scoring import Rollout, TreeNode

from .conversations import Respelled
from .dialogue import Dialogue, Frame
from .scorers import BadData, Scorer
from .scores import Sampled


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

    def run(self, dialogue: Dialogue, given: Frame) -> Frame | Awaitable[Frame]:
        rollouts = Group(given).rollouts()
        shapes = [[[s.tokens for s in turn.segments] for turn in r.turns] for r in rollouts]

        def read(returned: Any) -> list[Frame]:
            entries = self.one_for_each(returned, len(shapes), "rollouts")
            return [self.of_rollout(entry, shapes[i], f"rollouts[{i}]") for i, entry in enumerate(entries)]

        return self.call(
            dialogue,
            given,
            [rollouts, *(r.turns for r in rollouts), *(turn.segments for r in rollouts for turn in r.turns)],
            read,
        )

    def of_rollout(self, entry: Any, shape: list[list[int]], name: str) -> Frame:
        """Returns one number for all turns, or an entry for each segment. shape has their tokens, by turn."""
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

    def by_segment(self, entry: Any, sizes: list[int], turn: str) -> list[Any]:
        if not isinstance(entry, list):
            return [entry] * len(sizes)
        if len(entry) == sum(sizes) != len(sizes):
            return [entry[end - size : end] for size, end in zip(sizes, accumulate(sizes))]
        return self.one_for_each(entry, len(sizes), f"segments of {turn}, which has {sum(sizes)} tokens", BadData)

    def of_tokens(self, entry: list[Any], size: int, turn: str) -> list[float | None]:
        entries = self.one_for_each(entry, size, f"tokens of a segment of {turn}", BadData)
        numbers = [self.number(number, f"a token of {turn}") for number in entries]
        if None in numbers:
            raise BadData(f"it has returned None for a token of {turn}: return 0, or None for the turn", self.line)
        return numbers


class Group:
    """Makes the argument from what the wire has."""

    def __init__(self, given: Frame) -> None:
        self.given = given
        self.messages = [json.loads(text) for text in given["messages"]["texts"] or ()]
        self.nodes: list[TreeNode] = []
        for number, node in enumerate(given["nodes"]):
            parent = self.nodes[node["parent"]] if number else None
            begin, say = node.get("begin", ""), node.get("say", [])
            hinted = bool(begin or say or parent and parent.hinted)
            self.nodes.append(TreeNode(number, parent, as_float(node["value"]), begin, say, hinted))

    def rollouts(self) -> list[Rollout]:
        rollouts = [self.rollout(r) for r in self.given["rollouts"]]
        if earlier := self.given.get("earlier"):
            for rollout, r in zip(rollouts, earlier["rollouts"]):
                rollout.messages = [json.loads(earlier["texts"][at]) for at in r["messages"] or ()]
                rollout.prompt = rollout.messages[: r["prompt"]]
        return rollouts

    def rollout(self, r: Frame) -> Rollout:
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

    def sampled(self, reference: Frame) -> tuple[int, list[float], TreeNode]:
        segment = self.given["segments"][reference.get("turn", 0)]
        return segment.get("tokens", 0), floats(segment.get("logprobs", "")), self.nodes[segment["node"]]


def as_float(number: float | None) -> float | None:
    """JSON has 1 for 1.0, and torch takes no mean of whole numbers."""
    return None if number is None else float(number)
