"""Checks the text and the messages that a method gives to the model with `c.write` or as a hint of `t.expand`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..boundary.forms import listed_text
from ..boundary.messages import role_of
from .dialogue import BadValue, line_of, user_frame
from .forms import bad_argument, listed_messages

if TYPE_CHECKING:
    from .messages import ExpandRequest, HintMessage, ManagerInput, ManagerResult, Write

MAX_CHARACTERS = 4 << 20  # a longer text would only fill the memory of the tokenizer


def bad(message: str) -> BadValue:
    return BadValue(message, line_of(user_frame()))


def checked_text(text: object, what: str) -> str:
    if not isinstance(text, str):
        raise bad(f"{what} is {text!r:.80}, and must be a text")
    if len(text) > MAX_CHARACTERS:
        raise bad(f"{what} has {len(text):,} characters, which is far more than a model can read: give less")
    if listed_text(text) is None:  # a member of an enum, which Python prints by its name
        call, _, name = what.partition(": ")
        raise bad_argument(call, name, text, "Pass its `value` or its `name`")
    return str(text)


def hint_of(begin: object, say: object) -> ExpandRequest:
    """Checks `begin` and `say` of t.expand. An empty one is left out, so that the request matches older runs' logs."""
    listed = listed_messages(say)
    if listed is None:
        raise bad(f't.expand: say is {say!r:.80}, and must be a list such as [{{"role": "user", "content": "..."}}]')
    messages = [checked_message(message, f"t.expand: say[{i}]") for i, message in enumerate(listed)]
    hint: ExpandRequest = {}
    if text := checked_text(begin, "t.expand: begin"):
        hint["begin"] = text
    if messages:
        hint["say"] = messages
    return hint


def checked_message(message: object, what: str) -> HintMessage:
    if not isinstance(message, dict) or message.keys() != {"role", "content"}:
        raise bad(f"{what} is {message!r:.80}, and must be a dict with only `role` and `content`")
    return {
        "role": checked_text(role_of(message["role"]), f"{what}: role"),
        "content": checked_text(message["content"], f"{what}: content"),
    }


class Writes:
    """The calls of c.write in one call of a manager."""

    def __init__(self, given: ManagerInput) -> None:
        self.in_compact = "tool" not in given and "initialize" not in given
        self.open_text = given["open"]["open_text"] if "open" in given else ""
        self.calls: list[Write] = []

    def add(self, text: object, instead_of: object) -> None:
        if not self.in_compact:
            raise bad("c.write works only in `compact`: keep the text in c.state, and write it there")
        text = checked_text(text, "c.write: text")
        instead_of = checked_text(instead_of, "c.write: instead_of")
        if instead_of and self.calls:
            raise bad("c.write: only the first call can have instead_of: join the texts")
        if instead_of not in self.open_text:
            raise bad(f"c.write: instead_of is {instead_of!r:.80}, which is not in c.open_text: test that first")
        self.calls.append({"text": text, "instead_of": instead_of})

    def result(self) -> ManagerResult:
        return {"writes": self.calls} if self.calls else {}
