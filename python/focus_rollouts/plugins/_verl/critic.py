"""Gives verl's critic its targets, and the actor the advantages that follow from the critic's values.

verl's own GAE would end each sequence in the logged reward. That reward lacks the penalties of folds, it is the same
for all agents of a rollout, and it is lost if `rollout_rs` masks the last token.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

import torch
import transfer_queue as tq
from tensordict import TensorDict
from verl.utils.torch_functional import masked_whiten

from ..._rows import _gae

if TYPE_CHECKING:
    from transfer_queue import KVBatchMeta


def estimate(batch: KVBatchMeta, targets: Mapping[str, float], lam: float) -> KVBatchMeta:
    """Replaces the advantages and returns of a batch in the queue, and returns the batch.

    targets: the `return` of each trained sequence, by its key.
    """
    stored = tq.kv_batch_get(
        keys=batch.keys, partition_id=batch.partition_id, select_fields=["values", "response_mask"]
    )
    masks = stored["response_mask"].unbind()
    advantages, returns = [], []
    for key, mask, values in zip(batch.keys, masks, stored["values"].unbind(), strict=True):
        if mask.any():
            pair = _gae.of_sequence(mask.numpy(), targets[key], values, lam, lam)
            own_advantages, own_returns = map(torch.from_numpy, pair)
        else:  # Padding and blank sequences have no target, and neither loss reads their numbers.
            own_advantages = own_returns = torch.zeros(len(mask), dtype=torch.float64)
        advantages.append(own_advantages)
        returns.append(own_returns)
    trained = torch.cat(masks)
    columns = {"advantages": masked_whiten(torch.cat(advantages), trained) * trained, "returns": torch.cat(returns)}
    lengths = [len(mask) for mask in masks]
    fields = {
        name: torch.nested.as_nested_tensor(list(column.float().split(lengths)), layout=torch.jagged)
        for name, column in columns.items()
    }
    return tq.kv_batch_put(keys=batch.keys, partition_id=batch.partition_id, fields=TensorDict(fields, len(batch)))
