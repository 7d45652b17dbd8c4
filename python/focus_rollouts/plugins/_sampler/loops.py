"""The two loops that give each request of a batch one token after the other.

A loop returns when its requests have ended, or when it pays to build the batch anew: without the rows that have ended,
and with the requests that wait.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import numpy as np
import torch
from transformers import LogitsProcessorList, StoppingCriteriaList

from .._modes import without_sampling_defaults
from . import devices, pictures
from .decoding import Decoding
from .pasts import Pasts
from .prefixes import Prefixes
from .requests import Request
from .stems import Ids

if TYPE_CHECKING:
    from peft import PeftModel
    from transformers import PreTrainedModel, PreTrainedTokenizerBase, ProcessorMixin

type Advance = Callable[[Sequence[Request], torch.Tensor], None]
"""Appends a token to each request, given one row of logits for each."""

_REBUILD_STEPS = 4  # an estimate of what it costs to build a batch from its caches, in steps
# `generate` restarts only after it has run this many times as long as a restart takes.
_RESTART_AFTER = 8


class CachedLoop:
    """Samples texts with a model for which `can_share` is true, and keeps the cache of each row."""

    def __init__(self, model: PreTrainedModel | PeftModel, pasts: Pasts, advance: Advance) -> None:
        self._model = model
        self._pasts = pasts
        self._advance = advance
        self._prefixes = Prefixes(model, pasts)

    def run(self, batch: Sequence[Request], due: Callable[[], int]) -> None:
        """due: returns how many requests a new batch would have."""
        steps = max(request.tokens_left for request in batch)
        decoding = Decoding(self._model, self._prefixes.take(list(map(_read, batch))), steps)
        running = dict(enumerate(batch))
        wasted = 0  # the steps of rows that have ended, and of requests that wait
        while running and decoding.room and wasted < _REBUILD_STEPS * len(batch):
            requests = list(running.values())
            ids = [request.tokens[-1].id if request.tokens else request.prompt[-1] for request in requests]
            self._advance(requests, decoding.logits(list(running), ids))
            if ended := [row for row, request in running.items() if request.finish]:
                self._pasts.add(decoding.cache.pasts({row: _read(running.pop(row)) for row in ended}))
                self._pasts.trim()
            wasted += len(batch) - len(running) + max(0, due() - len(running))
        self._pasts.add(decoding.cache.dissolved({row: _read(request) for row, request in running.items()}))


class GenerateLoop:
    """Samples with transformers' `generate`, which knows every model, and images. It keeps no cache.

    `generate` runs greedily, and gets scores in which only the drawn token of each row is possible.
    """

    def __init__(
        self,
        model: PreTrainedModel | PeftModel,
        processor: PreTrainedTokenizerBase | ProcessorMixin,
        window: int,
        advance: Advance,
    ) -> None:
        self._model = model
        self._processor = processor
        self._padding: int = getattr(processor, "tokenizer", processor).pad_token_id
        self._window = window
        self._advance = advance

    def inputs(self, batch: Sequence[Request]) -> dict[str, Any]:
        """Returns the model's arguments for all ids of the requests, padded on the left."""
        rows = [request.ids() for request in batch]
        width = max(map(len, rows))
        inputs = pictures.tensors(self._processor, rows, batch) | {
            "input_ids": torch.tensor([[self._padding] * (width - len(row)) + row for row in rows]),
            "attention_mask": torch.tensor([[0] * (width - len(row)) + [1] * len(row) for row in rows]),
        }
        return {name: tensor.to(self._model.device) for name, tensor in inputs.items()}

    def run(self, batch: Sequence[Request], due: Callable[[], int]) -> None:
        """due: returns how many requests a new batch would have."""
        inputs = self.inputs(batch)
        width = inputs["input_ids"].size(1)
        began = time.monotonic()
        seconds_per_position = 0.0

        def stop(ids: torch.Tensor, scores: object, **_: object) -> torch.Tensor:
            nonlocal seconds_per_position
            elapsed = time.monotonic() - began
            if ids.size(1) == width + 1:
                seconds_per_position = elapsed / width
            running = sum(not request.finish for request in batch)
            restart_pays = elapsed > _RESTART_AFTER * seconds_per_position * ids.size(1)
            restarts = restart_pays and (2 * running <= len(batch) or running < due())
            return ids.new_full((len(batch),), restarts or not running, dtype=torch.bool)

        with without_sampling_defaults(self._model):
            self._model.generate(
                **inputs,
                # A row that has ended stays for a while, and must not get a position which the model lacks.
                max_new_tokens=min(max(request.tokens_left for request in batch), self._window - width),
                do_sample=False,
                use_cache=True,
                pad_token_id=self._padding,
                logits_processor=LogitsProcessorList([lambda _, logits: self._scores(batch, logits)]),
                stopping_criteria=StoppingCriteriaList([stop]),
            )

    def _scores(self, batch: Sequence[Request], logits: torch.Tensor) -> torch.Tensor:
        """Draws a token for each request that has not ended. Returns the scores that make `generate` take it."""
        ids = np.full((len(batch), 1), self._padding)
        if rows := [row for row, request in enumerate(batch) if not request.finish]:
            self._advance([batch[row] for row in rows], logits.index_select(0, devices.sent(rows, logits.device)))
            ids[rows, 0] = [batch[row].tokens[-1].id for row in rows]
        return torch.full_like(logits, -torch.inf).scatter_(1, devices.sent(ids, logits.device), 0)


def _read(request: Request) -> Ids:
    """Returns the ids that the model has read before a step. That step gives it the last one."""
    return np.array(request.ids()[:-1], np.int32)
