"""Makes a tiny random checkpoint of each further family, and stores what transformers computes for policy/tinylm's tests.

python examples/tinylm/families.py
"""

import random
from typing import Any

import torch
from golden import PACKAGE, golden
from transformers import AutoConfig, AutoModelForCausalLM

SHAPE = {
    "vocab_size": 70,
    "hidden_size": 48,
    "intermediate_size": 72,
    "num_hidden_layers": 2,
    "num_attention_heads": 4,
    "num_key_value_heads": 2,
    "max_position_embeddings": 128,
    "tie_word_embeddings": True,
}
MULTIPLIERS = {
    "embedding_multiplier": 3.0,
    "residual_multiplier": 0.4,
    "attention_multiplier": 0.15,
    "logits_scaling": 1.5,
}
DENSE = {
    "num_local_experts": 0,
    "num_experts_per_tok": 0,
    "shared_intermediate_size": 40,
    "position_embedding_type": "rope",
    "layer_types": ["attention"] * 2,
    "mamba_n_heads": 8,
}
# Of the six frequencies, two are kept, two are mixed and two are divided.
ROPE = {
    "rope_type": "llama3",
    "rope_theta": 100.0,
    "factor": 8.0,
    "low_freq_factor": 0.8,
    "high_freq_factor": 4.0,
    "original_max_position_embeddings": 64,
}
FAMILIES: dict[str, dict[str, Any]] = {
    "granite3": {"model_type": "granite", **MULTIPLIERS},
    "granite4": {"model_type": "granitemoehybrid", **MULTIPLIERS, **DENSE},
    "llama3": {"model_type": "llama", "rope_parameters": ROPE},
}


def main() -> None:
    rng = random.Random(1)
    torch.manual_seed(1)
    for name, keys in FAMILIES.items():
        folder = PACKAGE / "testdata" / name
        if not folder.exists():  # another version of torch may give other random numbers
            net = AutoModelForCausalLM.from_config(AutoConfig.for_model(**SHAPE, **keys))
            for weights in net.parameters():
                torch.nn.init.normal_(weights, mean=float(weights.ndim == 1), std=0.2)
            net.bfloat16().save_pretrained(folder, max_shard_size="30KB" if name == "llama3" else "1GB")
        prompts = [rng.choices(range(70), k=n) for n in (1, 2, 3, 15, 16, 17, 32, 50, 100, 128)]
        golden(folder, f"logits-{name}.json.gz", prompts)  # type: ignore[no-untyped-call]


if __name__ == "__main__":
    main()
