"""Calls a function such as `custom_rm(args, sample)` as slime and its fork Miles do."""

from __future__ import annotations

import enum
import re
import sys
from collections.abc import Callable
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

from ...boundary.reward_texts import Named, rendered, text_as
from .base import ByPosition

if TYPE_CHECKING:
    from ...runtime.messages import Sample


class SlimeSample(SimpleNamespace):
    """Stands in for slime's Sample if the reward has not imported slime."""

    class Status(str, enum.Enum):
        PENDING = "pending"
        COMPLETED = "completed"
        TRUNCATED = "truncated"
        ABORTED = "aborted"
        FAILED = "failed"

    def __reduce__(self) -> tuple[object, ...]:
        # Another process cannot import this module.
        return SimpleNamespace, (), {**vars(self), "status": self.status.value}


class Slime(ByPosition):
    """slime's convention: the function gets the trainer's settings, and one Sample or a list of them."""

    needs_rendered = True
    parts = ("prompt", "text")
    passes_ids = True
    passes_row = True
    passes_metadata = True

    def prepare(self) -> None:
        self.text = self.code.decoded_text()

    def truths_in_source(self) -> list[str]:
        return ["sample.label"] if re.search(r"\bsample\.label\b", self.code.source) else []

    def arguments(
        self, samples: list[Sample], asked: Named, of_program: Callable[[Sample], Named]
    ) -> tuple[tuple[object, ...], Named]:
        made = [self.slime_sample(index, sample) for index, sample in enumerate(samples)]
        for one, sample in zip(made, samples):
            if isinstance(one.metadata, dict):
                one.metadata = {**of_program(sample), **one.metadata}
        settings = SimpleNamespace(**{**self.code.trainer.get("args", {}), **self.code.options})
        return (settings, made if self.is_batch else made[0]), asked

    def slime_sample(self, index: int, sample: Sample) -> Any:
        """Returns a sample as an object of slime's class Sample, or of its stand-in."""
        module = sys.modules.get("slime.utils.types") or sys.modules.get("miles.utils.types")
        kind: Any = getattr(module, "Sample", SlimeSample)
        return kind(
            index=index,
            prompt=rendered(sample)[0],
            response=text_as(self.text, sample),
            label=sample["truth"],
            metadata=sample["row"].get("metadata") or {},
            tokens=sample["prompt_ids"] + sample["ids"],
            response_length=len(sample["ids"]),
            reward=None,
            status=kind.Status.TRUNCATED if sample.get("truncated") else kind.Status.COMPLETED,
        )
