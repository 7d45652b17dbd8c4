"""Turns logits into tokens. Each request has its own random numbers, and no global generator is used."""

from __future__ import annotations

import math
from collections.abc import Sequence

import numpy as np
import torch
from transformers import MinPLogitsWarper, TopKLogitsWarper, TopPLogitsWarper

from . import devices
from .requests import Distribution, Request, Token

_BLOCK = 512  # A draw first chooses a block of so many ids, and then an id within it.
_TIES = 64  # A sampling mask with more ids than top_k and this number costs a second wait for the device.


def sampled(logits: torch.Tensor, requests: Sequence[Request], *, masks: bool) -> list[Token]:
    """Samples the next token of each request. `logits` has one row for each. The host waits once for the device."""
    alike: dict[tuple[Distribution, int], list[int]] = {}
    for row, request in enumerate(requests):
        alike.setdefault((request.distribution, request.top), []).append(row)
    choices = []
    for (how, top), rows in alike.items():
        own = logits if len(alike) == 1 else logits.index_select(0, devices.sent(rows, logits.device))
        logprobs = _logprobs(own, how)
        ids = _drawn(logprobs, [requests[row].next_draw() for row in rows]) if how.temperature else logprobs.argmax(-1)
        choices.append(_Choice(logprobs, ids, top, how.top_k + _TIES if masks else 0))
    tables = torch.cat([choice.table.flatten() for choice in choices]).cpu()
    found: dict[int, Token] = {}
    sizes = [choice.table.numel() for choice in choices]
    for rows, choice, table in zip(alike.values(), choices, tables.split(sizes), strict=True):
        found.update(zip(rows, choice.tokens(table), strict=True))
    return [found[row] for row in range(len(requests))]


def scored(logits: torch.Tensor, ids: torch.Tensor, top: int) -> list[Token]:
    """Returns the token ids with their logprobs at temperature 1. `logits` has one row for each id."""
    choice = _Choice(logits.float().log_softmax(-1), ids.to(logits.device), top, 0)
    return choice.tokens(choice.table.cpu())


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

    It is the first id at which the cumulative probability exceeds the row's random number from [0, 1). A cumulative sum
    in float32 would lose the rare ids, and one in float64 over the whole vocabulary is slow. So it takes two steps.
    """
    rows, size = logprobs.shape
    blocks = torch.nn.functional.pad(logprobs.exp(), (0, -size % _BLOCK)).view(rows, -1, _BLOCK)
    if blocks.is_mps:  # Apple's GPUs have no float64.
        blocks = blocks.cpu()
    block, rest = _located(blocks.sum(-1), devices.sent(np.array(draws)[:, None], blocks.device))
    within, _ = _located(blocks.gather(1, block[:, :, None].expand(-1, -1, _BLOCK))[:, 0], rest)
    return (block * _BLOCK + within)[:, 0].clamp(max=size - 1).to(logprobs.device)


def _located(weights: torch.Tensor, shares: torch.Tensor) -> tuple[torch.Tensor, torch.Tensor]:
    """Returns for each row the column in which a share of its total weight is reached, and the share of that column."""
    sums = weights.cumsum(-1, dtype=torch.float64)
    targets = shares * sums[:, -1:]
    columns = torch.searchsorted(sums, targets, right=True).clamp(max=sums.size(1) - 1)  # NaN lies beyond the last.
    rests = 1 - (sums.gather(1, columns) - targets) / weights.gather(1, columns)
    return columns, rests.clamp(0, 1 - 1e-12)


class _Choice:
    """One id for each row of logprobs. `table` has all that the host needs of them, so that one copy is enough."""

    def __init__(self, logprobs: torch.Tensor, ids: torch.Tensor, top: int, kept: int) -> None:
        """kept: the expected most ids of a sampling mask, or 0 for no mask."""
        self._logprobs = logprobs
        self._top = top
        self._kept = kept
        ids = ids[:, None]
        if count := min(max(top, kept), logprobs.size(1)):
            ids = torch.cat([ids, logprobs.topk(count).indices], 1)
        self.table = torch.stack([ids.float(), logprobs.gather(1, ids)])  # float32 holds each id below 2**24 exactly.

    def tokens(self, table: torch.Tensor) -> list[Token]:
        """table: a copy of `self.table` on the host."""
        ids, logprobs = table.view(self.table.shape)
        tokens = []
        for own_ids, own in zip(ids.long().tolist(), logprobs.tolist(), strict=True):
            if math.isnan(own[0]):
                raise FloatingPointError(
                    "the model's logits have NaN or infinity: lower the learning rate, or use bfloat16 in place of float16"
                )
            best = [pair for pair in zip(own_ids[1:], own[1:], strict=True) if pair[1] > -math.inf]
            kept = sorted(one for one, _ in best) if self._kept else ()
            tokens.append(Token(own_ids[0], own[0], dict(best[: self._top]), kept))
        if self._kept and any(len(token.kept) >= self._kept for token in tokens):
            return [token._replace(kept=kept) for token, kept in zip(tokens, _kept(self._logprobs), strict=True)]
        return tokens


def _kept(logprobs: torch.Tensor) -> list[list[int]]:
    possible = logprobs > -math.inf
    return [ids.tolist() for ids in possible.nonzero()[:, 1].cpu().split(possible.sum(-1).tolist())]
