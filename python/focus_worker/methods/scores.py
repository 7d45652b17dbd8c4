"""Turns a call of focus_rollouts.scoring.score into a request to focus."""

from __future__ import annotations

import array
import numbers
from collections.abc import Callable, Coroutine
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn

from focus_rollouts.scoring import _SCORER, Score, TooLongError

from ..boundary.forms import listed_flag
from ..boundary.values import native
from .conversations import BadMessage, checked
from .dialogue import BadValue, Dialogue, line_of, user_frame
from .forms import listed_messages

if TYPE_CHECKING:
    from .messages import MessageItem, ScoreRequest, ScoreResult

    class ScoreCall(ScoreRequest, total=False):
        op: str  # "score", by which focus tells this request from the others


MAX_TOP = 1000  # the most alternatives for each token, which is also the limit for a teacher


class Sampled(NamedTuple):
    """A reference to a sampled turn, segment or node, by which focus finds its token ids."""

    place: list[int]
    tokens: int  # the number of its tokens, for which a rehearsal makes up logprobs


def refuse(message: str) -> NoReturn:
    raise BadValue(f"score: {message}", line_of(user_frame()))


def allow_scores(dialogue: Dialogue, find: Callable[[object], Sampled | None]) -> None:
    """Makes `score` work in the running task, and in the tasks that it starts."""
    _SCORER.set(Scores(dialogue, find, new_messages))


@dataclass
class Scores:
    """The function `score` in one call of a method."""

    dialogue: Dialogue
    find: Callable[[object], Sampled | None]
    describe: Callable[[object], list[MessageItem]]  # converts the user's messages for the wire
    sampled_kinds: str = "a turn or node that this call was given"

    def __call__(
        self, messages: object, reply: object, top: object, begin: object, tools: object
    ) -> Coroutine[Any, Any, Score]:
        top, given_tools, tools = native(top), tools, listed_flag(tools)
        if isinstance(top, bool) or not isinstance(top, numbers.Integral) or not 0 <= int(top) <= MAX_TOP:
            refuse(f"top is {top!r:.80}, and must be a whole number from 0 to {MAX_TOP}")
        if tools is None:
            refuse(f"tools is {given_tools!r:.80}, and must be True or False")
        if not isinstance(begin, str) or begin and not isinstance(reply, str):
            refuse("`begin` must be a text, before a reply that is a text. A sampled reply has its own beginning")
        if messages is None and (isinstance(reply, str) or not tools):
            refuse("None stands for the prompt of a sampled reply. For a text, or with tools=False, pass messages")
        # For top=1, some servers list the scored token and not the most likely one. So focus asks for two.
        asked = 2 if top == 1 else int(top)
        call: ScoreCall = {"op": "score", "top": asked, "tools": tools}
        if messages is not None:
            call["messages"] = self.describe(messages)
        if isinstance(reply, str):
            call.update({"begin": begin, "text": reply})
        elif sampled := self.find(reply):
            call.update({"sampled": sampled.place, "made_up": sampled.tokens})
        else:
            refuse(f"the reply is {reply!r:.80}, and must be a text, or {self.sampled_kinds}")
        return self.dialogue.request(call, lambda answer: score_of(answer, asked, int(top)))


def new_messages(given: object) -> list[MessageItem]:
    messages: list[Any] | None = listed_messages(given)
    if messages is None:
        refuse(f"{given!r:.80} is no list of messages")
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


def score_of(answer: ScoreResult, asked: int, top: int) -> Score:
    if "too_long" in answer:
        raise TooLongError(f"score: {answer['too_long']}")
    # JSON has only the shortest digits of each float32. Rounding to float32 gives the exact value, as in turn.logprobs.
    logprobs = array.array("f", answer.get("logprobs", ())).tolist()
    of_top = array.array("f", answer.get("top_logprobs", ())).tolist()
    pairs = list(zip(answer.get("top_ids", ()), of_top))
    best = [dict(pairs[i * asked : i * asked + top]) for i in range(len(logprobs))]
    return Score(logprobs, answer.get("ids", []), best, answer["version"])
