"""Calls a function such as `reward_func(queries, prompts, labels)` as OpenRLHF does."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...boundary.reward_texts import Named, rendered
from .base import TEXT_PARTS, Convention

if TYPE_CHECKING:
    from ...runtime.messages import Sample


class OpenRLHF(Convention):
    """OpenRLHF's convention: each query is a prompt and its reply as one text, with the special tokens."""

    is_batch = True
    text = "query"
    needs_rendered = True
    parts = TEXT_PARTS

    def adapt(self, values: Named, sample: Sample) -> None:
        prompt, reply = rendered(sample)
        values.update(prompt=prompt, completion=reply, completions=reply, query=sample.get("chosen", prompt + reply))
        if sample.get("truth_column"):  # the column that the job has chosen comes before a column `label`
            values["label"] = sample["truth"]
