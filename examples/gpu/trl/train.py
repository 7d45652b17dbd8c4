"""Trains a model on the tasks of a job with TRL's GRPO. run.sh starts this file with `accelerate launch`."""

import argparse
import json
import math
import os
import subprocess
import sys
import tempfile
import urllib.request
from typing import Any

from datasets import load_dataset
from focus_rollouts.plugins.trl import FocusTrainer
from transformers import (
    AutoTokenizer,
    PrinterCallback,
    TrainerCallback,
    TrainerControl,
    TrainerState,
    TrainingArguments,
)
from trl import GRPOConfig
from trl.trainer.utils import create_model_from_path

# What each line shows, with the names in TRL's log. trainer_state.json has all metrics.
SHOWN = {
    "held_out": "eval_reward",
    "reward": "reward",
    "zero_variance": "focus/zero_spread",
    "truncated": "focus/truncated",
    "failed": "focus/rollouts_failed",
    "drift": "sampling/sampling_logp_difference/mean",
    "entropy": "entropy",
    "grad_norm": "grad_norm",
}


class ShortLines(TrainerCallback):  # type: ignore[misc, unused-ignore]
    def on_log(
        self, args: TrainingArguments, state: TrainerState, control: TrainerControl, logs: Any = None, **_: object
    ) -> None:
        numbers = [f"{name} {logs[key]:.3g}" for name, key in SHOWN.items() if key in logs]
        if numbers and state.is_world_process_zero:
            print(f"step {state.global_step}", *numbers, sep="  ", flush=True)


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("job")
    parser.add_argument("--model", required=True, help="a name or a folder")
    parser.add_argument("--out", required=True)
    parser.add_argument("--steps", type=int, required=True)
    parser.add_argument("--held-out", required=True, help="a Parquet or JSONL file with tasks for the evaluation")
    parser.add_argument("--device", choices=["cuda", "cpu"], default="cuda")
    parser.add_argument(
        "--dtype",
        choices=["bfloat16", "float32"],
        default="bfloat16",
        help="of the forward pass; the weights are float32",
    )
    parser.add_argument("--server", help="the URL of vLLM; without it, the trainer's own model samples")
    parser.add_argument(
        "--groups", type=int, default=32, help="tasks in each step; rounded up until all GPUs get whole micro-batches"
    )
    parser.add_argument("--group-size", type=int, default=8, help="rollouts of each task")
    parser.add_argument("--micro-batch", type=int, default=4, help="rollouts in one forward pass of one GPU")
    parser.add_argument("--gpus", type=int, default=1, help="how many processes train")
    parser.add_argument("--max-tokens", type=int, default=1024, help="TRL's max_completion_length")
    parser.add_argument("--lora", type=int, default=0, metavar="RANK", help="train an adapter; needs peft")
    parser.add_argument("--lr", type=float, help="default: 1e-6, or 1e-5 with --lora")
    parser.add_argument("--resume", action="store_true", help="continue from the last checkpoint in --out")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="changes a key of the job")
    parser.add_argument(
        "--only-rehearse",
        action="store_true",
        help="run `focus doctor` on the job, which loads --model into --server, and end",
    )
    args = parser.parse_args()
    if args.only_rehearse and not args.server:
        parser.error("--only-rehearse needs --server")
    multiple = math.lcm(args.group_size, args.micro_batch * args.gpus) // args.group_size
    if missing := -args.groups % multiple:
        args.groups += missing
        print(f"a step has {args.groups} tasks, so that each training GPU gets whole micro-batches")
    return args


def rehearse(args: argparse.Namespace) -> None:
    """Tries an update, the sampler and a few tasks, and ends the program if one of them fails.

    The server gets the weights that it has started with. The trainer sends its own before the first rollout, also after a resume.
    """
    settings = [
        "policy.kind=server",
        f"policy.url={args.server}",
        f"policy.tokenizer={json.dumps(args.model)}",
        *args.set,
        f"agent.max_tokens={args.max_tokens}",
    ]
    os.makedirs(args.out, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="rehearsal-", dir=args.out) as weights:
        create_model_from_path(args.model, dtype=args.dtype, device_map=None).save_pretrained(weights)
        AutoTokenizer.from_pretrained(args.model).save_pretrained(weights)
        command = [
            os.environ.get("FOCUS") or "focus",
            "doctor",
            args.job,
            f"--checkpoint={weights}",
            *(f"--set={setting}" for setting in settings),
        ]
        if code := subprocess.call(command, env={"FOCUS_PYTHON": sys.executable, **os.environ}):
            sys.exit(code)
    # Under the rehearsal's name, the job would warn that the weights may be someone else's.
    rename = urllib.request.Request(
        f"{args.server}/update_weight_version", b'{"new_version": "default"}', {"Content-Type": "application/json"}
    )
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(rename, timeout=60).close()


def eval_batch(tasks: int, micro_batch: int, gpus: int) -> int:
    """Splits the held-out tasks into few rounds of equal size. A pass without gradients has room for several micro-batches."""
    rounds = math.ceil(tasks / (8 * micro_batch * gpus))
    return math.ceil(tasks / (rounds * gpus))


def config(args: argparse.Namespace, held_out: int) -> GRPOConfig:
    server = {
        "use_vllm": True,
        "vllm_mode": "server",
        "vllm_server_base_url": args.server,
        # TRL's default has one ratio for a whole completion. In bfloat16, small differences add up over its tokens.
        "vllm_importance_sampling_mode": "token_truncate",
    }
    return GRPOConfig(
        args.out,
        use_cpu=args.device == "cpu",
        bf16=args.dtype == "bfloat16",
        # In bfloat16 weights, an update of 1e-6 would be rounded away.
        model_init_kwargs={"dtype": "float32"},
        max_steps=args.steps,
        learning_rate=args.lr or (1e-5 if args.lora else 1e-6),
        lr_scheduler_type="constant",
        num_generations=args.group_size,
        max_completion_length=args.max_tokens,
        # One generation fills exactly one optimizer step, so the training is on-policy.
        per_device_train_batch_size=args.micro_batch,
        gradient_accumulation_steps=args.groups * args.group_size // (args.micro_batch * args.gpus),
        per_device_eval_batch_size=eval_batch(held_out, args.micro_batch, args.gpus),
        num_generations_eval=1,
        eval_strategy="steps",
        eval_on_start=True,
        eval_steps=10,
        save_steps=10,
        save_total_limit=2,
        logging_steps=1,
        disable_tqdm=True,
        report_to="none",
        **(server if args.server else {}),
    )


def adapter(rank: int) -> Any:
    from peft import LoraConfig  # only --lora needs peft

    return LoraConfig(r=rank, lora_alpha=2 * rank, target_modules="all-linear", task_type="CAUSAL_LM")


def main() -> None:
    args = arguments()
    if args.only_rehearse:
        rehearse(args)
        return
    held_out = load_dataset(
        "parquet" if args.held_out.endswith(".parquet") else "json", data_files=args.held_out, split="train"
    )
    # Without train_dataset, the trainer takes the tasks of the job.
    trainer = FocusTrainer(
        args.model,
        job=args.job,
        set=args.set,
        args=config(args, len(held_out)),
        eval_dataset=held_out,
        peft_config=adapter(args.lora) if args.lora else None,
    )
    trainer.remove_callback(PrinterCallback)
    trainer.add_callback(ShortLines)
    trainer.train(resume_from_checkpoint=args.resume)
    trainer.save_model(f"{args.out}/final")
    trainer.save_state()


if __name__ == "__main__":
    main()
