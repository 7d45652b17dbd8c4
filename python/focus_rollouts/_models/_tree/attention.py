"""Attention within a tree. The new tokens of each leaf attend to its path, so a causal varlen kernel needs no mask."""

from __future__ import annotations

import functools
import inspect
from typing import Any, NamedTuple

import numpy as np
import torch
from torch.nn.attention import varlen
from transformers import AttentionInterface

from .. import _attention
from . import gather, parts, plan, twin
from .tree import Tree, on_device

STEP = "attention"
# torch 2.11 lacks the argument, and always lets several heads of queries share their keys.
_GQA = {"enable_gqa": True} if "enable_gqa" in inspect.signature(varlen.varlen_attn).parameters else {}


@torch.compiler.disable  # type: ignore[untyped-decorator, unused-ignore]
def attend(
    module: torch.nn.Module,
    query: torch.Tensor,
    key: torch.Tensor,
    value: torch.Tensor,
    tree: Tree,
    *,
    scaling: float,
    dropout: float = 0.0,
    sliding_window: int | None = None,
    softcap: float | None = None,
    s_aux: torch.Tensor | None = None,
    **_: object,
) -> tuple[torch.Tensor, None]:
    """Is an attention function of transformers, which gets the tree in place of a mask."""
    tree.follow(STEP, key.size(0), key.size(2))
    device = query.device
    dtype = torch.get_autocast_dtype(device.type) if torch.is_autocast_enabled(device.type) else value.dtype
    given = [x.squeeze(0).transpose(0, 1).to(dtype) for x in (query, key, value)]
    scores = twin.Scores(scaling, sliding_window, softcap, dropout)

    # Flash attention has no gradient for sinks, and transformers drops those that its kernel lacks.
    if s_aux is None and _has_varlen(tree.own_attention, scores, device, dtype):
        own = functools.partial(_of_model, module, tree.own_attention)
        kernel = own if _is_flash(tree.own_attention) else _of_torch
        calls = tree.prepared(_calls, sliding_window, device)
        pieces = [gather.Piece(*places, functools.partial(kernel, scores, runs)) for places, runs in calls]
    elif s_aux is None and softcap is None:
        pieces = tree.prepared(twin.fused, scores, dtype, device)
    else:
        pieces = tree.prepared(twin.plain, scores, device)
        given += [] if s_aux is None else [s_aux]
    with torch.autocast(device.type, enabled=False), _attention.without_cudnn():
        return gather.attend(pieces, *given)[None], None


def has_fast_kernel(model: torch.nn.Module, device: torch.device, dtype: torch.dtype) -> bool:
    """Says whether flash attention would compute a tree, and not the slower twin. dtype: That of autocast, if it is on."""
    decoder = parts.decoder(model)
    mixer = next(filter(None, (parts.child(layer, "self_attn") for layer in parts.layers(decoder))), None)
    cap = getattr(mixer, "attn_logit_softcapping", None)
    scores = twin.Scores(1, None, cap, decoder.config.attention_dropout)
    return not hasattr(mixer, "sinks") and _has_varlen(_attention.of(decoder.config), scores, device, dtype)


def _has_varlen(own_attention: str, scores: twin.Scores, device: torch.device, dtype: torch.dtype) -> bool:
    if not _runs_flash_attention(device, dtype):
        return False
    if _is_flash(own_attention):
        return True
    return scores.cap is None and not scores.dropout and _torch_has_flash_attention()


def _runs_flash_attention(device: torch.device, dtype: torch.dtype) -> bool:
    return bool(device.type == "cuda" and dtype.itemsize == 2 and torch.cuda.get_device_capability(device) >= (8, 0))


def _torch_has_flash_attention() -> bool:
    # On ROCm, torch has another kernel, which is not known to align at the bottom right.
    cuda = torch.backends.cuda
    return bool(cuda.is_flash_attention_available() and cuda.flash_sdp_enabled() and not torch.version.hip)


def _is_flash(name: str) -> bool:
    """Says so of names such as flash_attention_3 and kernels-community/flash-attn2."""
    return "flash" in name


class _Runs(NamedTuple):
    """The runs of one call, with the names of transformers and in the order of torch."""

    cu_seq_lens_q: torch.Tensor
    cu_seq_lens_k: torch.Tensor
    max_length_q: int
    max_length_k: int


type _Places = tuple[slice, slice | torch.Tensor]  # the queries and the keys of a call


def _calls(ends: plan.Indices, window: int | None, device: torch.device) -> list[tuple[_Places, _Runs]]:
    found: list[tuple[_Places, _Runs]] = []
    for call in plan.calls(ends, window):
        queries = slice(call.start, call.start + int(call.query_bounds[-1]))
        keys = queries if len(call.keys) == call.query_bounds[-1] else on_device(call.keys, device)
        bounds = call.query_bounds, call.key_bounds
        # With a longest run of one query, flash attention takes a path that is made for decoding.
        longest_q, longest_k = (max(2, int(np.diff(x).max())) for x in bounds)
        # torch chooses cuDNN, which aligns at the top left, only if the bounds are the same tensor.
        bounds_q, bounds_k = (on_device(x.astype(np.int32), device) for x in bounds)
        found.append(((queries, keys), _Runs(bounds_q, bounds_k, longest_q, longest_k)))
    return found


def _of_model(module: Any, name: str, scores: twin.Scores, runs: _Runs, *given: torch.Tensor) -> torch.Tensor:
    with _attention.replaced(module.config, name):  # transformers finds the kernel by this name
        out, _ = AttentionInterface()[name](
            module,
            *(x[None].transpose(1, 2) for x in given),
            None,
            scaling=scores.scale,
            sliding_window=scores.window,
            softcap=scores.cap,
            dropout=scores.dropout,
            **runs._asdict(),
        )
    return torch.reshape(out, given[0].shape)


def _of_torch(scores: twin.Scores, runs: _Runs, *given: torch.Tensor) -> torch.Tensor:
    before = -1 if scores.window is None or scores.window >= runs.max_length_k else scores.window - 1
    size = given[0].size(-1)
    query, key, value = (torch.nn.functional.pad(x, (0, -size % 8)) if size % 8 else x for x in given)
    out: Any = varlen.varlen_attn(query, key, value, *runs, scale=scores.scale, window_size=(before, 0), **_GQA)
    return out[..., :size] if size % 8 else out
