"""Calls a function such as `score(prompt, completions, prompt_ids, completion_ids, **kwargs)` as AReaL does."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...boundary.reward_texts import Named, rendered
from .base import TEXT_PARTS, Convention

if TYPE_CHECKING:
    from ...runtime.messages import Sample


class AReaL(Convention):
    """AReaL's convention: the prompt and the reply of one sample are texts with their special tokens."""

    text = "rendered"
    needs_rendered = True
    parts = TEXT_PARTS
    offers_ids = True
    state_is_column = True

    def adapt(self, values: Named, sample: Sample) -> None:
        prompt, reply = rendered(sample)
        values.update(prompt=prompt, completion=reply, completions=reply)
        values.setdefault("query", prompt + reply)
