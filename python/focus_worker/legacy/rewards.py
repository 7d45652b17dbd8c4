"""Guesses from the source of a reward how it wants to be called, as earlier releases did.

A function declares these things with a type hint, the attribute `completion_form` or the key reward.convention.
"""

from __future__ import annotations

import re

from ..boundary.reward_texts import MESSAGES, TEXT
from .bodies import BATCH, COMPLETION, findings_of, forms_used, ignores


def mentions_messages(source: str) -> bool:
    """Says whether a source looks up a key that messages have. Release 0.5.0 passed messages to such a function."""
    # The key of a judge's answer, as in choice['message']['content'], does not count.
    return re.search(r"(?<!\['message'\])(\[|get\()'(content|role|tool_calls)'", source) is not None


def looks_like_easyr1(source: str) -> bool:
    """Says whether a source has the keys of EasyR1's input and of its result."""
    return "'overall'" in source and "['response']" in source


class FormInBody:
    """What the body of a reward shows about the form in which it reads its completion."""

    def __init__(self, function: object, parameter: str, source: str, *, declared: str, key: str) -> None:
        """parameter gets the completion, or is "". declared is the attribute completion_form, and key reward.convention."""
        self.key = key
        self.mentions_messages = mentions_messages(source)
        self.indexes_messages = (
            re.search(r"\[-?\d\](\[|\.get\()'content'", source) is not None
        )  # as in x[-1]["content"]
        self.used: set[str] = set()  # the forms in which the code reads the completion
        self.is_sure = True  # `used` was read from the source, so it is enough for a refusal
        self.keeps_prompt = False  # the code reads the prompt as messages, also beside a completion that is a text
        if parameter:
            depth = BATCH if parameter == "completions" else COMPLETION
            findings = findings_of(function, parameter, depth)
            self.used = {declared} if declared else findings.forms
            self.is_sure = bool(declared) or findings.is_sure
            prompt = parameter.replace("completion", "prompt")
            if self.mentions_messages and key != "plain":
                self.keeps_prompt = MESSAGES in forms_used(function, prompt, depth)
        self.is_read = bool(parameter) and not ignores(function, parameter)

    def fixed_form(self, hint: str, *, plug_in: bool) -> str:
        """Returns the form that the function gets for all samples, or "" if its convention decides for each one.

        hint is the form that the function declares. plug_in says that the function runs under its own trainer.
        """
        released = MESSAGES if self.mentions_messages else ""
        if hint and not self.key and not plug_in:
            return hint
        # A key or a trainer comes before the hint.
        if self.used == {hint} == {TEXT}:
            return ""
        if self.used == {hint} and not plug_in:
            return MESSAGES
        if self.used == {TEXT} and not hint and not self.indexes_messages:
            return ""  # the key belongs to another value, as in json.loads(completion)["role"]
        return released

    def confirms(self, form: str) -> bool:
        """Says whether the code reads the completion in this form."""
        return form in self.used or form == MESSAGES and self.indexes_messages and not self.used
