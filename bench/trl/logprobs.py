"""Measures how far the logprobs of one reply and their backward pass raise the peak memory.

    python bench/trl/logprobs.py

The model is a tiny random Qwen3 with Qwen's vocabulary. Each line runs in its own process. It needs Linux and 3 GB.
"""

import multiprocessing
import resource
from typing import Any

from focus_rollouts import hf, pack
from transformers import AutoConfig, AutoModelForCausalLM

SIZES = {
    "vocab_size": 151936,
    "hidden_size": 16,
    "intermediate_size": 16,
    "num_hidden_layers": 1,
    "num_attention_heads": 1,
    "num_key_value_heads": 1,
    "head_dim": 16,
}
MODEL = AutoModelForCausalLM.from_config(AutoConfig.for_model("qwen3", **SIZES))


def measure(way: str, tokens: int) -> int:
    unused = dict.fromkeys(("logprobs", "advantages", "weights"), (0.0,) * (tokens + 1))
    row: Any = {
        "valid": 1,
        "token_ids": list(range(tokens + 1)),
        "loss_mask": [0] + [1] * tokens,
        "anchor_logprobs": None,
        **unused,
    }
    [packed] = pack([row])
    before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    found: Any = (
        hf.logprobs(MODEL, packed) if way == "logprobs" else hf.picked([packed], *hf.distributions(MODEL, packed))
    )
    found.sum().backward()
    return (resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before) // 1024


if __name__ == "__main__":
    for way, tokens in ("distributions", 1200), ("logprobs", 1200), ("logprobs", 4800):
        with multiprocessing.get_context("fork").Pool(1) as pool:
            print(f"hf.{way}, {tokens} tokens: {pool.apply(measure, (way, tokens))} MB more", flush=True)
