"""Writes layouts.json: the config and the names of the tensors that transformers saves for vision-language models.

Each family is saved in the format of its published checkpoints, and with the names that the model has in memory.
"""

import json
import pathlib
import tempfile

import transformers
from safetensors import safe_open

TEXT = {
    "vocab_size": 64,
    "hidden_size": 16,
    "intermediate_size": 16,
    "num_hidden_layers": 2,
    "num_attention_heads": 2,
    "num_key_value_heads": 2,
    "pad_token_id": 0,
}
QWEN = {"depth": 1, "hidden_size": 16, "intermediate_size": 16, "num_heads": 2, "out_hidden_size": 16}
QWEN3 = QWEN | {"deepstack_visual_indexes": []}
VIT = {
    "num_hidden_layers": 1,
    "hidden_size": 16,
    "intermediate_size": 16,
    "num_attention_heads": 2,
    "image_size": 32,
    "patch_size": 2,
}
FAMILIES = {
    "qwen2_5_vl": (TEXT, QWEN, True),
    "qwen3_vl": (TEXT, QWEN3, True),
    "qwen3_vl_moe": (TEXT | {"num_experts": 2, "num_experts_per_tok": 1, "moe_intermediate_size": 4}, QWEN3, False),
    "qwen3_5": (TEXT | {"layer_types": ["linear_attention", "full_attention"]}, QWEN, True),
    "gemma3": (TEXT, VIT | {"vision_use_head": False}, True),
    "idefics3": (TEXT, VIT, False),
    "llava": (TEXT, VIT, False),
}
KEYS = {
    "model_type",
    "tie_word_embeddings",
    "text_config",
    "vision_config",
    "num_experts",
    "num_local_experts",
    *TEXT,
    *QWEN,
}

lines = []
for family, (text, vision, tied) in FAMILIES.items():
    config = transformers.AutoConfig.for_model(
        family, text_config=dict(text), vision_config=dict(vision), tie_word_embeddings=tied
    )
    model = transformers.AutoModelForImageTextToText.from_config(config)
    saved = {}
    for form in ("original", "memory"):
        with tempfile.TemporaryDirectory() as folder:
            model.save_pretrained(folder, save_original_format=form == "original")
            saved["config"] = json.loads(
                pathlib.Path(folder, "config.json").read_text(),
                object_hook=lambda one: {key: one[key] for key in one if key in KEYS},
            )
            saved[form] = safe_open(f"{folder}/model.safetensors", "pt").keys()
    lines.append(f"{json.dumps(family)}: {json.dumps(saved)}")
pathlib.Path(__file__).with_name("layouts.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")
