"""Computes the logprobs of a `Pack` with an unchanged model of transformers. It needs torch."""

from __future__ import annotations

from typing import Any

import numpy as np
import torch

from .named import joined
from .packing import Pack

MODELS = ("gemma2", "gemma3_text", "gpt_oss", "granite", "llama", "mistral", "mixtral", "olmo2", "phi3", "qwen2", "qwen3", "qwen3_moe", "smollm3")
"""The model types for which a test shows that a mask and positions alone say what a token sees."""


def unpackable(model: Any) -> str:
    """Returns the reason why `model` cannot be given a pack with branches, or "" if it can."""
    config = _unwrapped(model).config
    if config.model_type not in MODELS:
        return f"the model type {config.model_type} is not known to keep branches apart"
    if config._attn_implementation not in ("eager", "sdpa", "flex_attention"):
        return f"{config._attn_implementation} takes no mask of a tree, unlike sdpa and flex_attention"
    rope = getattr(config, "rope_scaling", None) or {}  # Gemma 3 has one for each kind of layer
    if any(isinstance(one, dict) and one.get("rope_type") in ("dynamic", "longrope") for one in (rope, *rope.values())):
        return "the model's rotary embedding depends on the length of the input"
    return ""


def distributions(model: Any, packed: Pack, temperature: float = 1.0) -> tuple[torch.Tensor, torch.Tensor]:
    """Returns `table` and `at`. `table[at[i]]` has the logprobs of the whole vocabulary for term i of the pack, in float32.

    model: A causal language model of transformers. It may be inside `DistributedDataParallel`.
    packed: One of the packs that `pack` returned.
    temperature: The job's `sampling.temperature`.
    """
    inner = _unwrapped(model)
    keep, at = torch.as_tensor(packed.predictors, device=inner.device).unique(return_inverse=True)
    ids, positions = (torch.as_tensor(x, device=inner.device)[None] for x in (packed.ids, packed.positions))
    logits = model(input_ids=ids, position_ids=positions, attention_mask=_masks(inner, packed), logits_to_keep=keep, use_cache=False).logits.squeeze(0)
    if len(logits) != len(keep):  # some models ignore logits_to_keep
        logits = logits[keep]
    return (logits.float() / temperature).log_softmax(-1), at


def logprobs(model: Any, packed: Pack, temperature: float = 1.0) -> torch.Tensor:
    """Returns the logprob of each term of the pack, with gradients. A term with a sampling mask is normalised within that mask.

    It raises `ValueError` if the pack has branches and the model is `unpackable`.

    model: A causal language model of transformers. It may be inside `DistributedDataParallel`.
    packed: One of the packs that `pack` returned.
    temperature: The job's `sampling.temperature`.
    """
    return picked([packed], *distributions(model, packed, temperature))


def picked(packs: list[Pack], table: torch.Tensor, at: torch.Tensor) -> torch.Tensor:
    """Returns what `logprobs` returns, from distributions that you have computed already.

    packs: The packs whose terms `at` lists, in the same order.
    table, at: The result of `distributions`.
    """
    found = table[at, torch.as_tensor(np.concatenate([one.targets for one in packs]), device=at.device)]
    masks = [one.arrays.get("sampling_mask") for one in packs]
    if all(mask is None for mask in masks):
        return found
    sets = torch.as_tensor(joined(masks, [len(one.targets) for one in packs]).padded(), device=at.device).long()
    has_set = (sets >= 0).any(-1)
    # A term without a set keeps finite entries, or its gradient would be NaN.
    kept = table[at[:, None], sets.clamp(min=0)].masked_fill((sets < 0) & has_set[:, None], -torch.inf)
    return torch.where(has_set, found - kept.logsumexp(-1), found)


def _unwrapped(model: Any) -> Any:
    """Returns the model inside a wrapper such as DistributedDataParallel, which hides its attributes."""
    return getattr(model, "module", model)


def _setting(config: Any, key: str) -> Any:
    """Returns None for a key that the architecture ignores. A config keeps every key of its file."""
    return getattr(config, key) if hasattr(type(config)(), key) else None


def _masks(model: Any, packed: Pack) -> Any:
    if np.all(packed.ends == len(packed.ids)):
        return None
    if reason := unpackable(model):
        raise ValueError(f"{reason}: use pack(rows, max_tokens=1), whose packs have no branches")
    # transformers does not apply its sliding window to a mask that it is given.
    window = _setting(model.config, "sliding_window")
    if kinds := _setting(model.config, "layer_types"):
        masks = {kind: _mask(model, packed, window if kind == "sliding_attention" else None) for kind in set(kinds)}
        return masks if len(masks) > 1 else masks[kinds[0]]
    return _mask(model, packed, window)


def _mask(model: Any, packed: Pack, window: int | None) -> Any:
    if model.config._attn_implementation == "flex_attention":
        return packed.block_mask(model.device, window)
    # Eager attention adds the mask to its scores, so booleans would hide nothing.
    sees = torch.as_tensor(packed.mask(window), device=model.device)
    return torch.full_like(sees, torch.finfo(model.dtype).min, dtype=model.dtype).masked_fill_(sees, 0)[None, None]
