"""Decides whether a reward gets its completion as a text or as messages."""

from __future__ import annotations

import inspect
import typing
from collections.abc import Collection, Iterable, Sequence

from ..boundary.hints import class_of, hint_of, layers_of, without_none
from ..boundary.reward_texts import MESSAGES, TEXT
from ..legacy.rewards import FormInBody
from ..runtime.calls import Unsupported

LISTS = (list, Sequence, Collection, Iterable)
WORDS = {TEXT: "a text", MESSAGES: "messages"}
HINTS = {TEXT: "str", MESSAGES: "list[dict]"}
OPPOSITE = {TEXT: MESSAGES, MESSAGES: TEXT}


def hinted_form(function: object, parameter: str) -> str:
    """Returns the form that the type hint of a parameter names, or ""."""
    hint = hint_of(function, parameter)
    if parameter == "completions":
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
    """Whether the parameter `completion` or `completions` of one reward gets a text or messages, and the warnings about it.

    The convention has a usual form for each sample. `fixed` replaces that form for all samples, unless it is "".
    """

    def __init__(
        self, function: object, names: list[str], source: str, *, key: str, declared: str, plug_in: bool
    ) -> None:
        """key is reward.convention.

        declared is the attribute completion_form. plug_in says that TRL runs a function for TRL.
        """
        self.parameter = next((name for name in ("completions", "completion") if name in names), "")
        self.is_plural = self.parameter != "completion" and bool({"completions", "prompts", "states"} & set(names))
        self.key = key
        self.declared = declared
        self.plug_in = plug_in
        self.hint = declared or hinted_form(function, self.parameter)
        self.body = FormInBody(function, self.parameter, source, declared=declared, key=key)
        self.used = self.body.used
        self.keeps_prompt = self.body.keeps_prompt
        self.fixed = self.body.fixed_form(self.hint, plug_in=plug_in)

    def hint_for(self, form: str) -> str:
        """Returns the words with which a warning names the type hint for a form."""
        if self.is_plural:
            return f"the type hint `completions: list[{HINTS[form]}]`"
        return f"the type hint `completion: {HINTS[form]}`"

    def mistake(self, given: str) -> str:
        """Says why the function would give wrong rewards in the given form, or returns ""."""
        other = OPPOSITE[given]
        gets = f"would get {WORDS[given]}"
        reads_other = self.used == {other} and self.body.is_sure
        if reads_other and self.hint == given:
            return (
                f"{gets}, as its type hint says, but its code reads {WORDS[other]}. Write {self.hint_for(other)}. "
                f'If the hint is right, give the function the attribute `completion_form = "{given}"`'
            )
        if reads_other:
            return f"{gets}, but its code reads {WORDS[other]}. For that form, {self.advice(other)}"
        if self.hint == other and self.key and self.used != {given}:
            return f"{gets} against its type hint, because reward.convention is {self.key}. {self.choices(given)}"
        return ""

    def warning(self, given: str, usual: str) -> str:
        """Returns a warning if the function may not want the given form, or "".

        usual is the form that its trainer passes.
        """
        gets = f"gets {WORDS[given]}"
        if self.hint == OPPOSITE[given]:
            says = "completion_form" if self.declared else f"the type hint of `{self.parameter}`"
            decides = "the trainer" if self.plug_in else "reward.convention"
            return f"{gets}, although {says} says {WORDS[self.hint]}, because {decides} decides. {self.choices(given)}"
        if self.used == {OPPOSITE[given]} and not self.hint:
            return f"{gets}, but its code seems to read {WORDS[OPPOSITE[given]]}. {self.choices(given)}"
        if given != usual and not self.hint:
            return f"{gets} only because its code has the key 'content', 'role' or 'tool_calls'. {self.choices(given)}"
        return ""

    def choices(self, given: str) -> str:
        """Tells the user how to keep the given form, and how to get the other one."""
        keep = "remove completion_form" if self.declared else f"write {self.hint_for(given)}"
        other = OPPOSITE[given]
        return f"To keep that, {keep}. For {WORDS[other]}, {self.advice(other)}"

    def advice(self, form: str) -> str:
        """Tells the user what to change so that the function gets this form."""
        if self.plug_in:
            return "change the form of the prompts, which decides under this trainer"
        advice = f"write {self.hint_for(form)}"
        if self.declared:
            advice = f'write `completion_form = "{form}"`'
        return f"{advice}, and remove reward.convention" if self.key else advice

    def is_open(self, given: str) -> bool:
        """Says whether the function may want the other form, because nothing has declared or confirmed this one."""
        return self.body.is_read and not (self.hint or self.key or self.plug_in or self.body.confirms(given))
