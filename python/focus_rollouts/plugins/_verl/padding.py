"""Places the padding of verl's batches. Each rank takes an equal part of a batch, and cuts it into its updates in order."""

from __future__ import annotations

import itertools
import math
from collections.abc import Container, Sequence
from typing import TYPE_CHECKING

import torch
from omegaconf import OmegaConf
from verl.trainer.ppo.padding_utils import upsample_batch_to_divisible_size
from verl.utils.seqlen_balancing import (
    calculate_workload,
    get_seqlen_balanced_partitions,
    log_seqlen_unbalance,
)

from .._settings import flat

if TYPE_CHECKING:
    from transfer_queue import KVBatchMeta
    from verl.single_controller.ray import RayWorkerGroup
    from verl.trainer.ppo.v1.trainer_base import PPOTrainer


def mini_batch_size(trainer: PPOTrainer) -> int:
    """Returns the rollouts of one update, as the user has set them."""
    settings = trainer.config.actor_rollout_ref
    return int(settings.actor.ppo_mini_batch_size * settings.rollout.n)


def spread(trainer: PPOTrainer, batch: KVBatchMeta, trained: Container[str]) -> None:
    """Spreads the padding and the blank sequences, which are short and so come together, evenly over the updates.

    After a failed or masked rollout, a few leftover sequences would otherwise get a whole update.
    trained: the keys of the sequences that have a trained token.
    """
    real = [key in trained for key in batch.keys]
    size = mini_batch_size(trainer)
    if trainer.use_critic:  # Each update of either model then consists of whole parts of this size.
        size = math.gcd(size, trainer.config.critic.ppo_mini_batch_size * trainer.config.actor_rollout_ref.rollout.n)
    steps, rest = divmod(len(real), size)
    ranks = actor_ranks(trainer)
    # A batch that cannot be divided evenly is left alone, because verl does not update the actor with it.
    if not all(real) and not rest and len(real) % (ranks * steps) == 0:
        batch.reorder(_spread_order(real, ranks, steps))


def _spread_order(real: Sequence[bool], ranks: int, steps: int) -> list[int]:
    """Returns a new order of a batch, in which the real sequences are spread evenly over the updates.

    The batch lists the sequences of one rank after the other, and each sequence stays on its rank.
    """
    own, order, turns = len(real) // ranks, [], itertools.cycle(range(steps))
    for start in range(0, len(real), own):
        dealt: list[list[int]] = [[] for _ in range(steps)]
        for place in filter(real.__getitem__, range(start, start + own)):
            dealt[next(turns)].append(place)
        padding = itertools.filterfalse(real.__getitem__, range(start, start + own))
        for rows in dealt:
            order += [*rows, *itertools.islice(padding, own // steps - len(rows))]
    return order


def filled(
    trainer: PPOTrainer, batch: KVBatchMeta, updates: Sequence[list[int]], metrics: dict[str, float]
) -> KVBatchMeta:
    """Returns the batch, padded and reordered so that verl makes exactly these updates.

    updates: the indexes of each update's sequences. Untrained sequences and padding give all updates the same size.
    """
    ranks = actor_ranks(trainer)
    batch = _padded(trainer, batch, list(map(len, updates)))
    size = len(batch) // len(updates)
    spare = iter(sorted(set(range(len(batch))).difference(*updates)))
    lengths = torch.tensor([tag["seq_len"] for tag in batch.tags])
    of_ranks: list[list[int]] = [[] for _ in range(ranks)]
    for update in updates:
        places = [*update, *itertools.islice(spare, size - len(update))]
        work = calculate_workload(lengths[places]).tolist()
        for own, share in zip(of_ranks, get_seqlen_balanced_partitions(work, ranks, equal_size=True)):
            own.extend(places[i] for i in share)
    return _reordered(batch, of_ranks, metrics)


def filled_as_shared(
    trainer: PPOTrainer, batch: KVBatchMeta, updates: Sequence[list[list[int]]], metrics: dict[str, float]
) -> KVBatchMeta:
    """Does what `filled` does, for updates that list the indexes of each rank's sequences."""
    ranks = actor_ranks(trainer)
    batch = _padded(trainer, batch, [ranks * max(map(len, shares)) for shares in updates])
    size = len(batch) // (len(updates) * ranks)
    spare = iter(sorted(set(range(len(batch))).difference(*itertools.chain(*updates))))
    of_ranks: list[list[int]] = [[] for _ in range(ranks)]
    for shares in updates:
        for own, share in zip(of_ranks, shares):
            own.extend([*share, *itertools.islice(spare, size - len(share))])
    return _reordered(batch, of_ranks, metrics)


def _padded(trainer: PPOTrainer, batch: KVBatchMeta, sizes: Sequence[int]) -> KVBatchMeta:
    """Returns the batch with enough padding for equally large updates of at least these sizes."""
    unit = math.lcm(actor_ranks(trainer), _unit(trainer))
    size = unit * math.ceil(max(len(batch) / len(sizes), *sizes) / unit)
    return upsample_batch_to_divisible_size(batch, size * len(sizes), trainer.tokenizer.eos_token_id)


def _reordered(batch: KVBatchMeta, of_ranks: list[list[int]], metrics: dict[str, float]) -> KVBatchMeta:
    metrics.update(log_seqlen_unbalance([tag["seq_len"] for tag in batch.tags], of_ranks, "global_seqlen"))
    batch.reorder([place for own in of_ranks for place in own])
    return batch


def _unit(trainer: PPOTrainer) -> int:
    """Returns a number of sequences whose multiples each model can cut into micro-batches.

    All can cut the user's mini-batch. They can also cut a batch with one micro-batch for each worker, however the
    workers divide the model. So they can cut the greatest common divisor of the two sizes, which needs less padding.
    """
    settings = trainer.config.actor_rollout_ref
    sizes = [
        settings.actor.ppo_micro_batch_size_per_gpu,
        settings.rollout.log_prob_micro_batch_size_per_gpu,
        settings.ref.log_prob_micro_batch_size_per_gpu,
    ]
    if trainer.use_critic:  # Its training engine has such settings too, in a section of its own.
        of_critic = flat(OmegaConf.to_container(trainer.config.critic, resolve=True))
        sizes += [size for name, size in of_critic.items() if name.endswith("micro_batch_size_per_gpu")]
    workers = len(_ranks_of_workers(trainer.actor_rollout_wg, "actor"))
    return math.gcd(mini_batch_size(trainer), workers * math.lcm(*filter(None, sizes)))


def actor_ranks(trainer: PPOTrainer) -> int:
    """Returns the actor's data-parallel size."""
    return max(_ranks_of_workers(trainer.actor_rollout_wg, "actor")) + 1


def critic_ranks(trainer: PPOTrainer) -> int:
    """Returns the critic's data-parallel size."""
    return max(_ranks_of_workers(trainer.critic_wg, "train")) + 1


def _ranks_of_workers(group: RayWorkerGroup, mesh: str) -> list[int]:
    """Returns the data-parallel rank of each worker."""
    answers = group._dispatch_info.get(mesh) or group._query_dispatch_info(mesh)
    # A worker of verl 0.9 answers with its rank, and one of 0.10 with a DispatchInfo.
    return [getattr(answer, "dp_rank", answer) for answer in answers]
