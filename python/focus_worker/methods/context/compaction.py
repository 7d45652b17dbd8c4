"""Implements the argument `c` that a context manager gets."""

from __future__ import annotations

import copy
from collections.abc import Callable, Coroutine, Sequence
from types import FrameType
from typing import TYPE_CHECKING, Any

from focus_rollouts.context import Agent, Compaction, CompactionResult, Message, Reply, Trigger
from focus_rollouts.context._built_in import BuiltIn
from focus_rollouts.scoring import Score

from ...boundary.forms import listed_text
from ...boundary.values import StoredState, read_state
from ...runtime.calls import Unsupported
from ..conversations import BadMessage, Conversation, copy_of
from ..dialogue import BadValue, Dialogue, line_of, user_frame
from ..forms import bad_argument, flag_argument
from ..given_text import Writes
from ..loading import code_object, definition_of
from ..questions import Question, as_reply
from ..scores import Sampled, Scores, refuse
from .built_in import UnusableNotes, section_text
from .workspace import SavedTexts

if TYPE_CHECKING:
    from ..messages import BuiltInAnswer, BuiltInCall, ManagerInput, ManagerRequest, ManagerResult, MessageItem
    from ..questions import QuestionRequest

OPEN_NAMES = ("open_ids", "open_text")
MADE_UP_TOKENS = 4  # the number of tokens that a rehearsal gives to a reply that is scored


class Given(Compaction):
    """The `c` of one call.

    It makes each attribute when it is first read, so a manager that reads little costs little.
    """

    def __init__(self, call: ManagerCall) -> None:
        vars(self)["_call"] = call

    def __getattr__(self, name: str) -> Any:
        if name not in Compaction.__annotations__:
            raise NoAttribute(
                f"`c` has no `{name}`. It has {', '.join(Compaction.__annotations__)}, write, again, last_turns, ask and score"
            )
        value = vars(self)[name] = self._call.read(name)
        return value

    def __setattr__(self, name: str, value: object) -> None:
        if name not in ("messages", "state"):
            raise NoAttribute(f"`c.{name}` cannot be set. Keep your own data in c.state")
        vars(self)[name] = value

    def _fires(self, trigger: Trigger | None, prompt: Sequence[int]) -> bool:
        call: ManagerCall = self._call
        return call.ask_trigger(prompt) if call.ask_trigger else super()._fires(trigger, prompt)

    def _fold_by(self, manager: Any) -> Coroutine[Any, Any, CompactionResult]:
        call: ManagerCall = self._call
        return call.fold_by(manager)

    def write(self, text: str, *, instead_of: str = "") -> None:
        self._call.writes.add(text, instead_of)

    def again(self) -> None:
        call: ManagerCall = self._call
        if not call.writes.in_compact:
            raise BadValue("c.again works only in `compact`: call it there", line_of(user_frame()))
        call.again = True

    def last_turns(self, count: int) -> list[Message]:
        call: ManagerCall = self._call
        starts = call.conversation.replies[-count:] if count > 0 else []
        return call.copies()[starts[0] :] if starts else []

    def ask(
        self,
        messages: Sequence[Message],
        max_tokens: int | None = None,
        train: bool = True,
        model: str | None = None,
        *,
        begin: str = "",
        tools: bool | Sequence[bool | str | Callable[..., object]] = (),
        steps: int | None = None,
        stop: str | Sequence[str] = (),
    ) -> Coroutine[Any, Any, Reply]:
        call: ManagerCall = self._call
        line = line_of(user_frame())
        described = call.describe(messages, "c.ask", lambda: line)
        call.has_read = True
        if model is not None and listed_text(model) is None:
            raise bad_argument("c.ask", "model", model, "Pass a name of context.models, or None for the policy")
        request: QuestionRequest = {
            "messages": described,
            "max_tokens": max_tokens,
            "train": flag_argument("c.ask", "train", train),
            "model": str(model or ""),
        }
        question = Question(call.dialogue, "c.ask", line, request)
        question.set_reply(begin, stop)
        question.set_tools(tools, steps)
        return question.start(self)

    def score(
        self, messages: Sequence[Message], reply: str | Message, top: int = 0, *, begin: str = "", tools: bool = True
    ) -> Coroutine[Any, Any, Score]:
        call: ManagerCall = self._call
        return call.score(messages, reply, top, begin, tools)


class NoAttribute(AttributeError):
    """The code has used a name that `c` does not have."""


class ManagerCall:
    """One call of a context manager: of `compact`, of `initialize`, or of one of its tools."""

    def __init__(
        self, dialogue: Dialogue, given: ManagerInput, conversation: Conversation, function: Callable[..., object]
    ) -> None:
        self.dialogue, self.given, self.conversation, self.function = dialogue, given, conversation, function
        self.frame: FrameType | None = None  # the stack frame of the user's function
        self.has_read = False  # the code has read something that a rehearsal makes up, such as the messages
        self.messages: list[Message] | None = None
        self.seed: list[Message] = []
        self.writes = Writes(given)
        self.again = False
        self.ask_trigger: Callable[[Sequence[int]], bool] | None = None  # evaluates the triggers for `should_compact`
        self.c = Given(self)

    def read(self, name: str) -> Any:
        self.find_frame()
        if name == "row":
            return copy.deepcopy(self.conversation.row)  # for a manager that is an object, the row can hold any type
        if name == "seed":
            self.seed = copy_of(self.conversation.seed)
            return list(self.seed)
        if name == "agent":
            return Agent(self.c.ask, self.c.score)
        if name == "checkpoint":
            return self.c
        self.has_read = True
        if name == "workspace":
            return SavedTexts(self.dialogue)
        if name == "messages":
            return list(self.copies())
        if name == "state":
            return read_state(self.given["state"])
        if name in OPEN_NAMES and "open" not in self.given:
            message = (
                f"focus does not expect this manager to read c.{name}, so it does not call it inside replies. "
                "Write `reads_open_reply = True` beside `compact`"
            )
            raise BadValue(message, line_of(user_frame()))
        if name in OPEN_NAMES:
            return self.given["open"]["open_ids"] if name == "open_ids" else self.given["open"]["open_text"]
        return {"tokens": self.given["tokens"], "turn": self.given["turn"], "folds": self.given["folds"]}[name]

    def copies(self) -> list[Message]:
        if self.messages is None:
            self.has_read = True
            self.messages = self.conversation.fresh_copies()
        return self.messages

    def find_frame(self) -> None:
        """Keeps the stack frame of the user's function, which later tells the line of its `return`."""
        if self.frame is None:
            code = code_object(self.function)
            self.frame = user_frame()
            while self.frame and self.frame.f_code is not code:
                self.frame = self.frame.f_back

    def line(self) -> str:
        return line_of(self.frame) if self.frame else definition_of(self.function)

    def describe(self, messages: object, what: str, line: Callable[[], str]) -> list[MessageItem]:
        try:
            return self.conversation.describe(messages, self.seed)
        except BadMessage as error:
            raise BadValue(f"{what}: {error}", line()) from None

    def score(
        self, messages: object, reply: object, top: object, begin: object, tools: object
    ) -> Coroutine[Any, Any, Score]:
        if messages is None:  # the prompt cannot be inferred, because two equal replies can have different prompts
            refuse("a context manager must pass messages. For the reply c.messages[i], those are c.messages[:i]")
        line = line_of(user_frame())
        self.has_read = True
        kinds = "an unchanged reply of the model in c.messages"
        scores = Scores(self.dialogue, self.sampled, lambda given: self.describe(given, "score", lambda: line), kinds)
        return scores(messages, reply, top, begin, tools)

    def fold_by(self, manager: BuiltIn) -> Coroutine[Any, Any, CompactionResult]:
        """Returns the coroutine of a built-in manager's `compact`."""
        line = line_of(user_frame())
        if not self.writes.in_compact:
            raise BadValue("Summarize.compact works only in `compact`: call it there", line)
        try:
            wanted: BuiltInCall = {"section": section_text(manager, as_base=True)}
        except Unsupported as error:
            raise BadValue(str(error), line) from None
        given = list(self.copies())
        if (edited := self.edited_messages()) is not None:
            wanted["messages"] = self.describe(edited, "c.messages", lambda: line)
            given = list(edited)
        request: ManagerRequest = {"built_in": {**wanted, "count": len(given)}}

        async def play() -> CompactionResult:
            answer: BuiltInAnswer = await self.dialogue.send(request, line)
            while "wait" in answer:
                answer = await self.dialogue.send(request, line)
            replies = tuple(map(as_reply, answer.get("replies", ())))
            if "reasons" in answer:
                raise UnusableNotes(turns=replies, reasons=answer["reasons"])
            if "declined" in answer:
                return CompactionResult(given, self.c.state)
            head, tail = given[: answer["head"]], given[len(given) - answer["tail"] :]
            return CompactionResult([*head, *copy_of(answer.get("messages", [])), *tail], self.c.state, replies)

        return self.dialogue.watched(play, line)

    def sampled(self, message: object) -> Sampled | None:
        """Finds the model's reply that equals a message.

        Among several, it takes the message's original, or else the last.
        """
        conversation = self.conversation
        equal = [at for at in conversation.replies if conversation.messages[at] == message]
        copied = [at for at in equal if at < len(conversation.copies) and conversation.copies[at] is message]
        return Sampled([(copied or equal)[-1]], MADE_UP_TOKENS) if equal else None

    def edited_messages(self) -> Any:
        """Returns c.messages if the code has changed them, and else None."""
        messages = vars(self.c).get("messages", self.messages)
        return None if messages == self.conversation.messages else messages

    def state(self) -> ManagerResult:
        """Returns the part of the result that has c.state, if the code has changed it, and the warnings about its types."""
        if "state" not in vars(self.c):
            return {}
        try:
            stored = StoredState(self.c.state)
        except (TypeError, ValueError) as error:
            raise BadValue(f"c.state must be JSON: {error}", self.line()) from None
        result: ManagerResult = {} if stored.text == self.given["state"] else {"state": stored.text}
        if stored.changes:
            result["changes"] = sorted(stored.changes)
        return result
