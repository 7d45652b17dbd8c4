"""Predicts the peak GPU memory of the trainer of a recipe in examples/gpu, on a CPU. Other flags go to its train.py."""

import argparse
import pathlib
import random
import runpy
import tempfile
from collections.abc import Sequence
from typing import Any
from unittest import mock

import torch
import transformers
from tracing import Trace

CLONE = pathlib.Path(__file__).resolve().parents[2]
# Qwen2.5-1.5B-Instruct and Qwen2.5-Coder-1.5B-Instruct have these sizes.
QWEN = transformers.Qwen2Config(
    num_hidden_layers=28,
    hidden_size=1536,
    intermediate_size=8960,
    num_attention_heads=12,
    num_key_value_heads=2,
    vocab_size=151_936,
    tie_word_embeddings=True,
)
STEPS = 2  # AdamW allocates its moments at the end of the first


def recipe(name: str, *flags: str) -> tuple[dict[str, Any], argparse.Namespace]:
    """Returns the functions of a recipe, and its settings with these flags."""
    script = runpy.run_path(str(CLONE / "examples/gpu" / name / "train.py"))
    with mock.patch("sys.argv", [name, "unused", "--model=unused", "--held-out=unused", "--device=cpu", *flags]):
        return script, script["arguments"]()


def random_ids(count: int, seed: int) -> list[int]:
    return random.Random(seed).choices(range(100, 1000), k=count)


def loop(model: transformers.PreTrainedModel, prompt: int, reply: int, flags: list[str]) -> None:
    script, args = recipe("loop", "--server=unused", "--out=unused", *flags)
    with (
        mock.patch.object(transformers.AutoConfig, "from_pretrained", return_value=transformers.PretrainedConfig()),
        mock.patch.object(transformers.AutoModelForCausalLM, "from_pretrained", return_value=model),
    ):
        model = script["load"](args.model)
    optimizer = torch.optim.AdamW(model.parameters(), fused=True)
    # Replies a little below the limit can fill a pack to its last token.
    count = max(1, -((prompt - args.pack_tokens) // reply))
    if count > 1:
        reply = (args.pack_tokens - prompt) // count
    mask = [0] * prompt + [1] * reply
    row: dict[str, Any] = {"valid": 1, "temperature": 1.0, "anchor_logprobs": None, "logprobs": [0.0] * len(mask)}
    row |= dict.fromkeys(("loss_mask", "weights", "advantages"), mask)
    row["group_id"] = "only"
    # The second pack runs beside the gradients of the first.
    rows = [row | {"token_ids": random_ids(prompt, 0) + random_ids(reply, 1 + i)} for i in range(2 * count)]
    with mock.patch.dict(script["learn"].__globals__, check_logprobs=lambda *_: 0.0):
        for _ in range(STEPS):
            script["learn"](model, optimizer, rows, args)


def trl(model: transformers.PreTrainedModel, prompt: int, reply: int, flags: list[str]) -> None:
    import numpy as np
    from datasets import Dataset
    from focus_rollouts.plugins import _costs
    from focus_rollouts.plugins._passes import Sorted
    from focus_rollouts.plugins._samples import Sample
    from focus_rollouts.plugins.trl import FocusTrainer

    def sample(ids: list[int], response: list[int], number: int) -> Sample:
        ones = np.ones(len(response), np.float32)
        prompt_ids = np.array(ids, np.int32)
        response_ids = np.array(response, np.int32)
        return Sample(prompt_ids, response_ids, ones > 0, 0 * ones, ones, weight=len(ones), number=number)

    class Scripted(FocusTrainer):
        def _samples(self, inputs: list[dict[str, object]]) -> list[Sample]:
            # Unequal lengths need padding, and so a mask for the attention.
            lengths = [reply - i % 2 for i in range(len(inputs))]
            return [sample(random_ids(prompt, 0), random_ids(n, 1 + i), i) for i, n in enumerate(lengths)]

        def _cheaper(self, found: Sorted[Sample], parts: Sequence[slice], ranks: int) -> bool:
            return found.cheaper(parts, ranks, _costs.Estimate(_costs.WITH_FLASH_ATTENTION, model.config.hidden_size))

    with tempfile.TemporaryDirectory() as out:
        script, args = recipe("trl", f"--out={out}", f"--steps={STEPS}", f"--max-tokens={reply}", *flags)
        args.groups = -(-2 * args.micro_batch // args.group_size)  # more than two micro-batches change nothing
        held_out = 8 * args.micro_batch  # the most that the recipe evaluates at a time
        config = script["config"](args, held_out)
        vars(config).update(model_init_kwargs=None, save_strategy="no", eval_on_start=False, eval_steps=STEPS)
        trainer = Scripted(
            model,
            job={"reward": "exact"},
            args=config,
            train_dataset=Dataset.from_list([{"prompt": "unused"}] * args.groups),
            eval_dataset=Dataset.from_list([{"prompt": "unused"}] * held_out),
            processing_class=transformers.AutoTokenizer.from_pretrained(CLONE / "policy/tinylm/model"),
            peft_config=script["adapter"](args.lora) if args.lora else None,
        )
        trainer.remove_callback(transformers.PrinterCallback)
        trainer.train()


def train(name: str, config: transformers.PreTrainedConfig, prompt: int, reply: int, flags: list[str]) -> None:
    """Lets a recipe train a new model on made-up rollouts."""
    model = transformers.AutoModelForCausalLM.from_config(config, dtype=torch.float32, attn_implementation="sdpa")
    {"loop": loop, "trl": trl}[name](model, prompt, reply, flags)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("recipe", choices=["loop", "trl"])
    parser.add_argument("--model", help="a name or a folder; only config.json is read (default: Qwen2.5-1.5B)")
    parser.add_argument("--prompt-tokens", type=int, default=256, help="the length of each prompt (default: 256)")
    parser.add_argument("--max-tokens", type=int, default=1024, help="the longest reply (default: 1024)")
    args, flags = parser.parse_known_args()
    if min(args.prompt_tokens, args.max_tokens) < 2:
        parser.error("--prompt-tokens and --max-tokens must be at least 2")
    config = transformers.AutoConfig.from_pretrained(args.model) if args.model else QWEN
    with Trace() as trace:
        train(args.recipe, config, args.prompt_tokens, args.max_tokens, flags)
    print(f"predicted peak: {trace.peak / 2**30:.0f} GiB")


if __name__ == "__main__":
    main()
