"""Lets peft write LoRA adapters for the tiny checkpoints, and stores what it computes for policy/tinylm's tests.

python examples/tinylm/adapters.py
"""

import contextlib
import gzip
import json
import pathlib
import random
from typing import Any

import torch
from peft import LoraConfig, get_peft_model
from transformers import AutoModelForCausalLM

PACKAGE = pathlib.Path(__file__).parents[2] / "policy/tinylm"
# The base model of each adapter, and its settings. Only llama has an output layer of its own.
ADAPTERS: dict[str, tuple[str, dict[str, Any]]] = {
    "linear": ("granite4", {"target_modules": "all-linear"}),
    "patterns": (
        "llama3",
        {
            "target_modules": ["k_proj", "up_proj", "down_proj"],
            "use_rslora": True,
            "rank_pattern": {"up_proj": 1, r"^model.layers.1.*k_proj": 17},
            "alpha_pattern": {"0.mlp.down_proj": 0.5, "down_proj": 7, "proj": 100},
        },
    ),
    "dora": ("granite3", {"target_modules": ["v_proj", "gate_proj"], "use_dora": True, "layers_to_transform": [1]}),
    "whole": ("llama", {"target_modules": ["q_proj"], "modules_to_save": ["lm_head", "input_layernorm"]}),
    "embeddings": ("llama", {"target_modules": ["embed_tokens", "lm_head"]}),
    "tied-input": ("llama3", {"target_modules": ["embed_tokens"]}),
    "tied-output": ("llama3", {"target_modules": ["lm_head"]}),
    "tied-both": ("llama3", {"target_modules": ["embed_tokens"], "ensure_weight_tying": True}),
    "tied-whole-input": ("llama3", {"target_modules": ["q_proj"], "modules_to_save": ["embed_tokens"]}),
    "tied-whole-both": (
        "llama3",
        {"target_modules": ["q_proj"], "modules_to_save": ["embed_tokens"], "ensure_weight_tying": True},
    ),
    "small": ("llama3", {"target_modules": "all-linear"}),
}


def adapted(name: str, base: str, settings: dict[str, Any]) -> Any:
    model = AutoModelForCausalLM.from_pretrained(f"testdata/{base}", dtype=torch.float32)
    net = get_peft_model(model, LoraConfig(r=2, lora_alpha=3, task_type="CAUSAL_LM", **settings)).eval()
    for key, weights in net.named_parameters():
        if weights.requires_grad:
            # The update of "small" is below the spacing of bfloat16 for most weights.
            weights.data += torch.randn_like(weights) * (3e-4 if name == "small" and "lora_B" in key else 0.1)
    return net


@torch.no_grad()  # type: ignore[untyped-decorator, unused-ignore]
def cases(net: Any, prompts: list[list[int]]) -> list[dict[str, object]]:
    found = []
    for ids in prompts:
        logits = net(torch.tensor([ids])).logits[0]
        scores = logits.log_softmax(-1)[range(len(ids) - 1), ids[1:]]
        found.append({"ids": ids, "last": short(logits[-1]), "scores": short(scores)})
    return found


def short(values: torch.Tensor) -> list[float]:
    return [round(one, 6) for one in values.tolist()]


def main() -> None:
    rng = random.Random(1)
    torch.manual_seed(1)
    for name, (base, settings) in ADAPTERS.items():
        folder = pathlib.Path("testdata/adapters", name)
        net = adapted(name, base, settings)
        net.save_pretrained(folder)
        (folder / "README.md").unlink()
        # A merge into a tied tensor would change both layers, so there the model that was trained is the oracle.
        oracle = net if name.startswith("tied") else net.merge_and_unload()
        found = cases(oracle, [rng.choices(range(64), k=n) for n in range(1, 11)])
        (folder / "logits.json.gz").write_bytes(gzip.compress(json.dumps({"cases": found}).encode(), mtime=0))


if __name__ == "__main__":
    with contextlib.chdir(PACKAGE):  # the adapters name their base models as the tests find them
        main()
