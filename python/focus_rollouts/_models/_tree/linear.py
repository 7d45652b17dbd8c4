"""Linear attention within a tree. The model's own convolution and gated delta rule compute it, whichever kernels they use."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

import numpy as np
import torch

from . import plan
from .tree import Tree, on_device

STEPS = CONVOLUTION, DELTA_RULE = "convolution", "delta rule"


class _Histories(NamedTuple):
    """`plan.histories` on a device. `sources[reads]` are its entries, and `missing` says which are before the root."""

    tokens: torch.Tensor
    sources: torch.Tensor
    reads: torch.Tensor
    missing: torch.Tensor


def _histories(ends: plan.Indices, width: int, device: torch.device) -> _Histories:
    found = plan.histories(ends, width)
    sources, reads = np.unique(found.ravel().clip(0), return_inverse=True)
    return _Histories(*(on_device(x, device) for x in (found[:, -1], sources, reads, found.reshape(-1, 1) < 0)))


@torch.compiler.disable  # type: ignore[untyped-decorator, unused-ignore]
def convolve(
    tree: Tree, mixer: Any, usual: Callable[..., torch.Tensor], x: torch.Tensor, *args: object, **more: object
) -> torch.Tensor:
    """Convolves the tokens in their order, and then those again that begin a branch. x is [1, channels, tokens]."""
    tree.follow(CONVOLUTION, x.size(0), x.size(2))
    width = mixer.conv_kernel_size
    out = usual(x, *args, **more)
    histories = tree.prepared(_histories, width, x.device)
    if not len(histories.tokens):
        return out
    # Many branches add to the gradient of the tokens before a fork, so the sum has 32 bits.
    sources = x.mT.index_select(1, histories.sources).to(torch.promote_types(x.dtype, torch.float32))
    in_a_row = sources.index_select(1, histories.reads).masked_fill(histories.missing, 0).to(x.dtype)
    again = usual(in_a_row.mT, *args, **more)[..., width - 1 : len(histories.reads) : width]
    return out.mT.index_copy(1, histories.tokens, again.mT).mT


class _Scans(NamedTuple):
    """`plan.scans` on a device, with their padded segments end to end.

    tokens, padding: For each place, its token and whether it is padding.
    places: For each token, its place.
    """

    scans: list[plan.Scan]
    tokens: torch.Tensor
    padding: torch.Tensor
    places: torch.Tensor


def _scans(ends: plan.Indices, device: torch.device) -> _Scans:
    scans = plan.scans(ends)
    rows = [(segment, np.arange(len(scan.segments[0]))) for scan in scans for segment in scan.segments]
    tokens = np.concatenate([segment.start + columns % len(segment) for segment, columns in rows])
    padding = np.concatenate([columns >= len(segment) for segment, columns in rows])
    places = np.empty(len(ends), np.int64)
    places[tokens[~padding]] = np.flatnonzero(~padding)
    return _Scans(scans, *(on_device(x, device) for x in (tokens, padding[:, None], places)))


@torch.compiler.disable  # type: ignore[untyped-decorator, unused-ignore]
def scan(
    tree: Tree,
    _: object,
    usual: Callable[..., tuple[torch.Tensor, torch.Tensor]],
    *given: torch.Tensor,
    g: torch.Tensor,
    beta: torch.Tensor,
    **more: object,
) -> tuple[torch.Tensor, torch.Tensor | None]:
    """Runs the delta rule on each segment, from the last state of its parent. All tensors begin with [1, tokens]."""
    tree.follow(DELTA_RULE, g.size(0), g.size(1))
    if len(tree.prepared(plan.segments)) == 1:
        return usual(*given, g=g, beta=beta, **more)
    scans, tokens, padding, places = tree.prepared(_scans, g.device)
    padded = [x.squeeze(0).index_select(0, tokens) for x in (*given, g, beta)]
    # With g = 0 and beta = 0, a token leaves the state as it is.
    padded[-2:] = [x.masked_fill(padding, 0) for x in padded[-2:]]
    sizes = [len(segments) * len(segments[0]) for segments, _ in scans]

    states: dict[int, torch.Tensor] = {}  # by the last token of a segment
    found = []
    for (segments, parents), *parts in zip(scans, *(x.split(sizes) for x in padded), strict=True):
        *batch, gates, betas = (x.unflatten(0, (len(segments), -1)) for x in parts)
        first = {"initial_state": _stacked(states, parents), "output_final_state": True}
        out, last = usual(*batch, g=gates, beta=betas, **more | first)
        states.update(zip((segment[-1] for segment in segments), last.unbind(), strict=True))
        found.append(out.flatten(0, 1))
    return torch.cat(found).index_select(0, places)[None], states[len(tree.ends) - 1][None]


def _stacked(states: dict[int, torch.Tensor], parents: list[int]) -> torch.Tensor | None:
    """Returns the state of each parent, with its gradient. A root begins with zeros."""
    if max(parents) < 0:
        return None
    zeros = torch.zeros_like(states[max(parents)])
    return torch.stack([states[parent] if parent >= 0 else zeros for parent in parents])
