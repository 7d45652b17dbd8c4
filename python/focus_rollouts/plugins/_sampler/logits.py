"""Turns logits into tokens. Each request has its own random numbers, and no global generator is used."""

from __future__ import annotations

import math
from collections.abc import Sequence

import torch
from transformers import MinPLogitsWarper, TopKLogitsWarper, TopPLogitsWarper

from .requests import Distribution, Request, Token


def sampled(logits: torch.Tensor, requests: Sequence[Request], *, masks: bool) -> list[Token]:
    """Samples the next token of each request. `logits` has one row for each request."""
    alike: dict[tuple[Distribution, int], list[int]] = {}
    for row, request in enumerate(requests):
        alike.setdefault((request.distribution, request.top), []).append(row)
    found: dict[int, Token] = {}
    for (how, top), rows in alike.items():
        logprobs = _logprobs(logits if len(alike) == 1 else logits[rows], how)
        ids = _drawn(logprobs, [requests[row].next_draw() for row in rows]) if how.temperature else logprobs.argmax(-1)
        tokens = _tokens(logprobs, ids, top)
        if masks:
            tokens = [token._replace(kept=kept) for token, kept in zip(tokens, _kept(logprobs), strict=True)]
        found.update(zip(rows, tokens, strict=True))
    return [found[row] for row in range(len(requests))]


def scored(logits: torch.Tensor, ids: torch.Tensor, top: int) -> list[Token]:
    """Returns the token ids with their logprobs at temperature 1. `logits` has one row for each id."""
    return _tokens(logits.float().log_softmax(-1), ids.to(logits.device), top)


def _logprobs(logits: torch.Tensor, how: Distribution) -> torch.Tensor:
    """Returns the logprobs after temperature, top-k, top-p and min-p, in the order in which transformers' `generate`
    applies them.
    """
    scores = logits.float()
    if not how.temperature:
        return scores.log_softmax(-1)
    if how.temperature != 1:
        scores = scores / how.temperature
    if how.top_k:
        scores = TopKLogitsWarper(how.top_k)(None, scores)
    if how.top_p < 1:
        scores = TopPLogitsWarper(how.top_p)(None, scores)
    if how.min_p:
        scores = MinPLogitsWarper(how.min_p)(None, scores)
    return scores.log_softmax(-1)


def _drawn(logprobs: torch.Tensor, draws: Sequence[float]) -> torch.Tensor:
    """Draws one token id for each row of logprobs.

    It is the first id at which the cumulative probability exceeds the row's random number from [0, 1).
    """
    # A sum in float32 would lose the rare ids of a large vocabulary, and Apple's GPUs have no float64.
    sums = (logprobs.cpu() if logprobs.is_mps else logprobs).exp().cumsum(-1, dtype=torch.float64)
    ids = torch.searchsorted(sums, sums.new_tensor(draws)[:, None] * sums[:, -1:], right=True)
    return ids[:, 0].clamp(max=sums.size(1) - 1).to(logprobs.device)  # NaN would give an id beyond the last


def _tokens(logprobs: torch.Tensor, ids: torch.Tensor, top: int) -> list[Token]:
    own = logprobs.gather(1, ids[:, None])[:, 0].tolist()
    if any(map(math.isnan, own)):
        raise FloatingPointError(
            "the model's logits have NaN or infinity: lower the learning rate, or use bfloat16 in place of float16"
        )
    tokens = [Token(one, logprob, {}) for one, logprob in zip(ids.tolist(), own, strict=True)]
    if top:
        best = logprobs.topk(top)
        for token, others, values in zip(tokens, best.indices.tolist(), best.values.tolist(), strict=True):
            token.top.update((one, value) for one, value in zip(others, values, strict=True) if value > -math.inf)
    return tokens


def _kept(logprobs: torch.Tensor) -> list[list[int]]:
    possible = logprobs > -math.inf
    return [ids.tolist() for ids in possible.nonzero()[:, 1].cpu().split(possible.sum(-1).tolist())]
