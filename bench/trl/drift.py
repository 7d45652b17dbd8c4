"""Measures how far harmless causes and faults move the logprobs of sampled tokens. The limits of the check rest on it.

python bench/trl/drift.py [--model NAME]
"""

import argparse
import copy
import pathlib
from typing import Any

import torch
from focus_rollouts import _drift
from focus_rollouts._rows import _sampling
from transformers import AutoModelForCausalLM, AutoTokenizer, PreTrainedModel

EMBEDDED = pathlib.Path(__file__).resolve().parents[2] / "policy/tinylm/model"
REPLIES = 8


def quantised(model: PreTrainedModel, bits: int) -> PreTrainedModel:
    """Rounds each 32 weights of the layers to the nearest of 2**bits levels, without calibration."""
    other = copy.deepcopy(model)
    for layer in other.base_model.modules():
        if isinstance(layer, torch.nn.Linear):
            groups = layer.weight.view(-1, 32)
            low = groups.amin(1, keepdim=True)
            step = (groups.amax(1, keepdim=True) - low) / (2**bits - 1)
            groups.copy_(((groups - low) / step).round() * step + low)
    return other


@torch.no_grad()  # type: ignore[untyped-decorator, unused-ignore]
def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--model", default=str(EMBEDDED))
    name = parser.parse_args().model
    torch.manual_seed(0)
    tokenizer = AutoTokenizer.from_pretrained(name)
    model = AutoModelForCausalLM.from_pretrained(name, dtype="float32")
    messages = [{"role": "user", "content": "Tell me about the number 7."}]
    prompt = tokenizer.apply_chat_template(messages, add_generation_prompt=True, return_tensors="pt")["input_ids"]
    ids = model.generate(
        prompt, do_sample=True, temperature=1.0, top_k=0, top_p=1.0, max_new_tokens=32, num_return_sequences=REPLIES
    )
    replies = ids[:, prompt.size(1) :]
    ends = (replies == tokenizer.eos_token_id).int()
    sampled = ends.cumsum(1) == ends

    def picked(logits: torch.Tensor) -> Any:
        return (
            logits[:, -replies.size(1) - 1 : -1].float().log_softmax(-1).gather(2, replies[..., None])[..., 0][sampled]
        )

    # The replies follow each other with their right positions, as in a pack, but each sees the earlier ones.
    positions = torch.arange(ids.size(1))
    joined = torch.cat([prompt[0, :-1], ids[:, prompt.size(1) - 1 :].flatten()])[None]
    places = torch.cat([positions[: prompt.size(1) - 1], positions[prompt.size(1) - 1 :].repeat(REPLIES)])[None]
    unmasked = model(joined, position_ids=places, attention_mask=torch.ones_like(joined)).logits[
        0, prompt.size(1) - 1 :
    ]
    right = picked(model(ids).logits)
    for cause, logits in {
        "bfloat16": AutoModelForCausalLM.from_pretrained(name, dtype="bfloat16")(ids).logits,
        "8 bits": quantised(model, 8)(ids).logits,
        "4 bits": quantised(model, 4)(ids).logits,
        "a pack without its mask": unmasked.view(REPLIES, replies.size(1) + 1, -1),
        "a lost prompt": model(ids[:, prompt.size(1) - 4 :]).logits,
    }.items():
        drift = _drift.measured((picked(logits) - right).numpy(), _sampling.plain(len(right)))
        print(f"{cause:24}{drift.total / drift.tokens:8.3f} a token, over {drift.tokens} tokens")


if __name__ == "__main__":
    main()
