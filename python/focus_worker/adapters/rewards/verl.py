"""Calls a function such as `compute_score(data_source, solution_str, ground_truth, extra_info)` as verl does."""

from __future__ import annotations

import itertools
from collections.abc import Collection
from typing import TYPE_CHECKING

from ...boundary.reward_texts import Named
from .base import Convention

if TYPE_CHECKING:
    from ...runtime.messages import Sample


class Verl(Convention):
    """verl's convention for one sample."""

    has_forms = True
    passes_truth = True

    def truth_parameters(self) -> list[str]:
        return []  # verl passes the ground truth only as `ground_truth`

    def score_key(self) -> object:
        return super().score_key() or "score"  # verl only logs the other keys

    def text_kind(self, parts: list[str]) -> str:
        return "text" if "text" in parts else ""

    def passed_columns(self, row: Named, needed: Collection[str]) -> Named:
        # A column such as `score` must not replace the default of a parameter.
        return {name: row[name] for name in ("data_source", "extra_info", *needed) if name in row}

    def adapt(self, values: Named, sample: Sample) -> None:
        values["extra_info"] = extra_info(sample)
        super().adapt(values, sample)


class VerlBatch(Verl):
    """The convention of verl's batch reward manager, in which each name is in the plural."""

    is_batch = True


def extra_info(sample: Sample) -> object:
    """Returns the column extra_info with the keys that verl's reward manager adds."""
    info = sample["row"].get("extra_info") or {}
    if not isinstance(info, dict):
        return info
    # For verl, the prompt is one turn, each reply is one, and all results of a reply together are one.
    roles = (message["role"] == "assistant" for message in sample["completion"])
    turns = [is_reply for is_reply, _ in itertools.groupby(roles)]
    if turns and not turns[-1]:
        turns.pop()  # verl's tool loop ends with a reply, also at a limit, so it never counts what comes after that
    return {**info, "num_turns": 1 + len(turns), "rollout_reward_scores": {}}
