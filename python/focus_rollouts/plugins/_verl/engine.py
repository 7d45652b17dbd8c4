"""Lets one of verl's FSDP engines compute its batches as packs: for logprobs, for values and for updates.

The ranks of a sharded model wait for each other in each pass. So they make all decisions together, and they make
equally many passes.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import torch
from verl.utils.device import get_device_name
from verl.utils.tensordict_utils import get_non_tensor_data, index_select_tensor_dict
from verl.workers.engine.fsdp import transformer_impl

from ..._models._replacing import replaced
from .. import _costs
from .._passes import Sorted
from .merging import KNOWN_INPUTS, Sequences, packed_step, with_switches
from .proving import compared
from .settings import OTHER_HOOKS, MicroBatch

if TYPE_CHECKING:
    from tensordict import TensorDict
    from verl.workers.engine.fsdp import FSDPEngineWithLMHead

# With these switches, the loss reads the logits of each flat place.
_UNPACKABLE = {"score_centering": "score centering", "distillation_use_topk": "top-k distillation"}


class Packing:
    """Stands for the engine's `forward_backward_batch`, and leaves to it each batch for which packs are slower."""

    def __init__(self, engine: FSDPEngineWithLMHead) -> None:
        self._engine, self._usual = engine, engine.forward_backward_batch
        self.estimate = _costs.estimate(engine.module, torch.device(get_device_name()), engine._autocast_dtype)
        self.reason = ""  # Why the engine has given up packs.
        self._is_proven = False
        self._computed_tokens = self._sequence_tokens = 0

    def __call__(self, data: TensorDict, loss_function: Callable[..., Any] | None, forward_only: bool = False) -> Any:
        rows = Sequences(data)
        self._sequence_tokens += sum(len(ids) for ids, own in zip(rows.needed, rows.predictors) if len(own))
        self.reason = self.reason or next(filter(None, self._of_ranks(_obstacle(self._engine, data))), "")
        packs, tokens = ([], 0) if self.reason else self._packs(data, rows)
        if not packs or not self._proves_right(data, rows, packs):
            self._computed_tokens += sum(map(len, rows.ids))
            return self._usual(data, loss_function, forward_only)
        self._computed_tokens += tokens

        def micro_batches(data: TensorDict, **_: object) -> tuple[list[TensorDict], list[list[int]]]:
            return [index_select_tensor_dict(data, pack) for pack in packs], packs

        with (
            replaced(transformer_impl, "prepare_micro_batches", micro_batches),
            replaced(self._engine, "forward_step", functools.partial(packed_step, self._engine)),
        ):
            # Only with use_dynamic_bsz does verl bring the results back into the order of the batch.
            flat = with_switches(data, use_dynamic_bsz=True, use_remove_padding=True)
            return self._usual(flat, loss_function, forward_only)

    def take_tokens(self) -> tuple[int, int]:
        """Returns the tokens that this rank has computed since the last call, and the fewest without sharing."""
        counts = self._computed_tokens, self._sequence_tokens
        self._computed_tokens = self._sequence_tokens = 0
        return counts

    def _packs(self, data: TensorDict, rows: Sequences) -> tuple[list[list[int]], int]:
        """Returns the sequences of each pack and the tokens of all, or no pack if single sequences are faster."""
        found = Sorted(range(len(rows.ids)), rows.needed)
        parts = found.cut(max(self._of_ranks(_limit(data, rows))))
        parts = found.divided(parts, max(self._of_ranks(len(parts))))  # All ranks have equally many sequences.
        # With single sequences, all ranks would wait for the one with the most tokens. So that one decides.
        _, is_cheaper = max(self._of_ranks((found.computed([]), found.cheaper(parts, 1, self.estimate))))
        if not is_cheaper:
            return [], 0
        return [found.rows[part] for part in parts], found.computed(parts)

    def _proves_right(self, data: TensorDict, rows: Sequences, packs: Sequence[list[int]]) -> bool:
        """Compares the first pack that shares tokens with single sequences, and says whether packs may be used."""
        if self._is_proven:
            return True
        proof = compared(self._engine, data, rows, packs, _limit(data, rows))
        if not proof.holds:
            self.reason = f"its packs are wrong: {proof}"
        self._is_proven = proof.holds and proof.tokens > 0
        return self._is_proven

    def _of_ranks[T](self, own: T) -> list[T]:
        found = [own] * self._engine.get_data_parallel_size()
        torch.distributed.all_gather_object(found, own, self._engine.get_data_parallel_group())
        return found


def _limit(data: TensorDict, rows: Sequences) -> int:
    size = MicroBatch(data["use_dynamic_bsz"], data["max_token_len_per_gpu"], data["micro_batch_size_per_gpu"])
    return size.pack_limit(max(map(len, rows.ids)))


def _obstacle(engine: FSDPEngineWithLMHead, data: TensorDict) -> str:
    """Returns what a batch has that a pack cannot take, or ""."""
    for switch, name in _UNPACKABLE.items():
        if get_non_tensor_data(data, switch, False):
            return f"{name} reads the logits of each token of each sequence"
    if any(getattr(one, "data", one) for one in data.get("multi_modal_inputs", ())):
        return "a batch has images or other inputs of a processor"
    of_model, of_outputs = engine.prepare_model_inputs(
        with_switches(index_select_tensor_dict(data, [0]), use_remove_padding=True)
    )
    return "" if KNOWN_INPUTS.issuperset(of_model | of_outputs) else OTHER_HOOKS
