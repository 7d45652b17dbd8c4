"""Calls a function such as `compute_score(reward_inputs)` as EasyR1 does."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from ...boundary.reward_texts import Named
from ...runtime.calls import Unsupported
from .base import ByPosition
from .names import ON_REQUEST

if TYPE_CHECKING:
    from ...runtime.messages import Sample


class EasyR1(ByPosition):
    """EasyR1's convention: the function gets a dict for each sample, and returns its score under "overall"."""

    passes_ids = True

    def prepare(self) -> None:
        # In a file from before EasyR1 had REWARD_TYPE, the name of the parameter tells the type.
        by_name = "sequential" if self.names[:1] == ["reward_input"] else "batch"
        self.reward_type = str(getattr(self.code.module, "REWARD_TYPE", by_name))
        self.is_batch = self.is_batch or self.reward_type == "batch"

    def check(self, label: str) -> None:
        if self.reward_type not in ("batch", "sequential"):
            raise Unsupported(f"{label}: REWARD_TYPE is {self.reward_type!r}; it can be batch or sequential")
        missing = self.code.signature.missing({*self.names[:1], *self.code.options, "pictures", *ON_REQUEST})
        if missing:
            raise Unsupported(
                f"{label} needs {', '.join(missing)}. Set in reward.args what EasyR1 has in reward_function_kwargs"
            )

    def truths_in_source(self) -> list[str]:
        return ["ground_truth"] if "'ground_truth'" in self.code.source else []

    def score_key(self) -> object:
        return "overall"

    def arguments(
        self, samples: list[Sample], asked: Named, of_program: Callable[[Sample], Named]
    ) -> tuple[tuple[object, ...], Named]:
        inputs = [
            {"response": sample["text"], "response_length": len(sample["ids"]), "ground_truth": sample["truth"]}
            for sample in samples
        ]
        return (inputs if self.is_batch else inputs[0],), {**asked, **self.code.options}
