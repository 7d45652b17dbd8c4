"""Compares a pack with single sequences in verl's engine.

verl's own ratio would hide a wrong pack, because its old logprobs come from the same packs.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import torch
from verl.utils.tensordict_utils import index_select_tensor_dict

from ..._models import _proof
from .._modes import evaluating
from .merging import Sequences, packed_step, with_switches

if TYPE_CHECKING:
    from tensordict import TensorDict
    from verl.workers.engine.fsdp import FSDPEngineWithLMHead


def compared(
    engine: FSDPEngineWithLMHead, data: TensorDict, rows: Sequences, packs: Sequence[list[int]], limit: int
) -> _proof.Proof:
    """Compares the first of these packs that shares tokens. All ranks must call it.

    limit: the most tokens of a pass.
    """
    pack, chosen = next(((pack, chosen) for pack in packs if (chosen := _chosen(rows, pack, limit))), (packs[0], []))
    single = chosen or pack[:1]  # A rank with nothing to compare makes its passes too.
    # If only one sequence fits into a pass, the noise comes from the other rounding alone.
    reshaped = [*single, single[0]][: _room(rows, single, limit)]

    def trained(step: Callable[..., Any], batch: TensorDict, numbers: list[int]) -> torch.Tensor:
        _, output = step(index_select_tensor_dict(batch, numbers), loss_function=None, forward_only=True)
        results = output["model_output"]
        of_rows = dict(zip(numbers, results.get("values", results.get("log_probs")).unbind()))
        found = torch.cat([of_rows[number][rows.predictors[number]] for number in single])
        return found if chosen else found[:0]

    # For padded sequences, verl computes these two from all logits at once, whatever the user has set to save memory.
    data = with_switches(data, calculate_entropy=False, calculate_sum_pi_squared=False)
    flat = with_switches(data, use_remove_padding=True)
    # Padded sequences cannot see each other, whatever the model and its kernels are.
    padded = with_switches(data, use_remove_padding=False)
    with evaluating(engine.module):
        return _proof.compared(
            engine.module,
            engine._autocast_dtype,
            packed=lambda: trained(functools.partial(packed_step, engine), flat, pack),
            single=lambda: trained(engine.forward_step, padded, single),
            reshaped=lambda: trained(engine.forward_step, padded, reshaped),
            group=engine.get_data_parallel_group(),
        )


def _chosen(rows: Sequences, pack: list[int], limit: int) -> list[int]:
    """Returns the sequences of a pack that are worth comparing. They leave room for one more, if two fit into a pass."""
    trained = [number for number in pack if len(rows.predictors[number])]
    chosen = [trained[place] for place in _proof.chosen([rows.needed[number] for number in trained])]
    return chosen[: max(1, _room(rows, chosen, limit) - 1)]


def _room(rows: Sequences, numbers: list[int], limit: int) -> int:
    """Returns how many of these sequences fit into a padded pass, but at least 1."""
    return max(1, limit // max((len(rows.ids[number]) for number in numbers), default=1))
