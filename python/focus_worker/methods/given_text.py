"""Checks the text and the messages that a method gives to a reply."""

from __future__ import annotations

from typing import Any

from .dialogue import BadValue, Frame, line_of, user_frame

MOST_CHARACTERS = 4 << 20  # a longer text would only fill the memory of the tokenizer


def bad(message: str) -> BadValue:
    return BadValue(message, line_of(user_frame()))


def checked_text(text: Any, what: str) -> str:
    if not isinstance(text, str):
        raise bad(f"{what} is {text!r:.80}, and must be a text")
    if len(text) > MOST_CHARACTERS:
        raise bad(f"{what} has {len(text):,} characters, which is far more than a model can read: give less")
    return str(text)


def hint_of(begin: Any, say: Any) -> Frame:
    """Returns these arguments of t.expand for the wire. Empty ones are left out, as in the logs of older runs."""
    if not isinstance(say, (list, tuple)):
        raise bad(f't.expand: say is {say!r:.80}, and must be a list such as [{{"role": "user", "content": "..."}}]')
    messages = [checked_message(message, f"t.expand: say[{i}]") for i, message in enumerate(say)]
    hint = {"begin": checked_text(begin, "t.expand: begin"), "say": messages}
    return {key: value for key, value in hint.items() if value}


def checked_message(message: Any, what: str) -> Frame:
    if not isinstance(message, dict) or message.keys() != {"role", "content"}:
        raise bad(f"{what} is {message!r:.80}, and must be a dict with only `role` and `content`")
    return {key: checked_text(message[key], f"{what}: {key}") for key in ("role", "content")}


class Writes:
    """The calls of c.write in one call of a manager."""

    def __init__(self, given: Frame) -> None:
        self.in_compact = "tool" not in given and "initialize" not in given
        self.open_text: str = given.get("open", {}).get("open_text", "")
        self.calls: list[Frame] = []

    def add(self, text: Any, instead_of: Any) -> None:
        if not self.in_compact:
            raise bad("c.write works only in `compact`: keep the text in c.state, and write it there")
        text = checked_text(text, "c.write: text")
        instead_of = checked_text(instead_of, "c.write: instead_of")
        if instead_of and self.calls:
            raise bad("c.write: only the first call can have instead_of: join the texts")
        if instead_of not in self.open_text:
            raise bad(f"c.write: instead_of is {instead_of!r:.80}, which is not in c.open_text: test that first")
        self.calls.append({"text": text, "instead_of": instead_of})

    def result(self) -> Frame:
        return {"writes": self.calls} if self.calls else {}
