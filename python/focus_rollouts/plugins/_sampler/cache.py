"""A cache of keys and values that takes a new token without a copy of all earlier ones."""

from __future__ import annotations

from typing import TYPE_CHECKING

import torch
from transformers import DynamicCache, DynamicLayer

if TYPE_CHECKING:
    from transformers import PreTrainedConfig

_ROOM = 64  # The cache grows by room for so many tokens, so it is copied only once in so many steps.


def empty_cache(config: PreTrainedConfig) -> DynamicCache:
    """Returns the cache that `generate` would make, with faster layers for full attention."""
    cache = DynamicCache(config=config)
    cache.layers = [_RoomyLayer() if type(layer) is DynamicLayer else layer for layer in cache.layers]
    return cache


class _RoomyLayer(DynamicLayer):  # type: ignore[misc, unused-ignore]
    """A layer of the cache with spare room for new tokens.

    Its keys and values are the first columns of larger tensors, so it must not be reordered, as beam search would
    do.
    """

    _keys_with_room: torch.Tensor
    _values_with_room: torch.Tensor

    def update(
        self, keys: torch.Tensor, values: torch.Tensor, *_: object, **__: object
    ) -> tuple[torch.Tensor, torch.Tensor]:
        start = self.get_seq_length()
        end = start + keys.size(2)
        if not start:
            self.lazy_initialization(keys, values)
            self._keys_with_room = keys[:, :, :0]
            self._values_with_room = values[:, :, :0]
        self._keys_with_room = _appended(self._keys_with_room, start, keys)
        self._values_with_room = _appended(self._values_with_room, start, values)
        self.keys = self._keys_with_room[:, :, :end]
        self.values = self._values_with_room[:, :, :end]
        return self.keys, self.values


def _appended(states: torch.Tensor, start: int, new: torch.Tensor) -> torch.Tensor:
    """Writes `new` from the column `start` on. Returns `states`, or a larger copy if they lack the room."""
    rows, heads, columns, size = new.shape
    end = start + columns
    if end > states.size(2):
        larger = states.new_empty((rows, heads, end + _ROOM, size))
        larger[:, :, :start] = states[:, :, :start]
        states = larger
    states[:, :, start:end] = new
    return states
