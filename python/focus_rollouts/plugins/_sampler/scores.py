"""Scores whole prompts. It takes their logits a few tokens at a time, because all of them can be larger than the model."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING

import numpy as np
import torch
from transformers import DynamicCache

from ..._models import _head
from ..._models._tree.plan import common
from .logits import scored
from .requests import Request, Token

if TYPE_CHECKING:
    from peft import PeftModel
    from transformers import PreTrainedModel
    from transformers.modeling_outputs import CausalLMOutputWithPast

AT_ONCE = 256
# TRL counts as a known package, because its wrapper around the forward pass of a trained model leaves a plain call
# unchanged.
_PACKAGES = (*_head.KNOWN_PACKAGES, "trl")


def score(model: PreTrainedModel | PeftModel, request: Request, inputs: dict[str, torch.Tensor]) -> None:
    """Computes the logprobs of a request's prompt without a cache, and ends the request.

    inputs: the model's arguments for that prompt.
    """
    forward = functools.partial(model, **inputs, use_cache=False)
    request.tokens = _scored(model, forward, inputs["input_ids"][0], request.top)
    request.end("length")


def score_together(model: PreTrainedModel | PeftModel, requests: Sequence[Request], argument: str) -> None:
    """Computes the logprobs of several prompts, and ends their requests.

    Each prompt reuses the prefix that it shares with the prompt before it, so `can_share` must be true for the
    model.
    argument: the name of the model's argument for its cache.
    """
    cache = DynamicCache()  # A cache without a config also keeps the tokens outside a sliding window.

    def forward(ids: torch.Tensor, start: int) -> CausalLMOutputWithPast:
        if surplus := cache.get_seq_length() - start:
            cache.crop(-surplus)
        # Without positions, a model for images would shift them as for the last images that it has sampled with.
        positions = torch.arange(start, start + len(ids), device=ids.device)
        return model(input_ids=ids[None], position_ids=positions[None], **{argument: cache}, use_cache=True)

    before = Request([], 0, 0)
    for request in sorted(requests, key=lambda request: (request.top, request.prompt)):
        shared = 0
        if before.top == request.top:
            shared = common(np.array(before.prompt, np.int32), np.array(request.prompt, np.int32))
        start = max(shared - 1, 0)  # the last shared id predicts the first new one
        ids = torch.tensor(request.prompt[start:], device=model.device)
        request.tokens = before.tokens[:start] + _scored(
            model, functools.partial(forward, ids, start), ids, request.top
        )
        request.end("length")
        before = request


def _scored(
    model: PreTrainedModel | PeftModel, forward: Callable[[], CausalLMOutputWithPast], ids: torch.Tensor, top: int
) -> list[Token]:
    """Returns each id but the first with its logprob. forward: the pass of the model over the ids."""
    chunks = zip(_logits_in_chunks(model, forward, ids), ids[1:].split(AT_ONCE), strict=True)
    return [token for logits, targets in chunks for token in scored(logits, targets, top)]


def _logits_in_chunks(
    model: PreTrainedModel | PeftModel, forward: Callable[[], CausalLMOutputWithPast], ids: torch.Tensor
) -> Iterable[torch.Tensor]:
    # Prompt tuning adds rows in front, so the positions count from the end.
    predictors = torch.arange(-len(ids), -1, device=ids.device)
    if len(predictors) > AT_ONCE and _head.separable(model, model, _PACKAGES):
        head = _head.Head(model, predictors)
        with head:
            first = forward().logits[0]
        if head.reproduces(first):
            return map(head.logits, torch.split(head.hidden, AT_ONCE))
    return list(torch.split(forward().logits[0, -len(ids) : -1], AT_ONCE))
