"""Decides whether a reward gets its completion as a text or as messages."""

from __future__ import annotations

import re
import typing
from collections.abc import Collection, Iterable, Sequence
from typing import Any

from .bodies import BATCH, COMPLETION, MESSAGES, TEXT, forms_used, ignores
from .declarations import bare, class_of, hint_of
from .rules import Rules

LISTS = (list, Sequence, Collection, Iterable)
WORDS = {TEXT: "a text", MESSAGES: "messages"}
HINTS = {TEXT: "str", MESSAGES: "list[dict]"}
OPPOSITE = {TEXT: MESSAGES, MESSAGES: TEXT}


def mentions_messages(source: str) -> bool:
    """Says whether a source has a key of messages. Release 0.5.0 then passed no text."""
    # What a judge answers under 'message' does not count.
    return re.search(r"(?<!\['message'\])(\[|get\()'(content|role|tool_calls)'", source) is not None


def hinted_form(function: Any, parameter: str) -> str:
    """Returns the form that the type hint of a parameter names, or ""."""
    hint = hint_of(function, parameter)
    if parameter == "completions":
        items = typing.get_args(hint)
        hint = bare(items[0]) if items and class_of(hint) in LISTS else None
    if hint is str:
        return TEXT
    return MESSAGES if class_of(hint) in LISTS and typing.get_args(hint) != (str,) else ""


class Form:
    """The form of the parameter `completion` or `completions`.

    The usual form is that of the convention, for one sample. `fixed` takes its place for all samples, unless it is "".
    """

    def __init__(self, function: Any, names: list[str], source: str, *, key: str, plug_in: bool) -> None:
        """key is reward.convention. plug_in says that the trainer runs whose convention the function has."""
        self.parameter = next((name for name in ("completions", "completion") if name in names), "")
        self.is_plural = self.parameter != "completion" and bool({"completions", "prompts", "states"} & set(names))
        self.key = key
        self.plug_in = plug_in
        self.hint = hinted_form(function, self.parameter)
        self.mentioned = mentions_messages(source)
        self.indexed = re.search(r"\[-?\d\](\[|\.get\()'content'", source) is not None  # as in x[-1]["content"]
        self.used: set[str] = set()
        if self.parameter:
            depth = BATCH if self.parameter == "completions" else COMPLETION
            self.used = forms_used(function, self.parameter, depth)
            prompt = self.parameter.replace("completion", "prompt")
            # The prompt changes its form together with the completion. And the trail can get lost in a library.
            if self.mentioned and not self.used:
                self.used = {MESSAGES} if self.indexed else forms_used(function, prompt, depth) - {TEXT}
        self.matters = bool(self.parameter) and not ignores(function, self.parameter)
        self.fixed = self.choose()

    def choose(self) -> str:
        released = MESSAGES if self.mentioned else ""
        if Rules.before_declarations:
            return released
        if self.used == {TEXT} and self.hint != MESSAGES and not self.indexed:
            released = ""  # the key is that of something else, as in json.loads(completion)["role"]
        # Many rewards say `completions: list[str]` and read completions[0][0]["content"]. They keep their values.
        if self.hint == TEXT and MESSAGES not in self.used:
            return "" if self.key or self.plug_in else TEXT
        if self.hint == MESSAGES and self.used != {TEXT} and not self.plug_in:
            return MESSAGES
        return released

    def declaration(self, form: str) -> str:
        if self.is_plural:
            return f"`completions: list[{HINTS[form]}]`"
        return f"`completion: {HINTS[form]}`"

    def warning(self, given: str, usual: str) -> str:
        """Returns what the user must know if the function gets this form, or ""."""
        other = OPPOSITE[given]
        gets = f"gets {WORDS[given]}"
        if self.hint == other:
            return f"{gets}, although the type hint of `{self.parameter}` says {WORDS[other]}, because {self.why()}"
        if self.used == {other}:
            return f"{gets}, but its code seems to read {WORDS[other]}. For that, {self.advice(other)}"
        if given != usual and not self.hint:
            return (
                f"{gets} only because its code has the key 'content', 'role' or 'tool_calls'. "
                f"Write the type hint {self.declaration(given)}, or {self.declaration(other)} for {WORDS[other]}"
            )
        return ""

    def why(self) -> str:
        """Says why the hint does not count."""
        other = OPPOSITE[self.hint]
        if other in self.used:
            return f"its code reads {WORDS[other]}. Write {self.declaration(other)}"
        if Rules.before_declarations:
            return "this run was started by a release that read no hints. A new run follows the hint"
        if self.plug_in:
            return f"the trainer passes that form. Write {self.declaration(other)}"
        return f"reward.convention is {self.key}. Remove that key, or write {self.declaration(other)}"

    def advice(self, form: str) -> str:
        """Says how a function gets a form that it does not get now."""
        if self.plug_in:
            return "change the form of the prompts, which decides under this trainer"
        hint = f"write the type hint {self.declaration(form)}"
        return f"{hint}, and remove reward.convention" if self.key else hint

    def is_open(self, given: str) -> bool:
        """Says whether the function may want the other form, because nothing has declared or confirmed this one."""
        return self.matters and not (self.hint or self.key or self.plug_in or given in self.used)
