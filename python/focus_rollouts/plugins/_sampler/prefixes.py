"""Fills the cache of `generate`, so that the model computes the tokens that several prompts share only once.

A pass continues known prefixes. They are padded on the left and the new tokens on the right, so a row has no gap, which
a sliding window would count:

    . . k k n n n
    k k k k n . .
"""

from __future__ import annotations

import dataclasses
import inspect
import itertools
from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np
import torch
from accelerate.utils import is_peft_model
from transformers import DynamicCache, DynamicLayer
from transformers.cache_utils import DynamicSlidingWindowLayer

from ..._models import _tree
from . import stems
from .cache import empty_cache
from .stems import Ids

if TYPE_CHECKING:
    from peft import PeftConfig, PeftModel
    from transformers import PreTrainedModel


def can_share(model: PreTrainedModel | PeftModel) -> bool:
    """Says whether the keys and values of a token are known to depend only on the ids up to it."""
    base = _base(model)
    adapters = model.peft_config.values() if is_peft_model(model) else ()
    return (
        type(base).__module__.startswith("transformers.")
        and base.config.get_text_config() is base.config
        and base.is_backend_compatible()
        and all(type(layer) in (DynamicLayer, DynamicSlidingWindowLayer) for layer in DynamicCache(config=base.config).layers)
        and not getattr(base.config, "use_bidirectional_attention", False)
        and getattr(base.config, "is_causal", True)
        and not _tree.rope_problem(base.config)
        and all(map(_is_plain_lora, adapters))
    )


@dataclasses.dataclass
class _Known:
    """The attention keys and values that have been computed for some rows of token ids.

    Each layer has two tensors of the shape [rows, heads, columns, size of a head].
    """

    rows: Sequence[Ids] = ()
    starts: Sequence[int] = ()  # the column of the first id of each row
    layers: list[tuple[torch.Tensor, torch.Tensor]] = dataclasses.field(default_factory=list)

    def move(self, rows: Sequence[Ids], cache: DynamicCache) -> list[int]:
        """Copies the known prefix of each row into an empty cache, padded on the left, and returns the lengths of
        the prefixes.

        It drops each layer that it has copied, so that the memory never holds two caches.
        """
        places, lengths = stems.matches(rows, self.rows)
        width = max(lengths)
        if not width:
            self.layers.clear()
            return lengths
        sources = torch.tensor(places)[:, None]
        # The padding repeats the first token. An attention mask would not hide a NaN.
        offsets = (torch.arange(-width, 0) + torch.tensor(lengths)[:, None]).clamp(min=0)
        columns = torch.tensor(self.starts)[sources] + offsets
        for number in range(len(self.layers)):
            pair = self.layers.pop(0)
            at = sources.to(pair[0].device), slice(None), columns.to(pair[0].device)
            cache.update(*(states[at].transpose(1, 2) for states in pair), number)
        return lengths


class Prefixes:
    """Builds caches in which shared prefixes are computed only once.

    The model must be one for which `can_share` is true.
    """

    def __init__(self, model: PreTrainedModel | PeftModel) -> None:
        self._decoder = _base(model).base_model
        parameters = inspect.signature(type(self._decoder).forward).parameters
        # The model's argument for its cache has different names in different releases of transformers.
        self.argument = "cache" if "cache" in parameters else "past_key_values"
        self._kept = _Known()

    def cache(self, rows: Sequence[Sequence[int]]) -> DynamicCache:
        """Returns a cache with all ids but the last of each row, padded on the left. It is empty if that would save nothing."""
        prefixes = [np.array(row[:-1], np.int32) for row in rows]
        known, self._kept = self._kept, _Known()
        wanted = stems.distinct(prefixes)
        stages = stems.stages(wanted)
        afresh = sum(stems.cost(later, earlier) for earlier, later in itertools.pairwise([(), *stages]))
        continued = stems.cost(wanted, known.rows)
        cache = empty_cache(self._decoder.config)
        if min(afresh, continued) >= len(rows) * max(map(len, prefixes)):
            return cache
        if continued <= afresh:
            stages = [wanted]
        else:
            known = _Known()
        for stage in stages:
            known = self._extended(known, stage)
        known.move(prefixes, cache)
        return cache

    def keep(self, rows: Sequence[Sequence[int]], starts: Sequence[int], cache: DynamicCache) -> None:
        """Keeps the cache of a finished batch, so that the next turn of its rollouts can reuse it.

        rows: the token ids that the cache holds.
        starts: the column of the cache in which each row begins.
        """
        # A cache with a sliding window is not kept, because it has dropped its first columns. A cache on an accelerator
        # is not kept, because a reward model may need the memory.
        if not any(cache.is_sliding) and self._decoder.device.type == "cpu":
            self._kept = _Known([np.array(row, np.int32) for row in rows], starts, _layers(cache))

    def forget(self) -> None:
        self._kept = _Known()

    def _extended(self, known: _Known, rows: Sequence[Ids]) -> _Known:
        """Returns the keys and values of the rows, and computes those that `known` lacks in one forward pass.

        `known` must not be used afterwards.
        """
        if not stems.cost(rows, known.rows):
            return known
        cache = DynamicCache()  # A cache without a config also keeps the tokens outside a sliding window.
        lengths = known.move(rows, cache)
        rests = [torch.from_numpy(row[length:]).long() for row, length in zip(rows, lengths, strict=True)]
        ids = torch.nn.utils.rnn.pad_sequence(rests, batch_first=True)
        width = max(lengths)
        starts = [width - length for length in lengths]
        positions = torch.arange(width + ids.size(1)) - torch.tensor(starts)[:, None]
        # The padding on the right needs no mask, because attention is causal.
        inputs = {"input_ids": ids, "position_ids": positions[:, width:], "attention_mask": (positions >= 0).long()}
        on_device = {name: tensor.to(self._decoder.device) for name, tensor in inputs.items()}
        self._decoder(**on_device, **{self.argument: cache}, use_cache=True)
        return _Known(rows, starts, _layers(cache))


def _layers(cache: DynamicCache) -> list[tuple[torch.Tensor, torch.Tensor]]:
    return [(layer.keys, layer.values) for layer in cache.layers]


def _base(model: PreTrainedModel | PeftModel) -> PreTrainedModel:
    return model.get_base_model() if is_peft_model(model) else model


def _is_plain_lora(adapter: PeftConfig) -> bool:
    """Says whether an adapter is a LoRA with which prompts can share a cache.

    Prompt tuning adds tokens, aLoRA searches each prompt for the last place of its invocation tokens, and replicated
    layers share one layer of the cache.
    """
    others = ("alora_invocation_tokens", "layer_replication")
    return adapter.peft_type == "LORA" and not any(getattr(adapter, name, None) for name in others)
