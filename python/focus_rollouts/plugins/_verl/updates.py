"""Gives verl's updates the rules of `_updates`. verl itself makes an update for each fixed number of sequences."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import functools
import math
import statistics
from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, Any, Protocol

import torch
import transfer_queue as tq

from ..._models._replacing import replaced
from .._jobfile import JobFile, refuse
from .._passes import Sorted
from .._updates import Part, by_rollout, by_weight, count_as_groups, count_rollouts, deal
from . import critic, loss, padding, shares
from .carried import Carried
from .packs import Packs
from .settings import MicroBatch, split_batch_problems, split_critic_problems

if TYPE_CHECKING:
    from transfer_queue import KVBatchMeta
    from verl.single_controller.ray import RayWorkerGroup
    from verl.trainer.ppo.v1.trainer_base import PPOTrainer

# Only these values of loss_agg_mode need factors. The others divide by the user's number of rollouts, or by nothing.
_FACTORS = {"token-mean": by_weight, "seq-mean-token-mean": by_rollout}


@dataclasses.dataclass(frozen=True)
class _Row:
    part: Part
    reward: float
    target: float
    weights: torch.Tensor  # The weight of each token of the response.


class Updates:
    """Knows the training sequences of one step of verl by their keys, and which update trains each of them."""

    def __init__(self, file: JobFile, packs: Packs) -> None:
        self._file, self._packs = file, packs
        self._rows: dict[str, _Row] = {}
        # The keys of each update's sequences. The list is empty if verl divides the batch itself.
        self._dealt: list[list[str]] = []
        self._is_plain = True  # True if each rollout is one sequence of a group. verl's own loss is then right.

    def add(self, key: str, carried: Carried) -> None:
        group, session, _ = key.rsplit("_", 2)
        part = Part(group, int(session), carried.trained, carried.weight)
        weights = torch.tensor(carried.weights, dtype=torch.float32)
        self._rows[key] = _Row(part, carried.reward, carried.target, weights)

    def clear(self) -> None:
        self._rows.clear()

    def targets(self) -> dict[str, float]:
        return {key: row.target for key, row in self._rows.items()}

    def mean_rewards(self, keys: Iterable[str]) -> dict[str, float]:
        """Returns verl's metrics of the mean reward, with each rollout counted once. verl's own means count a
        rollout once more for each fold.
        """
        rewards = {row.part.rollout: row.reward for key in keys if (row := self._rows.get(key))}
        if not rewards:
            return {}
        return dict.fromkeys(("critic/score/mean", "critic/rewards/mean"), statistics.fmean(rewards.values()))

    def balance(
        self, trainer: PPOTrainer, batch: KVBatchMeta, metrics: dict[str, float], usual: Callable[[], KVBatchMeta]
    ) -> KVBatchMeta:
        """Returns the batch with its padding, in the order of its ranks and updates."""
        parts = [self._rows[key].part for key in batch.keys]
        rollouts = count_rollouts(parts)
        if self._file.tree:
            rollouts = count_as_groups(parts, trainer.config.actor_rollout_ref.rollout.n)
        self._is_plain = not self._file.tree and rollouts == len(parts)
        if not self._is_plain:
            refuse("verl", split_batch_problems(trainer.config) | critic_problems(trainer))
        elif not (self._packs.estimate and _has_same_updates(trainer)):
            self._dealt = []
            batch = usual()
            padding.spread(trainer, batch, {key for key, row in self._rows.items() if row.part.tokens})
            return batch
        count = math.ceil(rollouts / padding.mini_batch_size(trainer))
        places = deal(parts, count) or [[]]  # verl calls its workers also if no token is trained
        self._dealt = [[batch.keys[place] for place in update] for update in places]
        if shared := self._shared(trainer, batch, places):
            return padding.filled_as_shared(trainer, batch, shared, metrics)
        return padding.filled(trainer, batch, places, metrics)

    def train(
        self, trainer: PPOTrainer, batch: KVBatchMeta, usual: Callable[[KVBatchMeta], KVBatchMeta]
    ) -> KVBatchMeta:
        """Makes the actor's updates that `balance` has dealt."""
        loss.allow_padding(trainer)
        if not self._dealt:
            return usual(batch)
        factors = {} if self._is_plain else self._factors(trainer.config.actor_rollout_ref.actor.loss_agg_mode)
        batch = loss.weigh(trainer, batch, factors, {key: self._rows[key].weights for key in factors})
        with _sized(trainer, "actor_rollout_wg", len(batch) // len(self._dealt)):
            return usual(batch)

    def train_critic(
        self, trainer: PPOTrainer, batch: KVBatchMeta, usual: Callable[[KVBatchMeta], KVBatchMeta]
    ) -> KVBatchMeta:
        """Makes the same updates of the critic. Its loss needs no factors, because its jobs have no weights."""
        if not self._dealt:
            return usual(batch)
        with _sized(trainer, "critic_wg", len(batch) // len(self._dealt)):
            return usual(batch)

    def _shared(self, trainer: PPOTrainer, batch: KVBatchMeta, updates: Sequence[list[int]]) -> list[list[list[int]]]:
        """Returns the sequences of each rank in each update, or nothing if the actor would not pack them."""
        if not (self._packs.estimate and any(updates)):
            return []
        stored = tq.kv_batch_get(keys=batch.keys, partition_id=batch.partition_id, select_fields=["input_ids"])
        ids = [row.numpy() for row in stored["input_ids"].unbind()]

        def as_tree(places: list[int]) -> Sorted[int]:
            return Sorted(places, [ids[place] for place in places])

        whole = as_tree([place for update in updates for place in update])
        actor = trainer.config.actor_rollout_ref.actor
        size = MicroBatch(actor.use_dynamic_bsz, actor.ppo_max_token_len_per_gpu, actor.ppo_micro_batch_size_per_gpu)
        if not whole.cheaper(whole.cut(size.pack_limit(max(map(len, ids)))), 1, self._packs.estimate):
            return []
        found = []
        for update in updates:
            groups = collections.defaultdict(list)
            for place in update:
                groups[self._rows[batch.keys[place]].part.group].append(place)
            found.append(shares.of_ranks(list(map(as_tree, groups.values())), padding.actor_ranks(trainer)))
        return found

    def _factors(self, mode: str) -> dict[str, float]:
        found: dict[str, float] = {}
        for keys in self._dealt:
            parts = [self._rows[key].part for key in keys]
            factors = _FACTORS[mode](parts) if mode in _FACTORS else [1.0] * len(parts)
            found.update(zip(keys, factors))
        return found


def critic_problems(trainer: PPOTrainer) -> dict[str, object]:
    """Returns why the critic cannot make the updates that `balance` deals, for `refuse`."""
    if not trainer.use_critic:
        return {}
    return split_critic_problems(trainer.config, padding.actor_ranks(trainer), padding.critic_ranks(trainer))


def _has_same_updates(trainer: PPOTrainer) -> bool:
    """Says whether a critic divides a batch as the actor does. Otherwise no order keeps the groups whole for both."""
    return not trainer.use_critic or (
        trainer.config.critic.ppo_mini_batch_size == trainer.config.actor_rollout_ref.actor.ppo_mini_batch_size
        and padding.critic_ranks(trainer) == padding.actor_ranks(trainer)
    )


class HasUpdates(Protocol):
    """The part of `FocusManager` that the wrapped methods of verl's trainer use to make their updates."""

    _updates: Updates

    def _take(self, keys: Sequence[str], step: int) -> None: ...


class _SizedWorkers:
    """Stands for the workers during an update, because verl sets the size of a mini-batch right before it calls them."""

    def __init__(self, workers: RayWorkerGroup, size: int) -> None:
        self._workers = workers
        self._size = size

    def __getattr__(self, name: str) -> Any:
        return getattr(self._workers, name)

    def update_actor(self, batch: KVBatchMeta) -> Any:
        return self._workers.update_actor(self._resized(batch))

    def train_mini_batch(self, batch: KVBatchMeta) -> Any:
        """The workers of the critic have this name for their update."""
        return self._workers.train_mini_batch(self._resized(batch))

    def _resized(self, batch: KVBatchMeta) -> KVBatchMeta:
        # global_batch_size stays the user's number of rollouts, by which the modes seq-mean-* divide.
        batch.extra_info["mini_batch_size"] = self._size
        batch.extra_info["dataloader_kwargs"]["shuffle"] = False  # Shuffling would move sequences to other updates.
        return batch


def _sized(trainer: PPOTrainer, attribute: str, size: int) -> contextlib.AbstractContextManager[None]:
    """Lets the workers in this attribute of the trainer make updates of `size` sequences."""
    return replaced(trainer, attribute, _SizedWorkers(getattr(trainer, attribute), size))


def install(trainer_class: type[PPOTrainer], manager_class: type[HasUpdates]) -> None:
    """Wraps four methods of the trainer, because verl has no hook between its choice of groups and the update."""
    balance, update = trainer_class._balance_batch, trainer_class._update_actor
    compute_advantage, update_critic = trainer_class._compute_advantage, trainer_class._update_critic

    @functools.wraps(balance)
    def deal_and_balance(
        trainer: PPOTrainer, batch: KVBatchMeta, metrics: dict[str, float], *args: object, **more: object
    ) -> KVBatchMeta:
        usual = functools.partial(balance, trainer, batch, metrics, *args, **more)
        if not isinstance(trainer.agent_loop_manager, manager_class):
            return usual()
        trainer.agent_loop_manager._take(batch.keys, trainer.global_steps)
        return trainer.agent_loop_manager._updates.balance(trainer, batch, metrics, usual)

    @functools.wraps(update)
    def update_as_dealt(trainer: PPOTrainer, batch: KVBatchMeta, metrics: dict[str, float]) -> KVBatchMeta:
        usual = functools.partial(update, trainer, metrics=metrics)
        if not isinstance(trainer.agent_loop_manager, manager_class):
            return usual(batch)
        return trainer.agent_loop_manager._updates.train(trainer, batch, usual)

    @functools.wraps(compute_advantage)
    def estimate_from_targets(trainer: PPOTrainer, batch: KVBatchMeta, metrics: dict[str, float]) -> KVBatchMeta:
        batch = compute_advantage(trainer, batch, metrics)  # It also applies `rollout_correction` to the masks.
        if not (trainer.use_critic and isinstance(trainer.agent_loop_manager, manager_class)):
            return batch
        return critic.estimate(batch, trainer.agent_loop_manager._updates.targets(), trainer.config.algorithm.lam)

    @functools.wraps(update_critic)
    def update_critic_as_dealt(trainer: PPOTrainer, batch: KVBatchMeta, metrics: dict[str, float]) -> KVBatchMeta:
        usual = functools.partial(update_critic, trainer, metrics=metrics)
        if not isinstance(trainer.agent_loop_manager, manager_class):
            return usual(batch)
        return trainer.agent_loop_manager._updates.train_critic(trainer, batch, usual)

    trainer_class._compute_advantage = estimate_from_targets
    trainer_class._update_critic = update_critic_as_dealt
    trainer_class._balance_batch = deal_and_balance
    trainer_class._update_actor = update_as_dealt
