"""Calls a function such as `score(response, answer)`, which gets one reply as a text."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...boundary.reward_texts import TEXT, Named, prompt_text, text_as
from .base import Convention
from .names import STAND_INS, TEXT_NAMES, asks_for_episode, replies_of

if TYPE_CHECKING:
    from ...runtime.messages import Sample


class Plain(Convention):
    """focus's own convention: one parameter gets the reply, and the others get the ground truth or a column."""

    constant_form = TEXT
    truth_replaces_column = True
    state_is_column = True

    def prepare(self) -> None:
        replies = replies_of(self.code.signature)
        # If no name is known, the job has named the convention. Then the order of the parameters counts.
        self.goes_by_order = not replies and not asks_for_episode(self.code.signature)
        self.reply = next(iter(self.names if self.goes_by_order else replies), None)
        self.has_forms = self.reply == "completion"
        if self.reply:
            self.text = self.reply_text()
        self.needs_rendered = self.text == "rendered"

    def reply_text(self) -> str:
        """Returns the kind of text that the parameter for the reply gets."""
        # The rewards of slime's rm_hub have these parameters, and deepscaler among them looks for </think>.
        if self.code.trainer.get("name") == "slime" and self.names[:2] == ["response", "label"]:
            return self.code.decoded_text()
        return "text" if self.reply in TEXT_NAMES else "answer"

    def truth_parameters(self) -> list[str]:
        return self.names[1:2] if self.goes_by_order else super().truth_parameters()

    def column_parameters(self) -> set[str]:
        preset: set[str] = self.code.signature.preset
        return preset & ({*STAND_INS, *self.truth_parameters()[1:]} - {self.reply})

    def adapt(self, values: Named, sample: Sample) -> None:
        row = sample["row"]
        values["prompt"] = row.get("prompt", prompt_text(sample))
        values.update({name: row[name] for name in ("completion", "info", "extra_info") if name in row})
        if self.reply:
            values[self.reply] = text_as(self.text, sample)
