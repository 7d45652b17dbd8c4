"""Says which models can follow a tree."""

from __future__ import annotations

import inspect

import torch
from transformers import PreTrainedConfig, PreTrainedModel

from . import parts

# A test compares the gradients of each of these model types with those of single sequences.
TEXT_MODELS = (
    "gemma2",
    "gemma3_text",
    "glm4_moe",
    "gpt_oss",
    "granite",
    "llama",
    "mistral",
    "mixtral",
    "olmo2",
    "phi3",
    "qwen2",
    "qwen3",
    "qwen3_5_moe_text",
    "qwen3_5_text",
    "qwen3_moe",
    "qwen3_next",
    "smollm3",
)
# Models with pictures. These give a token three positions: in time, height and width.
MROPE_MODELS = ("qwen2_5_vl", "qwen3_5", "qwen3_5_moe", "qwen3_vl", "qwen3_vl_moe")
# These hand the mask and the positions to a text model, which can be of any type.
WRAPPER_MODELS = ("idefics3",)
_KNOWN_CODE = ("transformers.", "verl.models.transformers.qwen3_5")


def obstacle(model: torch.nn.Module) -> str:
    """Returns why the layers of `model` cannot follow a tree, or "" if they can."""
    whole = parts.whole(model).config
    config = whole.get_text_config()
    kind = config.model_type if whole.model_type in WRAPPER_MODELS else whole.model_type
    if kind not in TEXT_MODELS + MROPE_MODELS:
        return f"the model type {kind} is not known to keep branches apart"
    if not _has_known_code(parts.decoder(model)):
        return "the model's code is not that of transformers"
    if getattr(config, "use_bidirectional_attention", False) or not getattr(config, "is_causal", True):
        return "the model's attention is not causal"
    return rope_problem(config)


def rope_problem(config: PreTrainedConfig) -> str:
    """Returns why a token's key depends on the tokens after it, or "" if it does not."""
    rope = getattr(config, "rope_scaling", None) or {}  # Gemma 3 has one for each kind of layer
    if any(isinstance(one, dict) and one.get("rope_type") in ("dynamic", "longrope") for one in (rope, *rope.values())):
        return "the model's rotary embedding depends on the length of the input"
    return ""


def unsupported(model: torch.nn.Module) -> str:
    """Returns why a trainer cannot replace single sequences by a tree, or "" if it can."""
    if reason := obstacle(model):
        return reason
    # Sequences would share the random numbers of their shared tokens.
    return "the model has attention_dropout" if parts.decoder(model).config.attention_dropout else ""


def _has_known_code(decoder: PreTrainedModel) -> bool:
    layers = parts.layers(decoder)
    mixers = (parts.child(layer, name) for layer in layers for name in ("self_attn", "linear_attn"))
    return all(
        getattr(inspect.unwrap(part.forward), "__module__", "").startswith(_KNOWN_CODE)
        for part in (decoder, *layers, *mixers)
        if part is not None
    )
