"""Computes the logits for one token after the other, for a fixed set of rows."""

from __future__ import annotations

import functools
from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np
import torch

from ..._models import _attention
from . import devices
from .cache import ALIGNMENT, BatchCache
from .graphs import Graphs, Step
from .pasts import Match
from .sharing import base_of

if TYPE_CHECKING:
    from peft import PeftModel
    from transformers import PreTrainedModel

MOST_ROOM = 512
# What it costs to build a batch anew, in steps, and for how many steps a batch has room. Attention also reads the room.
_EAGER = 4, 64
_WITH_GRAPH = 32, MOST_ROOM


class Decoding:
    """The steps of a batch. `room` says how many are left, and `cost` how many it costs to build another batch."""

    def __init__(self, model: PreTrainedModel | PeftModel, matches: list[Match], steps: int, graphs: Graphs) -> None:
        """matches: the pasts of all ids but the last of each row. The list is emptied.
        steps: the most steps that a row needs.
        """
        self._graphs = graphs
        self._base = base_of(model)
        self.cost, most = _WITH_GRAPH if graphs.possible else _EAGER
        self._positions = np.array([length for _, length in matches])
        self.room = min(steps, most)
        self.room += -(int(self._positions.max()) + self.room) % ALIGNMENT
        self.cache = BatchCache(model, matches, self.room)
        self._taken = 0
        # The ids, the positions and the column of a step are one tensor, so that one copy brings them to the device.
        self._inputs = torch.zeros((3, len(self._positions), 1), dtype=torch.long, device=model.device)
        self.cache.write_at(self._inputs[2, 0, 0])
        self._step: Step = functools.partial(self.cache.forward, self._inputs[0], self._inputs[1])

    def logits(self, rows: Sequence[int], ids: Sequence[int]) -> torch.Tensor:
        """Gives some rows their next id, and returns their logits. The other rows must have ended."""
        inputs = np.zeros(self._inputs.shape, np.int64)
        inputs[:2, rows, 0] = ids, self._positions[list(rows)] + self._taken
        inputs[2] = self.cache.width + self._taken
        self._inputs.copy_(devices.sent(inputs, self._inputs.device))
        with _attention.replaced(self._base.config.get_text_config(), _for_one_token(self._base)):
            logits = self._run()
        self._taken += 1
        self.room -= 1
        return logits if len(rows) == len(logits) else logits.index_select(0, devices.sent(rows, logits.device))

    def _run(self) -> torch.Tensor:
        if not self._taken:
            return self._graphs.first(self._step)
        if self._taken == 1 and self._graphs.possible and self.room > ALIGNMENT:
            logits, self._step = self._graphs.captured(self._step, self.cache.recurrent_states())
            return logits
        return self._step()


def _for_one_token(model: PreTrainedModel) -> str:
    """Returns the attention for a step. Flash attention would copy the whole cache to remove its padding."""
    config = model.config.get_text_config()
    if (own := _attention.of(config)) in ("eager", "sdpa"):
        return own
    return "sdpa" if model._supports_sdpa and not getattr(config, "attn_logit_softcapping", None) else "eager"
