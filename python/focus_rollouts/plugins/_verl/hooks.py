"""Joins verl's trainer with the manager of its rollouts. verl tells a manager nothing of the training, and takes no metrics from it."""

from __future__ import annotations

import functools
from contextlib import AbstractContextManager
from typing import TYPE_CHECKING, Protocol

from verl.utils.debug import marked_timer

from .. import _releases
from .._jobfile import refuse
from .._player import Player
from .images import image_problems
from .packs import Packs
from .updates import HasUpdates, critic_problems
from .uses import of_trainer

if TYPE_CHECKING:
    from transfer_queue import KVBatchMeta
    from verl.experimental.agent_loop import AgentLoopManager
    from verl.trainer.ppo.v1.trainer_base import PPOTrainer


class Manager(HasUpdates, Protocol):
    """The part of `FocusManager` that the hooks use."""

    _player: Player
    _packs: Packs

    def _training(self, trainer: PPOTrainer) -> AbstractContextManager[None]: ...

    def _take_metrics(self, partition: str, prefix: str) -> dict[str, float]: ...


def _for_rewards(trainer: PPOTrainer) -> dict[str, int]:
    """Returns the facts about the training that rewards get."""
    told = {"max_steps": trainer.total_training_steps}
    if trainer.steps_per_epoch is None:  # The loader of data.custom_dataloader need not have a length.
        return told
    return told | {"steps_per_epoch": trainer.steps_per_epoch, "num_train_epochs": trainer.config.trainer.total_epochs}


def install(trainer_class: type[PPOTrainer], manager_class: type[Manager]) -> None:
    """Wraps four methods of verl's trainer, to give the manager facts about the training and to log its metrics.

    The methods are unchanged for a trainer with another class of manager.
    """
    fit, compute_metrics, validate = trainer_class.fit, trainer_class._compute_metrics, trainer_class._validate
    prepare_step = trainer_class.prepare_step

    def played(trainer: PPOTrainer, partition: str, prefix: str) -> dict[str, float]:
        manager = trainer.agent_loop_manager
        return manager._take_metrics(partition, prefix) if isinstance(manager, manager_class) else {}

    @functools.wraps(fit)
    def tell_and_fit(
        trainer: PPOTrainer, agent_loop_manager: AgentLoopManager, *args: object, **more: object
    ) -> object:
        if not isinstance(agent_loop_manager, manager_class):
            return fit(trainer, agent_loop_manager, *args, **more)
        _releases.require(_releases.VERL, *of_trainer(trainer, agent_loop_manager))
        refuse("verl", image_problems(trainer, agent_loop_manager._player.file))
        if agent_loop_manager._player.file.split:  # Only now are the ranks of the workers known.
            refuse("verl", critic_problems(trainer))
        agent_loop_manager._player.trainer = _for_rewards(trainer)
        agent_loop_manager._packs.start(trainer)
        with agent_loop_manager._training(trainer):
            return fit(trainer, agent_loop_manager, *args, **more)

    @functools.wraps(prepare_step)
    def prepare_and_time(trainer: PPOTrainer, *args: object, **more: object) -> object:
        if not isinstance(trainer.agent_loop_manager, manager_class):
            return prepare_step(trainer, *args, **more)
        # FocusManager generates within `prepare_step`, so that time is added to verl's timer `gen`. verl's own manager
        # only submits the prompts there, so verl starts the timer later.
        with marked_timer("gen", trainer.timing_raw, color="red"):
            return prepare_step(trainer, *args, **more)

    @functools.wraps(compute_metrics)
    def compute_and_add(
        trainer: PPOTrainer, batch: KVBatchMeta, metrics: dict[str, object], *args: object, **more: object
    ) -> object:
        metrics.update(played(trainer, "train", ""))
        result = compute_metrics(trainer, batch, metrics, *args, **more)
        if isinstance(trainer.agent_loop_manager, manager_class):
            metrics.update(trainer.agent_loop_manager._updates.mean_rewards(batch.keys))
            metrics.update(trainer.agent_loop_manager._packs.take_metrics())
        return result

    @functools.wraps(validate)
    def validate_and_add(trainer: PPOTrainer, *args: object, **more: object) -> object:
        return validate(trainer, *args, **more) | played(trainer, "val", "val-aux/")

    trainer_class.fit = tell_and_fit
    trainer_class.prepare_step = prepare_and_time
    trainer_class._compute_metrics = compute_and_add
    trainer_class._validate = validate_and_add
