"""Gives slime's updates the rules of `_updates`. slime itself deals a fixed number of whole rollouts to each, in their order."""

from __future__ import annotations

import statistics
from argparse import Namespace
from collections.abc import Sequence
from typing import Any


def missing(args: Namespace, sizes: Sequence[int], gpus: int) -> list[int]:
    """Returns the number of blank sequences to add to each rollout.

    slime needs equally many micro-batches on all ranks. If the sequences are too long to share a micro-batch, slime
    cannot make the numbers equal by itself.

    sizes: the number of sequences of each rollout.
    gpus: the number of the actor's GPUs.
    """
    blanks = [0] * len(sizes)
    if max(sizes) == 1 or args.debug_rollout_only:
        return blanks
    for start in range(0, len(sizes), args.global_batch_size):
        blanks[start] = -sum(sizes[start : start + args.global_batch_size]) % _unit(args, gpus)
    return blanks


def _unit(args: Namespace, gpus: int) -> int:
    """Returns a number of sequences whose multiples slime can schedule, whatever their lengths are."""

    def size(name: str) -> int:
        return getattr(args, name, None) or 1  # Megatron's flags differ between its versions

    unit = gpus
    stages = size("pipeline_model_parallel_size")
    # The file of --megatron-config-path can give the actor other parallel sizes. The unit then stays the number of
    # GPUs, which all of those sizes divide.
    if not getattr(args, "megatron_config_path", None):
        unit //= stages * size("tensor_model_parallel_size") * size("context_parallel_size")
    if size("virtual_pipeline_model_parallel_size") > 1:
        unit *= getattr(args, "microbatch_group_size_per_vp_stage", None) or stages
    return unit if args.use_dynamic_batch_size else unit * size("micro_batch_size")


def log_each_rollout_once(samples: Sequence[Any]) -> None:
    """Makes slime's metric `raw_reward`, which is a mean over sequences, count each rollout once.

    All sequences but the last of a rollout get the mean reward, which does not move the metric.
    """
    last = {sample.rollout_id: sample for sample in samples}
    mean = statistics.fmean(sample.reward for sample in last.values())
    for sample in samples:
        # miles reads the key from all samples if the first one has it.
        is_last = sample is last[sample.rollout_id]
        sample.metadata["raw_reward"] = sample.metadata.get("raw_reward", sample.reward) if is_last else mean
