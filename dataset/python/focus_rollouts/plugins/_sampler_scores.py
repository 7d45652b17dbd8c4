"""Gives the logits of a whole prompt a few tokens at a time, because all of them can be larger than the model."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

import torch

from .. import _head

AT_ONCE = 256
# TRL wraps the forward pass of each model that it trains. Its wrapper passes a plain call on.
_PACKAGES = (*_head.KNOWN_PACKAGES, "trl")


def logits_in_chunks(model: Any, inputs: Mapping[str, torch.Tensor]) -> Iterable[torch.Tensor]:
    """Returns the logits that predict each id of one prompt but the first, in chunks of AT_ONCE."""
    ids = inputs["input_ids"][0]
    # Prompt tuning adds rows in front, so the positions count from the end.
    predictors = torch.arange(-len(ids), -1, device=ids.device)
    if len(predictors) > AT_ONCE and _head.separable(model, model, _PACKAGES):
        head = _head.Head(model, predictors)
        with head:
            first = model(**inputs, use_cache=False).logits[0]
        if head.reproduces(first):
            return map(head.logits, torch.split(head.hidden, AT_ONCE))
    return list(torch.split(model(**inputs, use_cache=False).logits[0, -len(ids) : -1], AT_ONCE))
