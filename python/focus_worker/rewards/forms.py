"""Decides whether a reward gets its completion as a text or as messages."""

from __future__ import annotations

import inspect
import typing
from collections.abc import Collection, Iterable, Sequence

from ..adapters.rewards.unhinted import forms_read, ignores
from ..boundary.hints import class_of, hint_of, layers_of, without_none
from ..boundary.reward_texts import MESSAGES, TEXT
from ..runtime.calls import Unsupported

LISTS = (list, Sequence, Collection, Iterable)
WORDS = {TEXT: "a text", MESSAGES: "messages"}
HINTS = {TEXT: "str", MESSAGES: "list[dict]"}
OPPOSITE = {TEXT: MESSAGES, MESSAGES: TEXT}


def hinted_form(function: object, parameter: str) -> str:
    """Returns the form that the type hint of a parameter names, or ""."""
    hint = hint_of(function, parameter)
    if parameter in ("completions", "prompts"):
        items = typing.get_args(hint)
        hint = without_none(items[0]) if items and class_of(hint) in LISTS else None
    if hint is str:
        return TEXT
    return MESSAGES if class_of(hint) in LISTS and typing.get_args(hint) != (str,) else ""


def declared_form(*functions: object) -> str:
    """Returns the first attribute `completion_form` of some functions and of what they wrap, or ""."""
    for layer in (layer for function in functions for layer in layers_of(function)):
        form = inspect.getattr_static(layer, "completion_form", None)
        if form in (TEXT, MESSAGES):
            return str(form)
        if form is not None:
            raise Unsupported(f'completion_form of the reward is {form!r}; it must be "text" or "messages"')
    return ""


class Form:
    """Whether the parameter `completion` or `completions` of one reward gets a text or messages.

    The convention has a usual form for each sample. `fixed` replaces that form for all samples, unless it is "".
    """

    def __init__(self, function: object, names: list[str], *, key: str, declared: str, plug_in: bool) -> None:
        """key is reward.convention.

        declared is the attribute completion_form. plug_in says that TRL runs a function for TRL.
        """
        self.parameter = next((name for name in ("completions", "completion") if name in names), "")
        self.is_plural = self.parameter != "completion" and bool({"completions", "prompts", "states"} & set(names))
        self.key = key
        self.declared = declared
        self.plug_in = plug_in
        self.hint = declared or hinted_form(function, self.parameter)
        self.is_read = bool(self.parameter) and not ignores(function, self.parameter)
        # In verifiers, a function can also find the completion in its state.
        holder = self.parameter or next((name for name in ("states", "state") if name in names), "")
        read = forms_read(function, holder) if holder and not self.hint else set()
        self.needs_hint = read is None  # the code has a key of messages, and no source shows whose key it is
        self.reads_text = read == {TEXT} and bool(self.parameter)
        self.fixed = self.hint or (MESSAGES if MESSAGES in (read or ()) else "")
        # The prompt can be messages beside a completion that is a text.
        self.keeps_prompt = key != "plain" and any(
            wants_messages(function, name) for name in ("prompt", "prompts") if name in names
        )

    def mistake(self, given: str) -> str:
        """Says why the function may give wrong rewards in the given form, or returns ""."""
        if self.hint == OPPOSITE[given]:
            says = "completion_form" if self.declared else "its type hint"
            return f"would get {WORDS[given]} against {says}, because reward.convention is {self.key}. Remove one of the two"
        if self.fixed == OPPOSITE[given]:
            return f"would get a text, but its code reads messages. Remove reward.convention, which is {self.key}"
        if self.needs_hint and given == TEXT and self.key != "plain":
            return (
                "would get a text, but its code has the key 'content', 'role' or 'tool_calls'. "
                f"For a text, {self.advice(TEXT)}. For messages, {self.advice(MESSAGES)}"
            )
        if self.reads_text and given == MESSAGES:
            return f"would get messages, but its code reads a text. For that form, {self.advice(TEXT)}"
        return ""

    def advice(self, form: str) -> str:
        """Tells the user what to write so that the function gets this form."""
        if not self.parameter:
            return f'give the function the attribute `completion_form = "{form}"`'
        if self.is_plural:
            return f"write the type hint `completions: list[{HINTS[form]}]`"
        return f"write the type hint `completion: {HINTS[form]}`"

    def is_open(self) -> bool:
        """Says whether the function may want another form than its convention passes."""
        return self.is_read and not (self.fixed or self.reads_text or self.plug_in or self.key == "plain")


def wants_messages(function: object, parameter: str) -> bool:
    """Says whether the hint of a parameter asks for messages. Without a hint, a lookup of their keys does."""
    hinted = hinted_form(function, parameter)
    return hinted == MESSAGES if hinted else MESSAGES in (forms_read(function, parameter) or ())
