"""Makes random models with the shapes of real ones. With tiny shapes, only their type is real."""

import math
import pathlib
from typing import Any

import torch
import words
from transformers import AutoConfig, AutoModelForCausalLM, PreTrainedConfig, PreTrainedModel
from trial import Trial


def _shape(kind: str, vocabulary: int, layers: int, hidden: int, wide: int, *heads: int, **more: Any) -> dict[str, Any]:
    return {
        "model_type": kind,
        "vocab_size": vocabulary,
        "num_hidden_layers": layers,
        "hidden_size": hidden,
        "intermediate_size": wide,
        **dict(zip(("num_attention_heads", "num_key_value_heads", "head_dim"), heads, strict=True)),
        **more,
    }


_EXPERTS = {"num_experts": 128, "num_experts_per_tok": 8, "moe_intermediate_size": 768}
SHAPES = {
    "Qwen3-0.6B": _shape("qwen3", 151_936, 28, 1024, 3072, 16, 8, 128),
    "Qwen3-1.7B": _shape("qwen3", 151_936, 28, 2048, 6144, 16, 8, 128),
    "Qwen3-4B": _shape("qwen3", 151_936, 36, 2560, 9728, 32, 8, 128),
    "Qwen3-30B-A3B": _shape("qwen3_moe", 151_936, 48, 2048, 6144, 32, 4, 128, **_EXPERTS),
    "Gemma3-1B": _shape("gemma3_text", 262_144, 26, 1152, 6912, 4, 1, 256, sliding_window=512),
    "Qwen3.5-0.8B": _shape("qwen3_5_text", 248_320, 24, 1024, 3584, 8, 2, 256, linear_num_value_heads=16),
    "Qwen3.5-9B": _shape("qwen3_5_text", 248_320, 32, 4096, 12_288, 16, 4, 256, linear_num_value_heads=32),
}
# A model of each kind, with enough layers to have each of its types of layers.
KINDS: dict[str, tuple[str, dict[str, Any]]] = {
    "dense": ("Qwen3-0.6B", {"num_hidden_layers": 6}),
    "lora": ("Qwen3-0.6B", {"num_hidden_layers": 6}),
    "experts": ("Qwen3-30B-A3B", {"num_hidden_layers": 2, "num_experts": 16}),
    "window": ("Gemma3-1B", {"num_hidden_layers": 6}),
    "linear": ("Qwen3.5-0.8B", {"num_hidden_layers": 4}),
}
_TINY = _shape("", 1024, 2, 64, 128, 2, 1, 32, initializer_range=0.1)  # so that the layers matter
_TINY_OF_TYPE: dict[str, dict[str, Any]] = {
    "qwen3_moe": {"num_experts": 4, "num_experts_per_tok": 2, "moe_intermediate_size": 32},
    "gemma3_text": {"sliding_window": 16, "layer_types": ["sliding_attention", "full_attention"]},
    "qwen3_5_text": {
        "layer_types": ["linear_attention", "full_attention"],
        "linear_num_key_heads": 2,
        "linear_num_value_heads": 2,
        "linear_key_head_dim": 16,
        "linear_value_head_dim": 16,
    },
}


def config(trial: Trial, name: str, **changes: Any) -> PreTrainedConfig:
    """Returns the config of a name in `SHAPES`. Tiny shapes replace the changes too."""
    keys = SHAPES[name] | changes
    kind = keys["model_type"]
    if trial.size == "tiny":
        keys |= _TINY | _TINY_OF_TYPE.get(kind, {}) | {"model_type": kind}
    ids = {"bos_token_id": None, "eos_token_id": words.END, "pad_token_id": words.PAD}
    return AutoConfig.for_model(**keys, **ids, max_position_embeddings=40_960, tie_word_embeddings=False)


def build(trial: Trial, name: str, dtype: torch.dtype = torch.bfloat16, **changes: Any) -> PreTrainedModel:
    """Returns a model on the trial's device, with the random weights that transformers gives it."""
    torch.manual_seed(trial.seed)
    with torch.device(trial.device):
        return AutoModelForCausalLM.from_config(config(trial, name, **changes), dtype=dtype)


@torch.no_grad()  # type: ignore[untyped-decorator, unused-ignore]
def end_replies(model: PreTrainedModel, mean_tokens: float) -> None:
    """Changes the weights so that the model writes only words, and ends its reply with a chance of 1 / mean_tokens.

    The first number of the hidden state becomes large and nearly constant, so the output layer can use it as a bias.
    """
    width = model.config.hidden_size
    embedding, head = model.get_input_embeddings(), model.get_output_embeddings().weight
    embedding.weight.normal_()[:, 0] = 2 * math.sqrt(width)
    embedding.weight /= getattr(embedding, "embed_scale", 1)
    ids = torch.randint(words.FIRST_WORD, len(head), (1, 256), device=model.device)
    hidden = model.base_model(ids, use_cache=False).last_hidden_state[0].float()
    bias = hidden[:, 0].mean()
    head.normal_(std=2 / hidden[:, 1:].norm(dim=1).mean().item())
    head[:, 0] = 0
    head[: words.FIRST_WORD] = 0
    all_words = (hidden @ head[words.FIRST_WORD :].float().T).logsumexp(1).mean()
    head[: words.FIRST_WORD, 0] = -20 / bias
    head[words.END, 0] = (all_words - math.log(mean_tokens - 1)) / bias


def write(trial: Trial, name: str, mean_tokens: float, **changes: Any) -> pathlib.Path:
    """Returns a new folder with a tokenizer, and a model in bfloat16 whose replies have about so many tokens."""
    model = build(trial, name, **changes)
    end_replies(model, mean_tokens)
    folder = trial.folder / f"{name}-{mean_tokens}"
    model.save_pretrained(folder)
    words.tokenizer(model.config.vocab_size).save_pretrained(folder)
    del model
    torch.cuda.empty_cache()
    return folder


def checkpointed(model: PreTrainedModel) -> PreTrainedModel:
    """Returns the model in training mode, with activation checkpointing."""
    if hasattr(model, "activation_checkpointing_enable"):  # its name since transformers 5.23
        model.activation_checkpointing_enable()
    else:
        model.gradient_checkpointing_enable()
    return model.train()
