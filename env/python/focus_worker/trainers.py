"""Makes the objects that trainers pass to a reward."""

from __future__ import annotations

import enum
import itertools
import sys
from types import SimpleNamespace
from typing import Any


class SlimeSample(SimpleNamespace):
    """Stands in for slime's Sample if the reward has not imported slime."""

    class Status(str, enum.Enum):
        PENDING = "pending"
        COMPLETED = "completed"
        TRUNCATED = "truncated"
        ABORTED = "aborted"
        FAILED = "failed"

    def __reduce__(self) -> tuple[Any, ...]:
        return SimpleNamespace, (), {**vars(self), "status": self.status.value}  # another process cannot import this module


def slime_sample(index: int, sample: dict[str, Any], prompt: str, response: str) -> Any:
    kind: Any = getattr(sys.modules.get("slime.utils.types") or sys.modules.get("miles.utils.types"), "Sample", SlimeSample)
    return kind(
        index=index,
        prompt=prompt,
        response=response,
        label=sample["truth"],
        metadata=sample["row"].get("metadata") or {},
        tokens=sample["prompt_ids"] + sample["ids"],
        response_length=len(sample["ids"]),
        reward=None,
        status=kind.Status.TRUNCATED if sample.get("truncated") else kind.Status.COMPLETED,
    )


def trainer_state(given: dict[str, Any] | None) -> SimpleNamespace:
    """Returns a stand-in for the TrainerState of transformers before the first step, with the values that the job gives."""
    first = {"global_step": 0, "epoch": 0.0, "max_steps": 1, "num_train_epochs": 1, "num_input_tokens_seen": 0, "log_history": []}
    return SimpleNamespace(**{**first, "is_world_process_zero": True, "is_local_process_zero": True, **(given or {})})


def verl_extra_info(sample: dict[str, Any]) -> Any:
    """Returns the column extra_info with what verl's reward manager adds. The prompt is a turn, and so are all results of one reply."""
    info = sample["row"].get("extra_info") or {}
    if not isinstance(info, dict):
        return info
    turns = [by_model for by_model, _ in itertools.groupby(message["role"] == "assistant" for message in sample["completion"])]
    return {**info, "num_turns": 1 + len(turns), "rollout_reward_scores": {}}
