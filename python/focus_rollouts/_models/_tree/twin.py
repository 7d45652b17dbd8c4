"""Computes the calls of a plan without a varlen kernel: on any device, in any precision, and with caps and sinks."""

from __future__ import annotations

import functools
import itertools
from collections.abc import Iterator
from typing import NamedTuple

import torch
from torch.utils.checkpoint import checkpoint

from . import plan
from .gather import Piece
from .tree import on_device

BLOCK = 256  # the most queries that share a mask
_ALIGNMENT = 16  # CUDA copies a mask whose rows are not a multiple of this apart


class Scores(NamedTuple):
    """How a layer weighs its keys. window: the most tokens that a token sees. cap: Gemma 2's limit of a score."""

    scale: float
    window: int | None
    cap: float | None
    dropout: float


def fused(ends: plan.Indices, scores: Scores, dtype: torch.dtype, device: torch.device) -> list[Piece]:
    """Returns pieces for `scaled_dot_product_attention`, which knows neither caps nor sinks."""
    pieces, kernel = [], functools.partial(_fused, scores)
    for run in _runs(ends, scores.window, device):
        # is_causal aligns at the top left, so it is right only if the queries are all the keys.
        if len(run.path) == run.length and run.length <= (scores.window or run.length):
            tokens = slice(run.start, run.start + run.length)
            pieces.append(Piece(tokens, tokens, kernel))
            continue
        for queries, keys, shape in _blocks(run, scores.window):
            pieces.append(Piece(queries, keys, kernel, functools.partial(_masks, shape, scores.window, dtype, device)))
    return pieces


def plain(ends: plan.Indices, scores: Scores, device: torch.device) -> list[Piece]:
    """Returns pieces for plain arithmetic. The backward pass computes their scores again, since these are large."""
    kernel = functools.partial(checkpoint, _plain, scores, use_reentrant=False, preserve_rng_state=scores.dropout > 0)
    runs = _runs(ends, scores.window, device)
    return [Piece(queries, keys, kernel) for run in runs for queries, keys, _ in _blocks(run, scores.window)]


class _Run(NamedTuple):
    """`length` queries from `start` on, and their keys on the host and on the device."""

    start: int
    length: int
    path: plan.Indices
    keys: torch.Tensor


def _runs(ends: plan.Indices, window: int | None, device: torch.device) -> Iterator[_Run]:
    for call in plan.calls(ends, window):
        keys = on_device(call.keys, device)
        bounds = zip(call.query_bounds.tolist(), call.key_bounds.tolist(), strict=True)
        for (start, first), (stop, last) in itertools.pairwise(bounds):
            yield _Run(call.start + start, stop - start, call.keys[first:last], keys[first:last])


def _blocks(run: _Run, window: int | None) -> Iterator[tuple[slice, slice | torch.Tensor, tuple[int, int]]]:
    """Yields the queries and the keys of each block, and how many they are."""
    ancestors = len(run.path) - run.length
    for start in range(0, run.length, BLOCK):
        stop = min(start + BLOCK, run.length)
        first, last = 0 if window is None else max(0, ancestors + start - window + 1), ancestors + stop
        span = slice(int(run.path[first]), run.start + stop)
        keys = span if span.stop - span.start == last - first else run.keys[first:last]
        yield slice(run.start + start, run.start + stop), keys, (stop - start, last - first)


def _masks(shape: tuple[int, int], window: int | None, dtype: torch.dtype, device: torch.device) -> tuple[torch.Tensor]:
    """Returns what to add to the scores of queries that are the last of their keys. It has some more columns."""
    queries, keys = shape
    mask = torch.zeros(queries, keys + -keys % _ALIGNMENT, dtype=dtype, device=device)
    hidden = torch.full((queries, queries), -torch.inf, dtype=dtype, device=device)
    mask[:, keys - queries : keys] = hidden.triu(1)
    if window is not None and keys > window:
        mask[:, :queries] += hidden.tril(keys - queries - window)
    return (mask,)


def _by_key_head(query: torch.Tensor, key: torch.Tensor, value: torch.Tensor) -> Iterator[torch.Tensor]:
    """Gives each the shape [heads of keys, heads that share these, tokens, size], without a copy.

    With enable_gqa in its place, CUDA would take the kernel that stores all scores for float32 and for a mask.
    """
    heads = key.size(1)
    for x in query, key, value:
        yield x.unflatten(1, (heads, -1)).permute(1, 2, 0, 3).expand(-1, query.size(1) // heads, -1, -1)


def _fused(
    scores: Scores, query: torch.Tensor, key: torch.Tensor, value: torch.Tensor, mask: torch.Tensor | None = None
) -> torch.Tensor:
    query, key, value = _by_key_head(query, key, value)
    mask = None if mask is None else mask[:, : key.size(2)]
    out = torch.nn.functional.scaled_dot_product_attention(
        query, key, value, mask, scores.dropout, is_causal=mask is None, scale=scores.scale
    )
    return out.permute(2, 0, 1, 3).flatten(1, 2)


def _plain(
    scores: Scores, query: torch.Tensor, key: torch.Tensor, value: torch.Tensor, sinks: torch.Tensor | None = None
) -> torch.Tensor:
    queries, keys = len(query), len(key)
    query, key, value = _by_key_head(query, key, value)
    found = (query @ key.mT).to(torch.promote_types(query.dtype, torch.float32)) * scores.scale
    if scores.cap is not None:
        found = (found / scores.cap).tanh() * scores.cap
    [mask] = _masks((queries, keys), scores.window, found.dtype, found.device)
    found = found + mask[:, :keys]
    if sinks is not None:
        found = torch.cat([found, sinks.view(len(found), -1, 1, 1).expand(-1, -1, queries, 1)], -1)
    weights = torch.nn.functional.dropout(found.softmax(-1)[..., :keys], scores.dropout)
    return (weights.to(value.dtype) @ value).permute(2, 0, 1, 3).flatten(1, 2)
