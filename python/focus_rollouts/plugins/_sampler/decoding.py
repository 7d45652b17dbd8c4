"""Computes the logits for one token after the other, for a fixed set of rows."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np
import torch

from ..._models import _attention
from . import devices
from .cache import ALIGNMENT, BatchCache
from .pasts import Match
from .sharing import base_of

if TYPE_CHECKING:
    from peft import PeftModel
    from transformers import PreTrainedModel

MOST_ROOM = 64  # A batch has room for so many steps, and is then built anew. Attention also reads the room.


class Decoding:
    """The steps of a batch. `room` says how many are left."""

    def __init__(self, model: PreTrainedModel | PeftModel, matches: list[Match], steps: int) -> None:
        """matches: the pasts of all ids but the last of each row. The list is emptied.
        steps: the most steps that a row needs.
        """
        self._base = base_of(model)
        self._device = model.device
        self._positions = np.array([length for _, length in matches])
        self.room = min(steps, MOST_ROOM)
        self.room += -(int(self._positions.max()) + self.room) % ALIGNMENT
        self.cache = BatchCache(model, matches, self.room)

    def logits(self, rows: Sequence[int], ids: Sequence[int]) -> torch.Tensor:
        """Gives some rows their next id, and returns their logits. The other rows must have ended."""
        inputs = np.zeros((2, len(self._positions), 1), np.int64)
        inputs[:, rows, 0] = ids, self._positions[list(rows)]
        with _attention.replaced(self._base.config.get_text_config(), _for_one_token(self._base)):
            logits = self.cache.forward(*devices.sent(inputs, self._device))
        self._positions += 1
        self.room -= 1
        return logits if len(rows) == len(logits) else logits.index_select(0, devices.sent(rows, logits.device))


def _for_one_token(model: PreTrainedModel) -> str:
    """Returns the attention for a step. Flash attention would copy the whole cache to remove its padding."""
    config = model.config.get_text_config()
    if (own := _attention.of(config)) in ("eager", "sdpa"):
        return own
    has_cap = getattr(config, "attn_logit_softcapping", None)
    return "sdpa" if _attention.supports_sdpa(model) and not has_cap else "eager"
