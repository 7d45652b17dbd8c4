"""Finds the sequences that an update can do without, because they add nothing to its gradient."""

from __future__ import annotations

import inspect
from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np
import torch
import trl
from accelerate.utils import DistributedType

from .. import _releases
from .._samples import Sample
from .internals import METHODS_BEFORE_THE_LOSS, METHODS_OF_THE_LOSS, Internals

if TYPE_CHECKING:
    from accelerate import Accelerator
    from trl import GRPOTrainer

# Each term of these losses is a multiple of its advantage, and their divisors do not depend on the sequences of a
# forward pass.
_LOSSES = ("dapo", "cispo", "vespo", "dr_grpo", "grpo", "sapo", "luspo")
_KNOWN_MODULES = ("trl.trainer.grpo_trainer", "transformers.trainer", "focus_rollouts.plugins.")
# At least so many trained tokens are kept for the check of logprobs. With them it finds a lost prompt even at its
# highest tolerance.
_CHECKED_TOKENS = 128


def may_skip(trainer: GRPOTrainer) -> bool:
    """Says whether a sequence whose advantages are all 0 is known to have no effect on an update."""
    release = tuple(map(int, trl.__version__.split(".")[:2]))
    return all(
        [
            release <= _releases.TRL[0].newest,  # A later release of TRL may have another term in its loss.
            trainer.loss_type in _LOSSES,
            trainer.beta == 0,
            not Internals(trainer).has_entropy_bonus,
            trainer.top_entropy_quantile == 1,  # All tokens of a pass decide the threshold of top_entropy_quantile.
            not trainer.aux_loss_enabled,
            not trainer.args.neftune_noise_alpha,  # the longest row of a pass decides the size of the noise
            not _has_separate_experts(trainer.model),
            all(_is_known(trainer, name) for name in (*METHODS_BEFORE_THE_LOSS, *METHODS_OF_THE_LOSS)),
        ]
    )


def needed(rows: Sequence[Sample]) -> list[Sample]:
    """Returns the sequences that the model must compute.

    These are all sequences with a gradient, and enough of the others for the check of logprobs.
    """
    kept = [row for row in rows if _has_gradient(row)]
    others = [row for row in rows if not _has_gradient(row)]
    # One sequence with an image is kept. Otherwise the vision tower would have no gradient in place of a gradient of 0,
    # and AdamW would skip it.
    pictured = next((at for at, row in enumerate(others) if row.pictures), None)
    if pictured is not None and not any(row.pictures for row in kept):
        kept.append(others.pop(pictured))
    tokens = sum(np.count_nonzero(row.mask) for row in kept)
    for row in others:
        if tokens < _CHECKED_TOKENS and np.any(row.mask):
            kept.append(row)
            tokens += np.count_nonzero(row.mask)
    return kept


def may_idle(accelerator: Accelerator) -> bool:
    """Says whether a step that does not end an update may make no pass. FSDP and DeepSpeed expect one in each step."""
    return accelerator.distributed_type in (DistributedType.NO, DistributedType.MULTI_CPU, DistributedType.MULTI_GPU)


def _has_gradient(row: Sample) -> bool:
    return bool(np.any(row.mask) and np.any(row.advantages))


def _has_separate_experts(model: torch.nn.Module) -> bool:
    """Says whether each expert of the model has its own weights.

    Such an expert has no gradient unless a token reaches it, and AdamW then skips it.
    """
    lists = (torch.nn.ModuleList, torch.nn.ModuleDict)
    return any(name.endswith("experts") and isinstance(module, lists) for name, module in model.named_modules())


def _is_known(trainer: GRPOTrainer, name: str) -> bool:
    """Says whether only TRL, transformers and focus define a method of the trainer.

    It looks at all base classes, because `super()` also reaches a class that follows `FocusTrainer` among the bases.
    """
    owners = (trainer, *inspect.getmro(type(trainer)))
    methods = [vars(owner)[name] for owner in owners if name in vars(owner)]
    return all(str(getattr(method, "__module__", "")).startswith(_KNOWN_MODULES) for method in methods)
