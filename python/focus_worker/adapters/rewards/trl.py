"""Calls a function such as `score(prompts, completions, **kwargs)` as TRL's GRPO trainer does."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from ...boundary.reward_texts import messages_of
from .base import Convention

if TYPE_CHECKING:
    from ...runtime.messages import Sample


class Trl(Convention):
    """TRL's convention: the function gets a list for the prompts, for the completions and for each column."""

    is_batch = True
    has_forms = True
    offers_ids = True

    def column_parameters(self) -> set[str]:
        return self.unfilled_defaults()

    def messages(self, sample: Sample) -> list[Mapping[str, object]]:
        # TRL takes the reasoning out of a single reply if the task has tools, or if the tokenizer brings a parser.
        return messages_of(sample, parsed=bool(sample.get("tools") or self.code.trainer.get("parses_replies")))
