"""Has the base classes of the conventions, which say how a trainer calls its reward functions."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from typing import TYPE_CHECKING, Any

from ...boundary.reward_texts import (
    MESSAGES,
    TEXT,
    Named,
    has_messages,
    last_answer,
    messages_of,
    prompt_text,
)
from ...boundary.signatures import Signature
from .names import STAND_INS, TRUTH_NAMES

if TYPE_CHECKING:
    from ...runtime.messages import Sample

# These parts of a rollout hold its prompt and its replies, in each form.
TEXT_PARTS = ("prompt", "messages", "single_text", "text")


class RewardCode:
    """A loaded reward function, with what its file and the job say about it."""

    def __init__(
        self,
        function: Callable[..., object],
        signature: Signature,
        source: str,
        module: object,
        options: Named,
        trainer: Mapping[str, Any],
    ) -> None:
        self.function = function
        self.signature = signature
        self.source = source  # the text of the function and of the functions that it uses in its file
        self.module = module
        self.options = options  # the job's reward.args
        self.trainer = trainer  # what a trainer's plug-in has told focus; it is empty without a plug-in

    def decoded_text(self) -> str:
        """Returns the kind of text that slime makes of the sampled tokens: "text", or "rendered" with special tokens."""
        return "text" if self.trainer.get("skip_special_tokens") else "rendered"


class Convention:
    """The way in which one trainer calls one reward function. By default, each parameter is filled by its name."""

    is_batch = False  # one call scores many samples, and each argument is a list
    has_forms = False  # `completion` can be a text or messages, as the function wishes
    constant_form = ""  # the form of the completion, if the task does not decide it
    reply: str | None = None  # the parameter that gets the reply, if the convention has no fixed name for it
    text = ""  # the kind of text that is always scored, as a key of INPUTS in rewards/parts.py
    needs_rendered = False  # focus must send the prompt and the reply with their special tokens
    parts: Collection[str] | None = None  # the parts of a rollout that are always sent; None lets the parameters decide
    passes_ids = False  # the arguments are always made from token ids
    offers_ids = False  # the trainer passes token ids in **kwargs
    passes_row = False  # the function gets columns that its parameters do not name
    passes_metadata = False  # the function gets a dict that holds a program's output and agents
    passes_truth = False  # a parameter for the ground truth is filled also if it has a default
    truth_replaces_column = False  # the job's ground truth replaces a column with the name of its parameter
    state_is_column = False  # a column `state` replaces the state that verifiers would pass

    def __init__(self, code: RewardCode, *, fixed_form: str, is_guessed: bool) -> None:
        """fixed_form is the form that the function gets for all samples, or "".

        is_guessed says that the job names no convention.
        """
        self.code = code
        self.names: list[str] = code.signature.names
        self.fixed_form = fixed_form
        self.is_guessed = is_guessed
        # slime's parameters for a group ask for a list of samples in each convention.
        self.is_batch = self.is_batch or self.names[:2] == ["args", "samples"]
        # The reward of the plug-in for TRL gives the user's functions TRL's own form.
        self.has_forms = self.has_forms and "_focus_replies" not in self.names
        self.prepare()

    def prepare(self) -> None:
        """Sets the attributes that depend on the function."""

    @staticmethod
    def constructor_arguments(kind: type, options: Named) -> Named:
        """Returns the arguments with which a reward that is a class is made."""
        return options

    def check(self, label: str) -> None:
        """Raises Unsupported if the trainer could not call the function. label names the function in the message."""

    def truth_parameters(self) -> list[str]:
        """Returns the parameters that can get the ground truth."""
        return [name for name in self.names if name in TRUTH_NAMES]

    def truths_in_source(self) -> list[str]:
        """Returns the names under which the function reads the ground truth inside of another argument."""
        return []

    def column_parameters(self) -> set[str]:
        """Returns the parameters that only a column can fill. Without that column, each keeps its default."""
        return set()

    def unfilled_defaults(self) -> set[str]:
        """Returns the parameters whose defaults a trainer keeps if it passes only columns, although focus has a value."""
        signature = self.code.signature
        optional = STAND_INS - set(signature.missing(self.code.options))
        return optional | set(self.truth_parameters()).intersection(signature.preset)

    def score_key(self) -> object:
        """Returns the key of the score in a dict that the function returns, or None for the usual keys."""
        return self.code.options.get("reward_key")

    def text_kind(self, parts: list[str]) -> str:
        """Returns the kind of text that the function scores if it gets these parts, or "" if it gets no text."""
        if self.has_forms and self.fixed_form == TEXT:
            return "content"
        return next((kind for kind in ("messages", "text") if kind in parts), "")

    def usual_form(self, sample: Sample) -> str:
        """Returns the form that the trainer would pass. TRL passes a text for one reply to a prompt that is a text."""
        if self.constant_form:
            return self.constant_form
        return TEXT if sample.get("single") and not has_messages(sample["row"]) else MESSAGES

    def form_for(self, sample: Sample) -> str:
        """Returns the form in which the function gets the completion of a sample."""
        return self.constant_form or self.fixed_form or self.usual_form(sample)

    def form_warning(self, sample: Sample) -> str:
        """Returns a warning about the form for a sample, or ""."""
        return ""

    def passed_columns(self, row: Named, needed: Collection[str]) -> Named:
        """Returns the columns of a row that the trainer passes. needed has those that the function cannot do without."""
        return row

    def messages(self, sample: Sample) -> list[Mapping[str, object]]:
        """Returns the messages that follow the prompt."""
        return messages_of(sample, parsed=False)

    def adapt(self, values: Named, sample: Sample) -> None:
        """Changes the values that a function can ask for by name, for one sample, to what this trainer passes."""
        if self.form_for(sample) == TEXT:
            values.update(self.as_texts(sample))

    def as_texts(self, sample: Sample) -> Named:
        """Returns the values that differ for a function that gets a text in place of messages."""
        if self.usual_form(sample) == TEXT:
            return {"prompt": prompt_text(sample), "completion": sample["text"]}
        return {"completion": last_answer(self.messages(sample))}

    def adapt_batch(self, lists: Named, samples: list[Sample]) -> None:
        """Changes the lists that a function for many samples can ask for by name."""


class ByPosition(Convention):
    """A convention whose trainer passes its arguments by position, so that their names do not matter."""

    parts: Collection[str] | None = ("text",)

    def arguments(
        self, samples: list[Sample], asked: Named, of_program: Callable[[Sample], Named]
    ) -> tuple[tuple[object, ...], Named]:
        """Returns the positional and the named arguments of one call.

        asked has the named arguments that focus adds, such as `notes`. of_program returns the `output` and the `agents`
        of a program's rollout, as far as the function reads them.
        """
        raise NotImplementedError

    def with_later_parameters(self, offered: Named, asked: Named) -> Named:
        """Returns the offered values that the function names after its first two parameters, and then the asked ones."""
        return {**{name: value for name, value in offered.items() if name in self.names[2:]}, **asked}
