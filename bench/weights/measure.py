"""Scores focus's fixed text with real models: in several arithmetics with the same weights, and with other weights."""

import argparse
import json
import pathlib
import re
from collections.abc import Callable, Iterator
from typing import Any

import torch
from torch.overrides import TorchFunctionMode
from transformers import AutoModelForCausalLM, AutoTokenizer

ROOT = pathlib.Path(__file__).parents[2]
[TEXT] = re.findall(r"const weightsText = `(.*?)`", (ROOT / "policy/server/probereplies.go").read_text(), re.DOTALL)
# The check of an update reads the most likely id after these numbers of ids.
PREFIXES = range(72, 0, -6)
FP8_MAX = torch.finfo(torch.float8_e4m3fn).max


def in_fp8(rows: torch.Tensor) -> torch.Tensor:
    """Rounds to FP8, with a scale for each row."""
    scale = rows.abs().amax(-1, keepdim=True).float().clamp(min=1e-12) / FP8_MAX
    return ((rows / scale).to(torch.float8_e4m3fn).float() * scale).to(rows.dtype)


class Fp8Activations(TorchFunctionMode):  # type: ignore[misc, unused-ignore]
    """Rounds each token's input of some matrices to FP8, as the kernels of a server with FP8 do."""

    def __init__(self, matrices: list[torch.Tensor]) -> None:
        self.storages = {one.untyped_storage().data_ptr() for one in matrices}

    def __torch_function__(self, func: Callable[..., Any], types: Any, args: Any = (), kwargs: Any = None) -> Any:
        if func is torch.nn.functional.linear and args[1].untyped_storage().data_ptr() in self.storages:
            args = (in_fp8(args[0]), *args[1:])
        return func(*args, **(kwargs or {}))


def load(name: str, dtype: torch.dtype, device: str) -> Any:
    model: Any = AutoModelForCausalLM.from_pretrained(name, dtype=dtype, experts_implementation="eager")
    return model.to(device)


def variants(name: str, other: str | None, steps: int, device: str) -> Iterator[tuple[str, Any]]:
    """Yields the name of each variant, and the model while it is that variant."""
    model = load(name, torch.bfloat16, device)
    yield from kernels("bfloat16", model)
    matrices = [p for key, p in model.named_parameters() if ".layers." in key and p.ndim > 1 and "router" not in key]
    for matrix in matrices:
        matrix.data = in_fp8(matrix.data)
    with Fp8Activations(matrices):
        yield from kernels("fp8", model)
    if other:
        yield "other model", load(other, torch.bfloat16, device)
    model = load(name, torch.float32, device)
    yield "float32", model
    yield from trained(model, AutoTokenizer.from_pretrained(name), steps)


def kernels(name: str, model: Any) -> Iterator[tuple[str, Any]]:
    for kernel in ("sdpa", "eager"):
        model.set_attn_implementation(kernel)
        yield f"{name} {kernel}", model


def trained(model: Any, tokenizer: Any, steps: int) -> Iterator[tuple[str, Any]]:
    """Fine-tunes on the text of the licence, and yields after 1, 2, 4, … steps."""
    optimizer = torch.optim.Adam(model.parameters(), lr=2e-5, fused=True)
    ids = torch.tensor(tokenizer.encode(" ".join((ROOT / "LICENSE").read_text().split())), device=model.device)
    for step, part in enumerate(ids.split(24)[:steps], 1):
        model(part[None], labels=part[None]).loss.backward()
        optimizer.step()
        optimizer.zero_grad()
        if step.bit_count() == 1:
            yield f"step {step}", model


@torch.no_grad()  # type: ignore[untyped-decorator, unused-ignore]
def scores(model: Any, tokenizer: Any) -> dict[str, str]:
    """Returns the logprobs of the text as a user's message, and the highest logprob after each prefix of the text."""

    def distributions(ids: list[int]) -> Any:
        return model(torch.tensor([ids], device=model.device), use_cache=False).logits[0].float().log_softmax(-1)

    message = [{"role": "user", "content": TEXT}]
    ids = tokenizer.apply_chat_template(message, add_generation_prompt=True, return_dict=False)
    prompt = distributions(ids)[range(len(ids) - 1), ids[1:]]
    best = distributions(tokenizer.encode(TEXT, add_special_tokens=False)[: max(PREFIXES)]).amax(-1)
    found = {"prompt": prompt, "best": best[[n - 1 for n in PREFIXES]]}
    return {name: " ".join(f"{one:.4f}" for one in values.tolist()) for name, values in found.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("model", help="a folder, or a name on Hugging Face")
    parser.add_argument("--other", help="another model with the same tokenizer")
    parser.add_argument("--steps", type=int, default=0, help="steps of fine-tuning")
    parser.add_argument("--device", default="cpu")
    args = parser.parse_args()
    tokenizer = AutoTokenizer.from_pretrained(args.model)
    for variant, model in variants(args.model, args.other, args.steps, args.device):
        print(json.dumps({"model": args.model, "variant": variant} | scores(model, tokenizer)), flush=True)


if __name__ == "__main__":
    main()
