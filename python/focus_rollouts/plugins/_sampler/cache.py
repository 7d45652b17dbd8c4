"""Joins the pasts of several rows into a cache of transformers, into which new tokens are written in place.

The known tokens are padded on the left and the new ones on the right, so a row has no gap, which a sliding window would
count:

    . . k k n n n
    k k k k n . .
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import numpy as np
import torch
from transformers import DynamicCache, DynamicLayer

from . import devices
from .pasts import Match, Pair, Past
from .sharing import cache_argument
from .stems import Ids

if TYPE_CHECKING:
    from peft import PeftModel
    from transformers import PreTrainedModel


ALIGNMENT = 16  # On CUDA, attention copies a mask whose number of columns is no multiple of this.


class BatchCache:
    """The cache of a batch, with room for a fixed number of new tokens in each row."""

    def __init__(self, model: PreTrainedModel | PeftModel, matches: list[Match], room: int) -> None:
        """It empties `matches`, and drops each layer that it has copied, so that the memory need not hold two caches."""
        self._model = model
        self._argument = cache_argument(model)
        lengths = [length for _, length in matches]
        width = max(lengths)
        self._starts = [width - length for length in lengths]
        # The mask also shows the empty room, which causal attention does not reach.
        self._mask = devices.sent(np.arange(width + room) >= np.array(self._starts)[:, None], model.device)
        self._cache = DynamicCache(config=model.config)
        rows = [past.prefix(length) for past, length in matches]
        matches.clear()
        for number, layer in enumerate(self._cache.layers):
            pairs = [row.pop(0) if row else (None, None) for row in rows]
            if isinstance(layer, DynamicLayer):
                self._cache.layers[number] = _Attention(pairs, width, room, self._window(layer))
            elif hasattr(layer, "conv_states"):
                _load_states(layer, pairs)

    def forward(self, ids: torch.Tensor, positions: torch.Tensor) -> torch.Tensor:
        """Runs the model on new tokens, and returns the logits after the last one of each row."""
        inputs = {
            "input_ids": ids,
            "position_ids": positions,
            "attention_mask": self._mask,
            self._argument: self._cache,
        }
        logits: torch.Tensor = self._model(**inputs, use_cache=True, logits_to_keep=1).logits
        for layer in self._cache.layers:
            if isinstance(layer, _Attention):
                layer.column += ids.size(1)
        return logits[:, -1]

    def pasts(self, rows: Mapping[int, Ids]) -> list[Past]:
        """Returns copies of some rows, given the ids that each has read. A recurrent layer must not have read more."""
        return self._copied(rows, self._cache.layers)

    def dissolved(self, rows: Mapping[int, Ids]) -> list[Past]:
        """Is like `pasts`, but drops each layer that it has copied. The cache must not be used afterwards."""
        return self._copied(rows, (self._cache.layers.pop(0) for _ in range(len(self._cache.layers))))

    def _copied(self, rows: Mapping[int, Ids], layers: Iterable[Any]) -> list[Past]:
        copies: dict[int, list[Pair]] = {row: [] for row in rows}
        divisible_up_to = math.inf
        for layer in layers:
            most = 0 if hasattr(layer, "conv_states") else getattr(layer, "window", None) or math.inf
            divisible_up_to = min(divisible_up_to, most)
            for row, ids in rows.items():
                columns = self._starts[row], self._starts[row] + len(ids)
                pair = layer.row(row, *columns) if isinstance(layer, _Attention) else _states(layer, row)
                copies[row].append([None if states is None else states.clone() for states in pair])
        return [Past(ids, copies[row], len(ids) <= divisible_up_to) for row, ids in rows.items()]

    def _window(self, layer: DynamicLayer) -> int | None:
        # A config keeps every key of its file, also a sliding window that its architecture ignores.
        known = hasattr(type(self._model.config.get_text_config()), "sliding_window")
        return int(layer.sliding_window) if known and layer.is_sliding else None


class _Attention(DynamicLayer):  # type: ignore[misc, unused-ignore]
    """The keys and values of one layer. With a sliding window, it lacks the first columns, which no new token sees."""

    keys: torch.Tensor
    values: torch.Tensor
    is_initialized: bool
    is_compileable = True  # Otherwise transformers reads the mask on the host, to see whether it has padding.

    def __init__(self, pairs: Sequence[Pair], width: int, room: int, window: int | None) -> None:
        super().__init__()
        self.column = width  # where the next token goes
        self.window = window
        self.is_sliding = window is not None
        self._offset = max(0, width - window) // ALIGNMENT * ALIGNMENT if window else 0
        self._columns = width + room - self._offset
        end = width - self._offset
        for row, (keys, values) in enumerate(pairs):
            if keys is not None and values is not None:
                self._allocate(len(pairs), keys, values)
                start = max(0, end - keys.size(1))
                self.keys[row, :, start:end] = keys[:, start - end :]
                self.values[row, :, start:end] = values[:, start - end :]

    def update(
        self, keys: torch.Tensor, values: torch.Tensor, *_: object, **__: object
    ) -> tuple[torch.Tensor, torch.Tensor]:
        # Under autocast, the rotary embedding makes the keys float32, and attention would cast them all in each step.
        keys = keys.to(values.dtype)
        self._allocate(len(keys), keys, values)
        at = self.column - self._offset
        self.keys[:, :, at : at + keys.size(2)] = keys
        self.values[:, :, at : at + keys.size(2)] = values
        return self.keys, self.values

    def get_seq_length(self) -> int:
        return self.column

    def get_mask_sizes(self, *_: object) -> tuple[int, int]:
        return self._columns, self._offset

    def row(self, row: int, start: int, end: int) -> Pair:
        """Returns the keys and values of a row between two columns of the batch, as far as its next token sees them."""
        if not self.is_initialized:  # The layer reads the keys of another layer.
            return None, None
        start = max(start, end - self.window) if self.window else start
        columns = slice(start - self._offset, end - self._offset)
        return self.keys[row, :, columns], self.values[row, :, columns]

    def _allocate(self, rows: int, keys: torch.Tensor, values: torch.Tensor) -> None:
        if not self.is_initialized:
            # The padding has zeros, because a mask would not hide a NaN.
            self.keys, self.values = (
                x.new_zeros((rows, x.size(-3), self._columns, x.size(-1))) for x in (keys, values)
            )
            self.is_initialized = True


def _states(layer: Any, row: int) -> Pair:
    if not hasattr(layer, "conv_states"):
        return None, None
    return [None if states is None else states[row] for states in (layer.conv_states[0], layer.recurrent_states[0])]


def _load_states(layer: Any, pairs: Sequence[Pair]) -> None:
    """Gives a recurrent layer the states of its rows. A row without a past starts from zeros."""
    updates = layer.update_conv_state, layer.update_recurrent_state
    for update, rows in zip(updates, zip(*pairs, strict=True), strict=True):
        if known := [states for states in rows if states is not None]:
            zeros = torch.zeros_like(known[0])
            update(torch.stack([zeros if states is None else states for states in rows]))
