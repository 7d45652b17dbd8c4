"""Makes the objects that trainers pass to a reward."""

from __future__ import annotations

import enum
import itertools
import re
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
        # Another process cannot import this module.
        return SimpleNamespace, (), {**vars(self), "status": self.status.value}


def slime_sample(index: int, sample: dict[str, Any], prompt: str, response: str) -> Any:
    kind: Any = getattr(
        sys.modules.get("slime.utils.types") or sys.modules.get("miles.utils.types"), "Sample", SlimeSample
    )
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


def easyr1_input(sample: dict[str, Any]) -> dict[str, Any]:
    return {"response": sample["text"], "response_length": len(sample["ids"]), "ground_truth": sample["truth"]}


def easyr1_type(module: object, names: list[str]) -> str:
    """Returns "batch" or "sequential". A file from before EasyR1 had REWARD_TYPE tells it by the name of its parameter."""
    return str(getattr(module, "REWARD_TYPE", "sequential" if names[:1] == ["reward_input"] else "batch"))


def default_state() -> dict[str, Any]:
    return {"epoch": 0.0, "max_steps": 1, "num_train_epochs": 1, "num_input_tokens_seen": 0, "log_history": []}


def known_state(trainer: dict[str, Any], step: int) -> dict[str, Any]:
    known = {name: trainer[name] for name in ("max_steps", "num_train_epochs") if trainer.get(name)}
    if trainer.get("steps_per_epoch"):
        known["epoch"] = step / trainer["steps_per_epoch"]
    return {**known, "global_step": step}


def trainer_state(trainer: dict[str, Any], step: int, given: dict[str, Any] | None) -> SimpleNamespace:
    """Returns a stand-in for the TrainerState of transformers. The values that the job gives come before those of the trainer."""
    ranks = {"is_world_process_zero": True, "is_local_process_zero": True}
    return SimpleNamespace(**{**default_state(), **ranks, **known_state(trainer, step), **(given or {})})


def unknown_state(trainer: dict[str, Any], given: dict[str, Any] | None, source: str) -> str:
    """Lists the fields of trainer_state that a function seems to read, and that keep their defaults."""
    unknown = default_state().keys() - known_state(trainer, 0).keys() - set(given or ())
    return ", ".join(
        name for name in sorted(unknown) if "trainer_state" in source and re.search(rf"(?<!self)\.{name}\b", source)
    )


def verl_extra_info(sample: dict[str, Any]) -> Any:
    """Returns the column extra_info with what verl's reward manager adds. The prompt is a turn, and so are all results of one reply."""
    info = sample["row"].get("extra_info") or {}
    if not isinstance(info, dict):
        return info
    turns = [
        by_model
        for by_model, _ in itertools.groupby(message["role"] == "assistant" for message in sample["completion"])
    ]
    return {**info, "num_turns": 1 + len(turns), "rollout_reward_scores": {}}
