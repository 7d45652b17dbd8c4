"""Small random models of the types for which the sampler builds the cache itself."""

import torch
from focus_rollouts.plugins._sampler import sharing
from transformers import AutoConfig, AutoModelForCausalLM, AutoModelForImageTextToText

# A type gets those of these settings that it has.
SETTINGS = (
    dict.fromkeys(("vocab_size", "vocab_size_per_layer_input"), 2048)
    | dict.fromkeys(("hidden_size", "intermediate_size", "ffn_dim", "word_embed_proj_dim"), 32)
    | dict.fromkeys(("head_dim", "mamba_chunk_size"), 16)
    | dict.fromkeys(("moe_intermediate_size", "shared_expert_intermediate_size", "hidden_size_per_layer_input"), 8)
    | dict.fromkeys(("linear_key_head_dim", "linear_value_head_dim", "mamba_d_state"), 8)
    | dict.fromkeys(("kv_lora_rank", "q_lora_rank", "qk_nope_head_dim", "v_head_dim"), 8)
    | dict.fromkeys(("num_attention_heads", "mamba_n_heads", "sliding_window"), 4)
    | dict.fromkeys(("num_experts", "num_local_experts", "n_routed_experts"), 4)
    | dict.fromkeys(("num_hidden_layers", "num_key_value_heads", "num_experts_per_tok"), 2)
    | dict.fromkeys(("linear_num_key_heads", "linear_num_value_heads"), 2)
    | dict.fromkeys(("n_group", "topk_group", "pad_token_id", "bos_token_id", "eos_token_id"), 1)
    | {"initializer_range": 0.2, "use_sliding_window": True}
)
WINDOW = ["sliding_attention", "full_attention"]
SHARED_KEYS = {"num_hidden_layers": 4, "layer_types": 2 * WINDOW, "num_kv_shared_layers": 2}
OWN = {
    "deepseek_v3": {"num_key_value_heads": 4, "qk_rope_head_dim": 16},
    "gemma3n_text": SHARED_KEYS,
    "gemma4_text": SHARED_KEYS | {"head_dim": 16, "global_head_dim": 32},
    "granitemoehybrid": {"mamba_d_head": 16},
    "lfm2": {"layer_types": ["conv", "full_attention"]},
    "qwen3_vl_text": {"rope_parameters": {"rope_type": "default", "mrope_section": [4, 2, 2]}},
}
VISION = {"hidden_size": 8, "intermediate_size": 8, "out_hidden_size": 32, "deepstack_visual_indexes": []}
VISION |= dict.fromkeys(("depth", "num_hidden_layers", "num_heads", "num_attention_heads", "num_key_value_heads"), 1)


def of_kind(kind):
    """Returns a model with two kinds of layers, where its type has them."""
    torch.manual_seed(0)
    if kind in sharing.MULTIMODAL:
        config = AutoConfig.for_model(kind, text_config=settings(f"{kind}_text"), vision_config=VISION)
        return AutoModelForImageTextToText.from_config(config).eval()
    attention = "eager" if kind in ("gemma2", "gpt_oss") else "sdpa"
    config = AutoConfig.for_model(kind, **settings(kind))
    return AutoModelForCausalLM.from_config(config, attn_implementation=attention).eval()


def settings(kind):
    usual, own = AutoConfig.for_model(kind), OWN.get(kind, {})
    found = {key: value for key, value in SETTINGS.items() if key not in own and hasattr(usual, key)}
    if kind in sharing.RECURRENT:
        found["layer_types"] = ["linear_attention", "full_attention"]
    elif getattr(usual, "layer_types", None):
        found["layer_types"] = WINDOW if "sliding_window" in found else ["full_attention"] * 2
    return found | own
