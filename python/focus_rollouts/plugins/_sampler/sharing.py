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

# A test compares each of these types with its own forward pass. The kind of cache alone is no proof: BERT's decoder and
# Moshi have a usual cache, and get other logits from one that the sampler builds.
ATTENTION = (
    *("apertus", "cohere", "cohere2", "deepseek_v3", "ernie4_5", "exaone4", "gemma", "gemma2", "gemma3_text"),
    *("gemma3n_text", "gemma4_text", "glm4", "glm4_moe", "gpt2", "gpt_neox", "gpt_oss", "granite", "granitemoe"),
    *("llama", "ministral", "ministral3", "mistral", "mixtral", "olmo2", "olmo3", "olmoe", "opt", "phi", "phi3"),
    *("qwen2", "qwen2_moe", "qwen3", "qwen3_moe", "seed_oss", "smollm3"),
)
RECURRENT = ("granitemoehybrid", "lfm2", "qwen3_5_moe_text", "qwen3_5_text", "qwen3_next")
MULTIMODAL = ("gemma3", "gemma4", "qwen3_5", "qwen3_5_moe", "qwen3_vl")


def can_share(model: PreTrainedModel | PeftModel) -> bool:
    """Says whether the cache of a text is known to depend only on its token ids, and to fit into any batch."""
    base = base_of(model)
    config = base.config.get_text_config()
    adapters = model.peft_config.values() if is_peft_model(model) else ()
    return (
        base.config.model_type in ATTENTION + RECURRENT + MULTIMODAL
        and _is_of_transformers(base)
        and {"position_ids", "logits_to_keep"} <= _parameters(base)
        # Older releases of transformers store recurrent states in another form.
        and all(isinstance(getattr(layer, "conv_states", {}), dict) for layer in _layers(base))
        and getattr(config, "is_causal", True)
        and getattr(config, "use_bidirectional_attention", None) in (None, False, "vision")
        and not _tree.rope_problem(config)
        and all(map(_is_plain_lora, adapters))
    )


def is_recurrent(model: PreTrainedModel | PeftModel) -> bool:
    """Says whether a layer has a state that sums up all tokens."""
    return any(hasattr(layer, "conv_states") for layer in _layers(model))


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


def _layers(model: PreTrainedModel | PeftModel) -> list[object]:
    return list(DynamicCache(config=model.config).layers)


def _is_plain_lora(adapter: PeftConfig) -> bool:
    """Says whether an adapter is a LoRA with which prompts can share a cache.

    Prompt tuning adds tokens, aLoRA searches each prompt for the last place of its invocation tokens, and replicated
    layers share one layer of the cache.
    """
    others = ("alora_invocation_tokens", "layer_replication")
    return adapter.peft_type == "LORA" and not any(getattr(adapter, name, None) for name in others)
