"""Places the padding of verl's batches. Each rank takes an equal part of a batch, and cuts it into its updates in order."""

from __future__ import annotations

import itertools
import math
from collections.abc import Sequence
from typing import TYPE_CHECKING

import torch
from verl.trainer.ppo.padding_utils import upsample_batch_to_divisible_size
from verl.utils.seqlen_balancing import (
    calculate_workload,
    get_seqlen_balanced_partitions,
    log_seqlen_unbalance,
)

if TYPE_CHECKING:
    from transfer_queue import KVBatchMeta
    from verl.trainer.ppo.v1.trainer_base import PPOTrainer


def mini_batch_size(trainer: PPOTrainer) -> int:
    """Returns the rollouts of one update, as the user has set them."""
    settings = trainer.config.actor_rollout_ref
    return int(settings.actor.ppo_mini_batch_size * settings.rollout.n)


def spread(trainer: PPOTrainer, batch: KVBatchMeta) -> None:
    """Spreads the padding sequences, which verl puts last, evenly over the updates.

    After a failed rollout, a few leftover sequences would otherwise get a whole update.
    """
    real = [not tag.get("is_padding") for tag in batch.tags]
    steps, rest = divmod(len(real), mini_batch_size(trainer))
    ranks = max(_ranks_of_workers(trainer)) + 1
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
    ranks = max(_ranks_of_workers(trainer)) + 1
    unit = math.lcm(ranks, _unit(trainer))
    needed = max(len(batch) / len(updates), *map(len, updates))
    size = unit * math.ceil(needed / unit)
    batch = upsample_batch_to_divisible_size(batch, size * len(updates), trainer.tokenizer.eos_token_id)
    spare = iter(sorted(set(range(len(batch))).difference(*updates)))
    lengths = torch.tensor([tag["seq_len"] for tag in batch.tags])
    of_ranks: list[list[int]] = [[] for _ in range(ranks)]
    for update in updates:
        places = [*update, *itertools.islice(spare, size - len(update))]
        work = calculate_workload(lengths[places]).tolist()
        for own, share in zip(of_ranks, get_seqlen_balanced_partitions(work, ranks, equal_size=True)):
            own.extend(places[i] for i in share)
    metrics.update(log_seqlen_unbalance(lengths.tolist(), of_ranks, "global_seqlen"))
    batch.reorder([place for own in of_ranks for place in own])
    return batch


def _unit(trainer: PPOTrainer) -> int:
    """Returns a number of sequences whose multiples the actor and the reference model can cut into micro-batches.

    Both can cut the user's mini-batch. They can also cut a batch with one micro-batch for each worker, however the
    workers divide the model. So they can cut the greatest common divisor of the two sizes, which needs less padding.
    """
    settings = trainer.config.actor_rollout_ref
    sizes = [
        settings.actor.ppo_micro_batch_size_per_gpu,
        settings.rollout.log_prob_micro_batch_size_per_gpu,
        settings.ref.log_prob_micro_batch_size_per_gpu,
    ]
    workers = len(_ranks_of_workers(trainer))
    return math.gcd(mini_batch_size(trainer), workers * math.lcm(*filter(None, sizes)))


def _ranks_of_workers(trainer: PPOTrainer) -> list[int]:
    """Returns the data-parallel rank of each worker."""
    group = trainer.actor_rollout_wg
    answers = group._dispatch_info.get("actor") or group._query_dispatch_info("actor")
    # A worker of verl 0.9 answers with its rank, and one of 0.10 with a DispatchInfo.
    return [getattr(answer, "dp_rank", answer) for answer in answers]
