"""Makes the argument `trainer_state`, which TRL and ms-swift pass to a reward for many samples."""

from __future__ import annotations

import re
from types import SimpleNamespace
from typing import Any

from ..adapters.rewards.base import RewardCode
from ..boundary.reward_texts import Named
from .truths import may_read


def default_state() -> Named:
    return {"epoch": 0.0, "max_steps": 1, "num_train_epochs": 1, "num_input_tokens_seen": 0, "log_history": []}


def known_state(code: RewardCode, step: int) -> Named:
    """Returns the fields that follow from the step, and from what the trainer's plug-in has told focus."""
    trainer = code.trainer
    known = {name: trainer[name] for name in ("max_steps", "num_train_epochs") if trainer.get(name)}
    if trainer.get("steps_per_epoch"):
        known["epoch"] = step / trainer["steps_per_epoch"]
    return {**known, "global_step": step}


def given_state(code: RewardCode) -> Any:
    """Returns the fields that the job sets in reward.args.trainer_state."""
    return code.options.get("trainer_state") or {}


def trainer_state(code: RewardCode, step: int) -> SimpleNamespace:
    """Returns a stand-in for the TrainerState of transformers. The job's values replace the trainer's."""
    ranks = {"is_world_process_zero": True, "is_local_process_zero": True}
    return SimpleNamespace(**{**default_state(), **ranks, **known_state(code, step), **given_state(code)})


def reads_state(code: RewardCode) -> bool:
    """Says whether a function may read trainer_state. Many have the parameter only because TRL passes it."""
    is_parameter = "trainer_state" in code.signature.names
    return "'trainer_state'" in code.source or is_parameter and may_read(code.source, "trainer_state")


def unknown_state(code: RewardCode) -> str:
    """Lists the fields of trainer_state that a function seems to read, and that keep their defaults."""
    unknown = default_state().keys() - known_state(code, 0).keys() - set(given_state(code))
    if not reads_state(code):
        return ""
    return ", ".join(name for name in sorted(unknown) if re.search(rf"(?<!self)\.{name}\b", code.source))
