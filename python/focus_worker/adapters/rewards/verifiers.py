"""Calls a function such as `score(prompt, completion, answer, state, **kwargs)` as a rubric of verifiers does."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from ...boundary.reward_texts import MESSAGES, TEXT, Named, prompt_text, text_as
from .base import Convention

if TYPE_CHECKING:
    from ...runtime.messages import Sample


class Verifiers(Convention):
    """The convention of verifiers: the function gets the prompt, the completion and the state of one sample."""

    has_forms = True

    def prepare(self) -> None:
        # Without its **kwargs, focus would have taken such a function for a plain one.
        self.is_plain_but_for_keywords = self.is_guessed and self.code.signature.keywords and "state" not in self.names

    def adapt(self, values: Named, sample: Sample) -> None:
        if isinstance(info := values["info"], str):
            values["info"] = json.loads(info)
        super().adapt(values, sample)

    def as_texts(self, sample: Sample) -> Named:
        # **kwargs must not change what `completion: str` gets.
        if self.is_plain_but_for_keywords and self.usual_form(sample) == MESSAGES:
            return {"prompt": sample["row"].get("prompt", prompt_text(sample)), "completion": text_as("answer", sample)}
        return super().as_texts(sample)

    def form_warning(self, sample: Sample) -> str:
        if not self.is_plain_but_for_keywords or self.form_for(sample) == MESSAGES:
            return ""
        if self.usual_form(sample) == TEXT and sample["text"].strip() != text_as("answer", sample).strip():
            return (
                "gets the reply with its reasoning only because it has **kwargs, as in verifiers. "
                "Set reward.text to reply, or to answer for the reply without its reasoning"
            )
        return ""
