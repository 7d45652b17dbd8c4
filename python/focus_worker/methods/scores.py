"""Turns a call of focus_rollouts.scoring.score into a need."""

from __future__ import annotations

import array
import numbers
from collections.abc import Callable, Coroutine
from dataclasses import dataclass
from typing import Any, NamedTuple, NoReturn

from focus_rollouts.scoring import _SCORER, Score, TooLongError

from ..boundary.values import native
from .conversations import BadMessage, checked
from .dialogue import BadValue, Dialogue, Frame, line_of, user_frame

MOST_TOP = 1000  # as for a teacher


class Sampled(NamedTuple):
    """Where focus finds the ids of a turn, a segment or a node."""

    place: list[int]
    tokens: int  # for a rehearsal, which has no ids


def refuse(message: str) -> NoReturn:
    raise BadValue(f"score: {message}", line_of(user_frame()))


def allow_scores(dialogue: Dialogue, find: Callable[[Any], Sampled | None]) -> None:
    """Makes `score` work in the running task, and in those that it starts."""
    _SCORER.set(Scores(dialogue, find, new_messages))


@dataclass
class Scores:
    """The function `score` in one call of a method."""

    dialogue: Dialogue
    find: Callable[[Any], Sampled | None]
    describe: Callable[[Any], list[Frame]]  # the messages, for the wire
    sampled_kinds: str = "a turn or node that this call was given"

    def __call__(self, messages: Any, reply: Any, top: Any, begin: Any, tools: Any) -> Coroutine[Any, Any, Score]:
        top, tools = native(top), native(tools)
        if isinstance(top, bool) or not isinstance(top, numbers.Integral) or not 0 <= int(top) <= MOST_TOP:
            refuse(f"top is {top!r:.80}, and must be a whole number from 0 to {MOST_TOP}")
        if not isinstance(tools, bool):
            refuse(f"tools is {tools!r:.80}, and must be True or False")
        if not isinstance(begin, str) or begin and not isinstance(reply, str):
            refuse("`begin` must be a text, before a reply that is a text. A sampled reply has its own beginning")
        if messages is None and (isinstance(reply, str) or not tools):
            refuse("None stands for the prompt of a sampled reply. For a text, or with tools=False, pass messages")
        # Some servers list only the id that they were sent, which would pass for the one best id.
        asked = 2 if top == 1 else int(top)
        call: Frame = {"op": "score", "top": asked, "tools": tools}
        if messages is not None:
            call["messages"] = self.describe(messages)
        if isinstance(reply, str):
            call.update(begin=begin, text=reply)
        elif sampled := self.find(reply):
            call.update(sampled=sampled.place, made_up=sampled.tokens)
        else:
            refuse(f"the reply is {reply!r:.80}, and must be a text, or {self.sampled_kinds}")
        return self.dialogue.need(call, lambda answer: score_of(answer, asked, int(top)))


def new_messages(messages: Any) -> list[Frame]:
    if not isinstance(messages, (list, tuple)):
        refuse(f"{messages!r:.80} is no list of messages")
    if not messages:  # the made-up input of a rehearsal can be the cause
        raise ValueError("score: the list of messages is empty")
    items = []
    for i, message in enumerate(messages):
        try:
            items.append(checked(message))
        except BadMessage as error:
            refuse(f"message {i} {error}")
        if "ids" in message:
            refuse(f"message {i} has `ids`: pass the sampled turn or node as the reply")
    return items


def score_of(answer: Frame, asked: int, top: int) -> Score:
    if "too_long" in answer:
        raise TooLongError(f"score: {answer['too_long']}")
    # JSON has the shortest digits of each float32, and turn.logprobs has its exact value.
    logprobs, of_top = (array.array("f", answer.get(key, ())).tolist() for key in ("logprobs", "top_logprobs"))
    pairs = list(zip(answer.get("top_ids", ()), of_top))
    best = [dict(pairs[i * asked : i * asked + top]) for i in range(len(logprobs))]
    return Score(logprobs, answer.get("ids", []), best, answer["version"])
