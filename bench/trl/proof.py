"""Measures how much room the proof of a pack leaves for a right kernel, with real weights in bfloat16.

    python bench/trl/proof.py [MODEL ...]

The kernel `eager` stands for the pack, and `sdpa` for single sequences, so the model need not be one that can pack.
It fails if the proof refuses that right kernel.
"""

import argparse
import functools
import sys

import torch
from focus_rollouts._models import _proof
from transformers import AutoModelForCausalLM, AutoTokenizer, PreTrainedModel

MODELS = [
    "HuggingFaceTB/SmolLM2-135M-Instruct",
    "ibm-granite/granite-4.0-350m",
    "ibm-granite/granite-3.1-1b-a400m-instruct",
]
# A model is unsure of most tokens of this text, and rounding moves such logprobs most.
TEXT = (
    "The harbour pilot kept seven copper kettles, and named each after a storm. On Tuesdays she traded turnips for "
    "maps, unless the ferry brought 412 crates of violins. Nobody in Port Ellery asked why her ledger ran backwards."
)


def logprobs(model: PreTrainedModel, ids: torch.Tensor, kernel: str, copies: int) -> torch.Tensor:
    model.set_attn_implementation(kernel)
    logits: torch.Tensor = model(ids.expand(copies, -1), use_cache=False).logits[0, :-1]
    return logits.float().log_softmax(-1).gather(1, ids[0, 1:, None])[:, 0]


def measured(name: str) -> _proof.Proof:
    model = AutoModelForCausalLM.from_pretrained(name, dtype=torch.bfloat16)
    forward = functools.partial(logprobs, model, torch.tensor([AutoTokenizer.from_pretrained(name).encode(TEXT)]))
    return _proof.compared(
        model,
        torch.bfloat16,
        packed=lambda: forward("eager", 1),
        single=lambda: forward("sdpa", 1),
        reshaped=lambda: forward("sdpa", 2),
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("models", nargs="*", default=MODELS)
    for name in parser.parse_args().models:
        proof = measured(name)
        print(f"{name}: {proof!r}", flush=True)
        if not proof.holds:
            sys.exit("the proof has refused a right kernel")


if __name__ == "__main__":
    main()
