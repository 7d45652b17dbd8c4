"""Compares the first pack that shares tokens with TRL's own forward pass over single sequences."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

import numpy as np
import torch
from accelerate.utils import gather_object

from ..._models import _proof
from .._modes import evaluating
from .._samples import Sample
from .dealing import BLANK
from .packing import Packed, packed_ids, precision

if TYPE_CHECKING:
    from trl import GRPOTrainer


def proof_of(
    trainer: GRPOTrainer, packs: Sequence[Packed], unpacked: Callable[[Sequence[Sample]], torch.Tensor]
) -> _proof.Proof | None:
    """Returns the result of the comparison, or None if no rank has a pack that shares tokens. All ranks must call it.

    packs: the packs of this rank.
    unpacked: returns the logprobs of the responses of some sequences, of shape [rows, width].
    """
    choices = ((pack, _proof.chosen(list(map(packed_ids, pack.rows)))) for pack in packs)
    pack, numbers = next((choice for choice in choices if choice[1]), (None, []))
    if not any(gather_object([bool(numbers)])):
        return None
    # The user has planned the memory for so many single sequences.
    numbers = numbers[: trainer.args.per_device_train_batch_size]
    rows = [pack.rows[number] for number in numbers] if pack else [BLANK]

    def trained(logprobs: torch.Tensor) -> torch.Tensor:
        places = np.concatenate([n * logprobs.size(1) + np.flatnonzero(row.mask) for n, row in enumerate(rows)])
        return logprobs.flatten()[torch.as_tensor(places, device=logprobs.device)]

    def packed() -> torch.Tensor:
        if pack is None:
            return trained(unpacked(rows))
        width = max(len(row.response) for row in pack.rows)
        return trained(pack.scores(trainer.model, trainer.accelerator, width)[0][numbers])

    with evaluating(trainer.model):
        return _proof.compared(
            trainer.model,
            precision(trainer),
            packed=packed,
            single=lambda: trained(unpacked(rows)),
            reshaped=lambda: trained(unpacked([*rows, rows[0]])),
        )
