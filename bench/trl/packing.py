"""Measures one step of `FocusTrainer` on rollouts whose history Qwen3's template rewrites, with and without packing.

    python bench/trl/packing.py [--turns 100] [--only packed] [--count]

The model is a small random Qwen3, and the texts are random words. Each way runs in its own process. It needs TRL and Linux.
"""

import argparse
import multiprocessing
import pathlib
import random
import resource
import tempfile
import time
from typing import Any

import numpy as np
import torch
from focus_rollouts.plugins._samples import Sample
from focus_rollouts.plugins.trl import FocusTrainer
from transformers import (
    AutoConfig,
    AutoModelForCausalLM,
    AutoTokenizer,
    PreTrainedTokenizerBase,
    PrinterCallback,
)
from trl import GRPOConfig
from trl.chat_template_utils import qwen3_chat_template

EMBEDDED = pathlib.Path(__file__).resolve().parents[2] / "policy/tinylm/model"
WAYS = {"single": 0, "packed": None}


def rows_of(tokenizer: PreTrainedTokenizerBase, options: argparse.Namespace) -> list[Sample]:
    """Returns a row for each turn, as a job gives them."""
    rng = random.Random(1)
    words = [
        word for word in map(tokenizer.decode, range(len(tokenizer))) if word.startswith(" ") and word[1:].isalpha()
    ]
    rows = []
    for _ in range(options.rollouts):
        messages = [{"role": "user", "content": "Find the way out."}]
        for _ in range(options.turns):
            reply, result = ("".join(rng.choices(words, k=count)) for count in (options.reply, options.result))
            prompt = tokenizer.apply_chat_template(
                messages, chat_template=qwen3_chat_template, add_generation_prompt=True, enable_thinking=False
            )["input_ids"]
            ids = [*tokenizer.encode(reply), tokenizer.eos_token_id]
            ones = np.ones(len(ids), np.float32)
            advantages = ones * np.float32(rng.uniform(-1, 1))
            rows.append(Sample(np.array(prompt), np.array(ids), ones > 0, 0 * ones, advantages, len(ids)))
            messages += [{"role": "assistant", "content": reply}, {"role": "user", "content": result}]
    return rows


def measure(
    way: str, rows: list[Sample], tokenizer: PreTrainedTokenizerBase, options: argparse.Namespace, folder: str
) -> None:
    torch.manual_seed(1)
    sizes = {
        "hidden_size": 64,
        "intermediate_size": 256,
        "num_hidden_layers": 2,
        "num_attention_heads": 1,
        "num_key_value_heads": 1,
        "head_dim": 32,
    }
    model = AutoModelForCausalLM.from_config(AutoConfig.for_model("qwen3", vocab_size=len(tokenizer), **sizes))
    steps = options.rollouts // options.batch_size
    args = GRPOConfig(
        folder,
        use_cpu=True,
        bf16=False,
        max_steps=1,
        num_generations=2,
        per_device_train_batch_size=options.batch_size,
        gradient_accumulation_steps=steps,
        report_to="none",
        disable_tqdm=True,
        save_strategy="no",
        logging_steps=1,
    )
    trainer: Any = FocusTrainer(
        model, args=args, processing_class=tokenizer, job={"env": "calculator"}, pack_tokens=WAYS[way]
    )
    trainer.remove_callback(PrinterCallback)
    trainer._samples = lambda _: rows
    trainer._prove = lambda _: None  # A training proves only its first pack, so a usual step has no proof.
    if options.count:
        parts = [part for step in trainer._deal(rows, steps, options.batch_size) for part in step]
        tokens = [
            len(part["packed"]._pack.ids)
            if "packed" in part
            else part["prompt_ids"].numel() + part["completion_ids"].numel()
            for part in parts
        ]
        print(f"{way}: {sum(tokens)} tokens in {len(tokens)} passes")
        return
    tokens = []
    model.get_input_embeddings().register_forward_pre_hook(lambda _, given: tokens.append(given[0].numel()))
    before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    began = time.process_time()
    trainer.train()
    seconds = time.process_time() - began
    memory = (resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before) // 1024
    print(
        f"{way}: {sum(tokens)} tokens in {len(tokens)} passes, {seconds:.1f} CPU s, {memory} MB more, gradient norm {trainer.state.log_history[0]['grad_norm']:.6f}"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rollouts", type=int, default=2)
    parser.add_argument("--turns", type=int, default=30)
    parser.add_argument("--reply", type=int, default=10, help="tokens of a reply")
    parser.add_argument("--result", type=int, default=25, help="tokens of the message after it")
    parser.add_argument(
        "--batch-size", type=int, default=2, help="per_device_train_batch_size; it must divide --rollouts"
    )
    parser.add_argument("--only", choices=WAYS)
    parser.add_argument("--count", action="store_true", help="count the tokens of the passes, and do not compute them")
    options = parser.parse_args()
    tokenizer = AutoTokenizer.from_pretrained(EMBEDDED, model_max_length=10**9)
    rows = rows_of(tokenizer, options)
    lengths = [len(row.prompt) + len(row.response) for row in rows]
    print(f"{len(rows)} rows have {sum(lengths)} tokens, and the longest has {max(lengths)}")
    for way in [options.only] if options.only else WAYS:
        with tempfile.TemporaryDirectory() as folder:
            process = multiprocessing.get_context("fork").Process(
                target=measure, args=(way, rows, tokenizer, options, folder)
            )
            process.start()
            process.join()
        if process.exitcode:
            raise SystemExit(f"{way}: the process ended with the status {process.exitcode}")


if __name__ == "__main__":
    main()
