"""Decides for which models the sampler builds the cache itself. All other models sample with transformers' `generate`."""

from __future__ import annotations

import inspect
from typing import TYPE_CHECKING

from accelerate.utils import is_peft_model
from transformers import DynamicCache

from ..._models import _tree

if TYPE_CHECKING:
    from peft import PeftConfig, PeftModel
    from transformers import PreTrainedModel

# Not every recurrent layer continues from its state when it gets several tokens, and not every model for images treats
# a text as its decoder does. So these types are listed, and a test compares each with its own forward pass.
RECURRENT = ("granitemoehybrid", "lfm2", "qwen3_5_moe_text", "qwen3_5_text", "qwen3_next")
MULTIMODAL = ("gemma3", "qwen3_5", "qwen3_5_moe", "qwen3_vl")
_ATTENTION_LAYERS = {"DynamicLayer", "DynamicSlidingWindowLayer", "DummyLayer"}


def can_share(model: PreTrainedModel | PeftModel) -> bool:
    """Says whether the cache of a text is known to depend only on its token ids, and to fit into any batch."""
    base = base_of(model)
    config = base.config.get_text_config()
    adapters = model.peft_config.values() if is_peft_model(model) else ()
    return (
        _is_of_transformers(base)
        and (config is base.config or base.config.model_type in MULTIMODAL)
        and {"position_ids", "logits_to_keep"} <= _parameters(base)
        and _has_known_layers(base)
        and getattr(config, "is_causal", True)
        and not getattr(config, "use_bidirectional_attention", False)
        and not _tree.rope_problem(config)
        and all(map(_is_plain_lora, adapters))
    )


def is_recurrent(model: PreTrainedModel | PeftModel) -> bool:
    """Says whether a layer has a state that sums up all tokens. `can_share` must be true for the model."""
    return not _layer_names(model) <= _ATTENTION_LAYERS


def cache_argument(model: PreTrainedModel | PeftModel) -> str:
    """Returns the name of the model's argument for its cache, which differs between releases of transformers."""
    return "cache" if "cache" in _parameters(base_of(model).base_model) else "past_key_values"


def base_of(model: PreTrainedModel | PeftModel) -> PreTrainedModel:
    return model.get_base_model() if is_peft_model(model) else model


def _parameters(model: PreTrainedModel) -> set[str]:
    return set(inspect.signature(type(model).forward).parameters)


def _is_of_transformers(model: PreTrainedModel) -> bool:
    modules = type(model).__module__, inspect.unwrap(type(model.base_model).forward).__module__
    return all(module.startswith("transformers.") for module in modules)


def _layer_names(model: PreTrainedModel | PeftModel) -> set[str]:
    return {type(layer).__name__ for layer in DynamicCache(config=model.config).layers}


def _has_known_layers(model: PreTrainedModel) -> bool:
    config = model.config.get_text_config()
    if config.model_type in RECURRENT:
        # Older releases of transformers store the states in another form.
        layers = DynamicCache(config=config).layers
        return all(isinstance(getattr(layer, "conv_states", {}), dict) for layer in layers)
    # A compatible model leaves its masks and its attention to the functions that transformers has for all models.
    return (
        model.is_backend_compatible()
        and model._supports_default_dynamic_cache()
        and not getattr(config, "attention_chunk_size", None)
        and not is_recurrent(model)
    )


def _is_plain_lora(adapter: PeftConfig) -> bool:
    """Says whether an adapter is a LoRA with which prompts can share a cache.

    Prompt tuning adds tokens, aLoRA searches each prompt for the last place of its invocation tokens, and replicated
    layers share one layer of the cache.
    """
    others = ("alora_invocation_tokens", "layer_replication")
    return adapter.peft_type == "LORA" and not any(getattr(adapter, name, None) for name in others)
