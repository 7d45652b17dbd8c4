"""Attention within a pack, without a mask of N × N values.

A block of queries reads only the keys that one of them sees: the block's own tokens and their ancestors. The backward
pass computes each block again, so no mask and no copy of the keys is stored.

Only `_trl` and its `_sampler` use this module.
"""

from __future__ import annotations

import inspect
from typing import TYPE_CHECKING, Any

import numpy as np
import torch
from torch.nn.attention import SDPBackend, sdpa_kernel
from transformers import AttentionInterface

from .. import hf
from .._models import _attention
from ..packing import Pack, _sees

if TYPE_CHECKING:
    from transformers import PreTrainedConfig, PreTrainedModel

BLOCK = 256
# Gemma 2 caps its scores and gpt-oss has sinks. scaled_dot_product_attention can do neither.
MODELS = tuple(kind for kind in hf.MODELS if kind not in ("gemma2", "gpt_oss"))
_NAME = "focus_tree"
# Attention avoids cuDNN, which would build and keep a graph for each shape. Nearly every block has a different number
# of keys.
_WITHOUT_CUDNN = [SDPBackend.FLASH_ATTENTION, SDPBackend.EFFICIENT_ATTENTION, SDPBackend.OVERRIDEABLE, SDPBackend.MATH]


def unsupported(model: PreTrainedModel) -> str:
    """Returns why the attention for packs cannot replace the model's own attention, or "" if it can."""
    config = model.config
    if config.model_type not in MODELS:
        return f"packing is not known to be correct for the model type {config.model_type}"
    parts = [model.base_model, *model.base_model.layers, *_attentions(model)]
    if not all(getattr(inspect.unwrap(part.forward), "__module__", "").startswith("transformers.") for part in parts):
        return "the model's code is not that of transformers"
    if getattr(config, "use_bidirectional_attention", False) or not getattr(config, "is_causal", True):
        return "the model's attention is not causal"
    if config.attention_dropout:
        return "the model has attention_dropout"
    return hf._rope_problem(config)


def inputs(model: PreTrainedModel, packed: Pack, device: torch.device) -> dict[str, Any]:
    """Returns the arguments with which `model` reads a pack. Calls without them keep the model's own attention."""
    AttentionInterface.register(_NAME, _attend)
    # The wrappers stay, because gradient checkpointing calls the layers again in the backward pass.
    for module in _attentions(model):
        if not isinstance(module.forward, _Switch):
            module.forward = _Switch(module)
    return {
        "input_ids": torch.as_tensor(packed.ids, device=device)[None],
        "position_ids": torch.as_tensor(packed.positions, device=device)[None],
        # transformers builds no attention mask of its own if it gets a mask with four dimensions. The mask is empty, so
        # that a layer which reads it fails.
        "attention_mask": torch.empty((1, 1, 0, 0), dtype=torch.bool, device=device),
        _NAME: _of_each_layer(model.config, packed, device),
    }


class _Blocks:
    """The queries and keys of each block, for the layers with one sliding window."""

    def __init__(self, packed: Pack, window: int | None, device: torch.device) -> None:
        self._window = window
        self._ends, self._positions = (torch.as_tensor(x, device=device) for x in (packed.ends, packed.positions))
        self.spans: list[tuple[slice, torch.Tensor]] = []
        for start in range(0, len(packed.ids), BLOCK):
            own = slice(start, min(start + BLOCK, len(packed.ids)))
            seen = packed.ends[: own.stop] > start
            if window is not None:
                seen &= packed.positions[: own.stop] > packed.positions[own].min() - window
            self.spans.append((own, torch.as_tensor(np.flatnonzero(seen), device=device)))

    def attend(
        self, own: slice, seen: torch.Tensor, scale: float, query: torch.Tensor, key: torch.Tensor, value: torch.Tensor
    ) -> torch.Tensor:
        mask = _sees(
            torch.arange(own.start, own.stop, device=seen.device)[:, None],
            seen,
            self._ends,
            self._positions,
            self._window,
        )
        # With a mask, enable_gqa makes CUDA fall back to the kernel that stores all scores.
        key, value = (x.repeat_interleave(query.size(1) // x.size(1), 1) for x in (key, value))
        with sdpa_kernel(_WITHOUT_CUDNN):
            return torch.nn.functional.scaled_dot_product_attention(query, key, value, mask[None, None], scale=scale)


def _of_each_layer(config: PreTrainedConfig, packed: Pack, device: torch.device) -> list[_Blocks]:
    window = hf._setting(config, "sliding_window")
    kinds = hf._setting(config, "layer_types") or ["sliding_attention"] * config.num_hidden_layers
    blocks = {kind: _Blocks(packed, window if kind == "sliding_attention" else None, device) for kind in set(kinds)}
    return [blocks[kind] for kind in kinds]


class _Blockwise(torch.autograd.Function):  # type: ignore[misc, unused-ignore]
    """Computes attention and its gradient one block of queries at a time.

    All tensors have the shape [1, heads, N, size of a head].
    """

    @staticmethod
    def forward(
        ctx: Any, query: torch.Tensor, key: torch.Tensor, value: torch.Tensor, blocks: _Blocks, scale: float
    ) -> torch.Tensor:
        ctx.save_for_backward(query, key, value)
        ctx.blocks, ctx.scale = blocks, scale
        out = torch.empty_like(query)
        for own, seen in blocks.spans:
            out[:, :, own] = blocks.attend(
                own, seen, scale, query[:, :, own], key.index_select(2, seen), value.index_select(2, seen)
            )
        return out

    @staticmethod
    def backward(ctx: Any, *grads: torch.Tensor) -> tuple[torch.Tensor | None, ...]:
        query, key, value = (x.detach() for x in ctx.saved_tensors)
        of_query = torch.empty_like(query)
        # Hundreds of blocks add to the gradient of an early token, which 16 bits would round away.
        of_key, of_value = (
            torch.zeros_like(x, dtype=torch.promote_types(x.dtype, torch.float32)) for x in (key, value)
        )
        for own, seen in ctx.blocks.spans:
            given = [
                x.requires_grad_() for x in (query[:, :, own], key.index_select(2, seen), value.index_select(2, seen))
            ]
            with torch.enable_grad():
                out = ctx.blocks.attend(own, seen, ctx.scale, *given)
            found = torch.autograd.grad(out, given, grads[0][:, :, own])
            of_query[:, :, own] = found[0]
            of_key.index_add_(2, seen, found[1].to(of_key.dtype))
            of_value.index_add_(2, seen, found[2].to(of_value.dtype))
        return of_query, of_key.to(key.dtype), of_value.to(value.dtype), None, None


def _attend(
    module: torch.nn.Module,
    query: torch.Tensor,
    key: torch.Tensor,
    value: torch.Tensor,
    _: object,
    *,
    scaling: float,
    **more: Any,
) -> tuple[torch.Tensor, None]:
    device = query.device.type
    if torch.is_autocast_enabled(device):  # The inputs are cast here, because autocast is off in the backward pass.
        query, key, value = (x.to(torch.get_autocast_dtype(device)) for x in (query, key, value))
    out = _Blockwise.apply(query, key, value, more[_NAME][module.layer_idx], scaling)  # type: ignore[no-untyped-call, unused-ignore]
    return out.transpose(1, 2), None


def _attentions(model: PreTrainedModel) -> list[torch.nn.Module]:
    """Returns the attention module of each layer, without the wrapper of FSDP's activation checkpointing.

    The backward pass of that wrapper calls only the inner module.
    """
    return [
        getattr(layer.self_attn, "_checkpoint_wrapped_module", layer.self_attn) for layer in model.base_model.layers
    ]


class _Switch:
    """Wraps the method `forward` of an attention layer.

    A call with a pack uses the attention for packs, and any other call uses the model's own.
    """

    def __init__(self, module: torch.nn.Module) -> None:
        self._config, self.__wrapped__ = module.config, module.forward

    def __call__(self, *args: object, **more: object) -> object:
        if _NAME not in more:
            return self.__wrapped__(*args, **more)
        with _attention.replaced(self._config, _NAME):
            return self.__wrapped__(*args, **more)
