"""Trains a model with reinforcement learning, on the CPU or on --device. run.sh installs what this file needs, and starts it.

In each round, focus plays new tasks, a few steps with the loss of GRPO change the weights, and focus loads them.

    examples/train/run.sh job.yaml --test test.yaml --model HuggingFaceTB/SmolLM2-135M-Instruct

That command trains on a job of your own, and needs Go. The job's dataset needs at least --rounds times --tasks rows. If the job
names a server, that server must serve the same model, and must be able to read the folder --out. --model may be a
vision-language model, which is trained and saved whole.

With --device cuda, the trainer computes in float32. That flag has been tested only with a simulated second device.

In the log, `drift` is the mean difference between the logprobs of the trainer and of the policy. `clipped` is the share of tokens
whose probability has moved beyond the clipping range. If that share grows, lower --lr or --steps.

--entropy helps only with short replies. For calculator.yaml, use --entropy 0 --lr 4e-4 --tasks 64 --rounds 120.
"""

import argparse
import functools
import json
import pathlib
import shutil
import warnings
from typing import Any

import torch
from flags import arguments
from focus_rollouts import Batch, Job, JobError, trainable, weighted
from grpo import packed, train, without_loss
from matplotlib import rcParams
from matplotlib.figure import Figure
from models import load
from transformers import PreTrainedModel, set_seed
from transformers.utils.logging import disable_progress_bar


def main(args: argparse.Namespace) -> None:
    disable_progress_bar()
    set_seed(args.seed)
    model, processor = load(args.model)
    model.to(args.device)
    forward = functools.partial(packed, processor=processor)
    if model.num_parameters() < 10_000_000:
        torch.set_num_threads(1)  # a second core would mostly wait
    optimizer = torch.optim.AdamW(model.parameters(), lr=args.lr, betas=(0.9, 0.95), weight_decay=0, fused=True)

    log, tokens = [], {"generated": 0, "prompt": 0}
    # Later epochs are played only to replace groups that fail or are dropped. A task takes at least one of the tokens.
    keys = [*args.set, f"seed={args.seed}", f"tasks.count={args.rounds * (args.tasks + args.tokens)}", "tasks.epochs=100"]
    with start(args, args.job, "rollouts", keys) as job:
        for number in range(args.rounds + 1):
            line: dict[str, Any] = {"round": number}
            if number > 0:
                batches = collect(job, args.tasks, number * args.tokens - tokens["generated"])
                rows = [without_loss(row, args.leave_out) for batch in batches for row in batch.views()]
                solved = {row["rollout_id"]: row["reward"] > 0 for row in rows if row["reward"] is not None}
                rows = [row for row in rows if trainable(row) and any(weighted(row))]
                optimizer.param_groups[0]["lr"] = args.lr * (1 - (number - 1) / args.rounds)  # smaller steps at the end: the curve jumps less
                line |= {"training": sum(solved.values()) / max(len(solved), 1), "rows": len(rows)} | train(model, optimizer, rows, args, forward)
                gaps = [p - q for row in rows for p, q, m in zip(row["logprobs"], row["teacher_logprobs"] or [], row["loss_mask"]) if m]
                line |= {"teacher_kl": sum(gaps) / len(gaps)} if gaps else {}
                tokens = {name: count + sum(int(batch.metrics[f"{name}_tokens"]) for batch in batches) for name, count in tokens.items()}
            save(model, args)
            job.update_weights(args.out / "model", version=f"round-{number}")
            if number % args.every == 0 or number == args.rounds:
                line["held_out"] = evaluate(args, f"round-{number}")
            log.append(line | tokens)
            report(log, args.out)


def collect(job: Job, tasks: int, tokens: int) -> list[Batch]:
    """Returns one batch, and as many more as it takes to generate this number of tokens."""
    batches = [job.batch(groups=tasks)]
    while sum(batch.metrics["generated_tokens"] for batch in batches) < tokens:
        batches.append(job.batch(groups=tasks))
    return batches


def start(args: argparse.Namespace, path: str, folder: str, keys: list[str]) -> Job:
    """Starts a job. One without a server gets the model of --model."""
    job = Job(path, out=args.out / folder, set=keys, replace=True, program=args.focus)
    if job.describe()["policy"]["kind"] != "tinylm":
        return job
    job.close()
    return Job(path, out=args.out / folder, set=[*keys, f"policy.model={json.dumps(str(args.model.resolve()))}"], replace=True, program=args.focus)


def evaluate(args: argparse.Namespace, version: str = "saved") -> float:
    """Returns the share of the held-out tasks that the saved model solves. Each round and each seed gets the same tasks."""
    tasks = args.test if args.test and pathlib.Path(args.test).suffix in (".parquet", ".jsonl") else None
    own_job = None if tasks else args.test
    keys = [key for key in args.set if key.startswith("policy") or not (own_job or key.startswith("env.split="))]
    with start(args, own_job or args.job, "held-out", keys) as job, warnings.catch_warnings(record=True) as caught:
        job.update_weights(args.out / "model", version)
        result = job.evaluate(tasks, count=args.held_out)
    for text in (str(warning.message) for warning in caught if version == "round-0"):  # later rounds would repeat them
        if not (own_job and "the job's own dataset" in text):  # nothing trains on the job of --test
            print("warning:", text)
    (args.out / "held-out.json").write_text(json.dumps(result))
    return float(result["success"]["value"])


def save(model: PreTrainedModel, args: argparse.Namespace) -> None:
    """Writes a checkpoint folder that focus, vLLM and transformers can load."""
    if not (args.out / "model").exists():  # the tokenizer, the chat template and the settings of the processor
        shutil.copytree(args.model, args.out / "model", ignore=shutil.ignore_patterns("*.safetensors*", "*.bin", ".*"), copy_function=shutil.copyfile)
    model.save_pretrained(args.out / "model")


def report(log: list[dict[str, Any]], out: pathlib.Path) -> None:
    """Prints the last round, and writes the log and the learning curve. The same curve gives the same file."""
    print("  ".join(f"{name} {value:.3g}" if isinstance(value, float) else f"{name} {value}" for name, value in log[-1].items()), flush=True)
    (out / "log.jsonl").write_text("".join(json.dumps(line) + "\n" for line in log))
    curve = {line["round"]: line["held_out"] for line in log if "held_out" in line}
    rcParams.update({"svg.hashsalt": "focus", "svg.fonttype": "none"})
    figure = Figure(figsize=(6, 2.6), layout="constrained")
    axes = figure.subplots()
    axes.plot(list(curve), [100 * share for share in curve.values()], marker="o", markersize=3)
    axes.set(xlabel="round", ylabel="held-out tasks solved, %", ylim=(0, 100))
    axes.grid(alpha=0.3)
    figure.savefig(out / "curve.svg", metadata={"Date": None})


if __name__ == "__main__":
    try:
        main(arguments())
    except JobError as error:
        raise SystemExit(error) from None
