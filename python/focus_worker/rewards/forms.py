"""Decides whether a reward gets its completion as a text or as messages."""

from __future__ import annotations

import inspect
import re
import typing
from collections.abc import Collection, Iterable, Sequence
from typing import Any

from ..boundary.hints import class_of, hint_of, layers_of, without_none
from ..legacy.bodies import BATCH, COMPLETION, MESSAGES, TEXT, forms_used, ignores
from ..runtime.behaviors import Legacy
from ..runtime.calls import Unsupported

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
        hint = without_none(items[0]) if items and class_of(hint) in LISTS else None
    if hint is str:
        return TEXT
    return MESSAGES if class_of(hint) in LISTS and typing.get_args(hint) != (str,) else ""


def declared_form(*functions: Any) -> str:
    """Returns the first attribute `completion_form` of some functions and of what they wrap, or ""."""
    for layer in (layer for function in functions for layer in layers_of(function)):
        form = inspect.getattr_static(layer, "completion_form", None)
        if form in (TEXT, MESSAGES):
            return str(form)
        if form is not None:
            raise Unsupported(f'completion_form of the reward is {form!r}; it must be "text" or "messages"')
    return ""


class Form:
    """The form of the parameter `completion` or `completions`.

    The usual form is that of the convention, for one sample. `fixed` takes its place for all samples, unless it is "".
    """

    def __init__(self, function: Any, names: list[str], source: str, *, key: str, declared: str, plug_in: bool) -> None:
        """key is reward.convention. plug_in says that the trainer runs whose convention the function has."""
        self.parameter = next((name for name in ("completions", "completion") if name in names), "")
        self.is_plural = self.parameter != "completion" and bool({"completions", "prompts", "states"} & set(names))
        self.key = key
        self.declared = declared
        self.plug_in = plug_in
        self.hint = declared or hinted_form(function, self.parameter)
        self.mentioned = mentions_messages(source)
        self.indexed = re.search(r"\[-?\d\](\[|\.get\()'content'", source) is not None  # as in x[-1]["content"]
        self.used: set[str] = set()
        self.keeps_prompt = False  # as messages, beside a completion that is a text
        if self.parameter:
            depth = BATCH if self.parameter == "completions" else COMPLETION
            self.used = {declared} if declared else forms_used(function, self.parameter, depth)
            prompt = self.parameter.replace("completion", "prompt")
            self.keeps_prompt = self.mentioned and key != "plain" and MESSAGES in forms_used(function, prompt, depth)
        self.matters = bool(self.parameter) and not ignores(function, self.parameter)
        self.fixed = self.choose()

    def choose(self) -> str:
        released = MESSAGES if self.mentioned else ""
        if Legacy.rewards_ignore_hints:
            return released
        # Release 0.5.0 read no hints, and many are wrong. `"<search>" in str(c)` has worked with `list[str]` and
        # messages. So a hint counts only if the code cannot work with the other form.
        if self.used == {self.hint}:
            if self.hint == MESSAGES:
                return released if self.plug_in else MESSAGES
            return "" if self.key or self.plug_in else TEXT
        if self.used == {TEXT} and not self.hint and not self.indexed:
            return ""  # the key is that of something else, as in json.loads(completion)["role"]
        return released

    def hint_for(self, form: str) -> str:
        if self.is_plural:
            return f"the type hint `completions: list[{HINTS[form]}]`"
        return f"the type hint `completion: {HINTS[form]}`"

    def warning(self, given: str, usual: str) -> str:
        """Returns what the user must know if the function gets this form, or ""."""
        other = OPPOSITE[given]
        gets = f"gets {WORDS[given]}"
        if self.hint == other:
            says = "completion_form" if self.declared else f"the type hint of `{self.parameter}`"
            return f"{gets}, although {says} says {WORDS[other]}, because {self.why(given)}"
        if self.used == {other}:
            return f"{gets}, but its code seems to read {WORDS[other]}. For that, {self.advice(other)}"
        if given != usual and not self.hint:
            return f"{gets} only because its code has the key 'content', 'role' or 'tool_calls'. {self.choices(given)}"
        return ""

    def why(self, given: str) -> str:
        """Says why the hint does not count."""
        if self.used == {given}:
            return f"its code reads {WORDS[given]}. Write {self.hint_for(given)}"
        if Legacy.rewards_ignore_hints:
            return "this run was started by a release that read no hints"
        if self.plug_in:
            return f"the trainer passes that form. {self.choices(given)}"
        if self.used == {self.hint}:
            return f"reward.convention is {self.key}. For {WORDS[self.hint]}, remove that key"
        return f"focus cannot rule out that its code works with both. {self.choices(given)}"

    def choices(self, given: str) -> str:
        keep = "remove completion_form" if self.declared else f"write {self.hint_for(given)}"
        other = OPPOSITE[given]
        return f"To keep that, {keep}. For {WORDS[other]}, {self.advice(other)}"

    def advice(self, form: str) -> str:
        """Says how a function gets a form that it does not get now."""
        if self.plug_in:
            return "change the form of the prompts, which decides under this trainer"
        advice = f'give the function the attribute `completion_form = "{form}"`'
        if self.used == {form}:
            advice = f"write {self.hint_for(form)}"
        return f"{advice}, and remove reward.convention" if self.key else advice

    def is_open(self, given: str) -> bool:
        """Says whether the function may want the other form, because nothing has declared or confirmed this one."""
        is_confirmed = given in self.used or given == MESSAGES and self.indexed and not self.used
        return self.matters and not (self.hint or self.key or self.plug_in or is_confirmed)
