"""Makes the files that the servers load, from the embedded model.

    python checkpoints.py MODEL OUT

OUT/model.gguf  the model for llama-server
OUT/v2, OUT/v3  other weights, without lm_head.weight, as transformers saves a tied model
OUT/step        the model after one step of 1e-6
OUT/adapter     a LoRA adapter, OUT/mine.gguf the same for llama-server, and OUT/merged the weights that it gives
"""

import json
import shutil
import sys
from pathlib import Path

import gguf
import torch
from safetensors.torch import load_file, save_file

model, out = map(Path, sys.argv[1:])
config = json.loads((model / "config.json").read_text())
weights = {name: w.float() for name, w in sorted(load_file(model / "model.safetensors").items())}


def save(name: str, tensors: dict[str, torch.Tensor]) -> None:
    shutil.copytree(model, out / name)
    save_file(tensors, out / name / "model.safetensors", {"format": "pt"})


def save_adapter(rank: int) -> None:
    adapter: dict[str, torch.Tensor] = {}
    merged = dict(weights)
    file = gguf.GGUFWriter(out / "mine.gguf", "qwen3")
    file.add_type("adapter")
    file.add_string("adapter.type", "lora")
    file.add_float32("adapter.lora.alpha", rank)
    for name, w in weights.items():
        if name.endswith(("q_proj.weight", "v_proj.weight")):
            a, b = 0.02 * torch.randn(rank, w.shape[1]), 0.05 * torch.randn(w.shape[0], rank)
            stem = "base_model.model." + name.removesuffix(".weight")
            adapter |= {f"{stem}.lora_A.weight": a, f"{stem}.lora_B.weight": b}
            merged[name] = w + b @ a
            file.add_tensor(gguf_name(name) + ".lora_a", a.numpy())
            file.add_tensor(gguf_name(name) + ".lora_b", b.numpy())
    finish(file)
    save("merged", merged)
    (out / "adapter").mkdir()
    save_file(adapter, out / "adapter/adapter_model.safetensors")
    settings = {
        "peft_type": "LORA",
        "task_type": "CAUSAL_LM",
        "r": rank,
        "lora_alpha": rank,
        "target_modules": ["q_proj", "v_proj"],
        "bias": "none",
    }
    (out / "adapter/adapter_config.json").write_text(json.dumps(settings))


def add_vocabulary(file: gguf.GGUFWriter) -> None:
    tokenizer = json.loads((model / "tokenizer.json").read_text())
    tokens = [(f"[PAD{i}]", gguf.TokenType.UNUSED) for i in range(config["vocab_size"])]
    for text, i in tokenizer["model"]["vocab"].items():
        tokens[i] = text, gguf.TokenType.NORMAL
    for added in tokenizer["added_tokens"]:
        tokens[added["id"]] = (
            added["content"],
            gguf.TokenType.CONTROL if added["special"] else gguf.TokenType.USER_DEFINED,
        )
    file.add_tokenizer_model("gpt2")
    file.add_tokenizer_pre("qwen2")
    file.add_token_list([text for text, _ in tokens])
    file.add_token_types([kind for _, kind in tokens])
    file.add_token_merges([m if isinstance(m, str) else " ".join(m) for m in tokenizer["model"]["merges"]])
    file.add_bos_token_id(config["pad_token_id"])
    file.add_eos_token_id(config["eos_token_id"])
    file.add_add_bos_token(False)
    file.add_chat_template((model / "chat_template.jinja").read_text())


def save_gguf() -> None:
    file = gguf.GGUFWriter(out / "model.gguf", "qwen3")
    file.add_context_length(config["max_position_embeddings"])
    file.add_embedding_length(config["hidden_size"])
    file.add_block_count(config["num_hidden_layers"])
    file.add_feed_forward_length(config["intermediate_size"])
    file.add_head_count(config["num_attention_heads"])
    file.add_head_count_kv(config["num_key_value_heads"])
    file.add_key_length(config["head_dim"])
    file.add_value_length(config["head_dim"])
    file.add_rope_freq_base(config["rope_theta"])
    file.add_layer_norm_rms_eps(config["rms_norm_eps"])
    add_vocabulary(file)
    for name, w in weights.items():
        file.add_tensor(gguf_name(name), w.numpy())
    finish(file)


def gguf_name(name: str) -> str:
    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.QWEN3, config["num_hidden_layers"])
    return str(names.get_name(name, try_suffixes=[".weight"]))


def finish(file: gguf.GGUFWriter) -> None:
    file.write_header_to_file()
    file.write_kv_data_to_file()
    file.write_tensors_to_file()
    file.close()


torch.manual_seed(0)
for version in ("v2", "v3"):
    save(version, {name: w * (1 + 0.12 * torch.randn_like(w)) if w.dim() == 2 else w for name, w in weights.items()})
save_adapter(rank=8)
save_gguf()
# The first step of Adam moves each weight by the learning rate.
save("step", {name: w + 1e-6 * torch.randn_like(w).sign() for name, w in weights.items()})
# A model of a real size has shards, and the local engine gives no reference for it. Here the engine gives none
# because it does not know swish, which is another name of silu in transformers.
(out / "step/config.json").write_text(json.dumps(config | {"hidden_act": "swish"}))
(out / "step/model.safetensors").rename(out / "step/shard.safetensors")
(out / "step/model.safetensors.index.json").write_text(
    json.dumps({"weight_map": dict.fromkeys(weights, "shard.safetensors")})
)
