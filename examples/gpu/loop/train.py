"""On-policy RLOO on one GPU, which the trainer and vLLM use in turns. run.sh starts the server and this file."""

import argparse
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Literal

import numpy as np
import torch
import transformers
from focus_rollouts import (
    Job,
    JobError,
    Pack,
    Row,
    check_logprobs,
    hf,
    pack,
    trainable,
)
from transformers import AutoConfig, AutoModelForCausalLM, AutoTokenizer
from transformers.utils.logging import disable_progress_bar

MAX_RATIO = 2.0  # the limit of truncated importance sampling
PART_TOKENS = 1_000_000  # Packs take up to 76 bytes for a token, so only those of about so many tokens exist at once.


def main(args: argparse.Namespace) -> None:
    model = load(args.model).to(args.device)
    if reason := hf.unpackable(model):
        print(f"rows are not packed, so each takes its own forward pass: {reason}", flush=True)
    optimizer = torch.optim.AdamW(model.parameters(), lr=args.lr, weight_decay=0, fused=True)
    weights = args.out / "weights"
    AutoTokenizer.from_pretrained(args.model).save_pretrained(weights)

    server = ["policy.kind=server", f"policy.url=http://{args.server}", f"policy.tokenizer={json.dumps(args.model)}"]
    if args.rehearse:
        save(model, weights, args.dtype)
        rehearse(args.job, server + args.set, weights)
        # These are the weights that the server has started with. Under the rehearsal's name, the job would warn of them.
        post(args.server, "/update_weight_version", new_version="default")
    with Job(args.job, out=args.out / "rollouts", set=server + args.set) as job:
        evaluate(job, 0, args)
        for step in range(1, args.steps + 1):
            began = time.monotonic()
            batch = job.batch(groups=args.groups)
            # In the pause, focus sends the server no request, not even a health check.
            with job.paused(), asleep(args.server) if args.sleep else contextlib.nullcontext():
                numbers = learn(model, optimizer, batch.views(), args)
                save(model, weights, args.dtype)
                numbers |= release_memory(args.device)
            job.update_weights(weights, version=step)

            watched = {
                "reward": "reward/mean",
                "zero_variance": "zero_spread",
                "truncated": "truncated",
                "length": "length/mean",
            }
            numbers = {name: batch.metrics[key] for name, key in watched.items()} | numbers
            report(step, numbers | {"seconds": time.monotonic() - began}, args.out)
            if step % args.eval_every == 0 or step == args.steps:
                evaluate(job, step, args)


def load(name: str) -> transformers.PreTrainedModel:
    """Loads the class that the server has. AutoModelForCausalLM would drop the vision tower of Qwen3.5, and save another model."""
    named = AutoConfig.from_pretrained(name).architectures or [""]
    architecture = getattr(transformers, named[0], AutoModelForCausalLM)
    # The master weights are float32. In bfloat16, a step of 1e-6 would leave most weights as they are.
    model = architecture.from_pretrained(name, dtype=torch.float32, attn_implementation="sdpa")
    if hasattr(model, "activation_checkpointing_enable"):  # its name since transformers 5.23
        model.activation_checkpointing_enable()
    else:
        model.gradient_checkpointing_enable()
    return model.train()


def rehearse(job: str, settings: list[str], weights: pathlib.Path) -> None:
    """Tries an update, the sampler and a few tasks, and ends the program if one of them fails."""
    command = [
        os.environ.get("FOCUS") or "focus",
        "doctor",
        job,
        f"--checkpoint={weights}",
        *(f"--set={setting}" for setting in settings),
    ]
    if code := subprocess.call(command, env={"FOCUS_PYTHON": sys.executable, **os.environ}):
        raise SystemExit(code)


def learn(
    model: transformers.PreTrainedModel, optimizer: torch.optim.Optimizer, rows: list[Row], args: argparse.Namespace
) -> dict[str, float]:
    """Takes one optimizer step. The loss is the policy gradient, averaged over the trained tokens of the batch."""
    rows = [row for row in rows if trainable(row)]
    temperature = rows[0]["temperature"]
    if not temperature or any(row["temperature"] != temperature for row in rows):
        raise SystemExit(
            "this loss needs the same temperature for all tokens, above 0: set it only in `sampling` of the job"
        )
    tokens = sum(float(trained(row, "weights").sum(dtype=float)) for row in rows)
    useful = [row for row in rows if trained(row, "advantages").any()]  # a zero-variance group has no gradient
    drifts, terms = [], []
    for part in parts(useful):
        packs = pack(part, 1 if hf.unpackable(model) else args.pack_tokens)
        computed = torch.cat([backward(model, packed, temperature, tokens, args) for packed in packs])
        drifts.append(check_logprobs(packs, computed))
        terms.append(len(computed))
    drift = {"drift": float(np.average(drifts, weights=terms))} if drifts else {}
    norm = torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0, error_if_nonfinite=True)
    optimizer.step()
    optimizer.zero_grad()
    return drift | {"grad_norm": norm.item()}


def trained(row: Row, column: Literal["weights", "advantages"]) -> np.ndarray:
    """Returns the values of the trained tokens."""
    return np.asarray(row[column])[np.flatnonzero(row["loss_mask"])]


def parts(rows: list[Row]) -> Iterator[list[Row]]:
    """Yields the rows in parts of whole groups."""
    part: list[Row] = []
    for _, group in itertools.groupby(rows, lambda row: row["group_id"]):
        part += group
        if sum(len(row["token_ids"]) for row in part) >= PART_TOKENS:
            yield part
            part = []
    if part:
        yield part


def backward(
    model: transformers.PreTrainedModel, packed: Pack, temperature: float, tokens: float, args: argparse.Namespace
) -> torch.Tensor:
    """Adds the gradient of a pack, and returns its logprobs. `tokens` is the weight of the whole batch."""
    with torch.autocast(args.device, torch.bfloat16, enabled=args.dtype == "bfloat16"):
        logprobs = hf.logprobs(model, packed, temperature=temperature)
    sampled, advantages, weights = (
        torch.as_tensor(x, device=model.device) for x in (packed.old_logprobs, packed.advantages, packed.weights)
    )
    gap = logprobs.detach() - sampled
    # The server rounds differently, so it has sampled from a slightly different distribution. The ratio corrects that.
    ratio = gap.exp().clamp(max=MAX_RATIO)
    loss = -(ratio * weights * advantages * logprobs).sum() / tokens
    loss.backward()
    return logprobs.detach()


def save(model: transformers.PreTrainedModel, folder: pathlib.Path, dtype: str) -> None:
    """Writes the weights in the server's precision. The copy is made in main memory."""
    model.save_pretrained(
        folder, state_dict={name: value.to("cpu", getattr(torch, dtype)) for name, value in model.state_dict().items()}
    )


def release_memory(device: str) -> dict[str, float]:
    """Gives back the memory that PyTorch has cached, because vLLM needs it to wake up. Returns the peak of the step."""
    if device != "cuda":
        return {}
    peak = torch.cuda.max_memory_reserved()
    torch.cuda.empty_cache()
    torch.cuda.reset_peak_memory_stats()
    return {"peak_gib": peak / 2**30, "kept_gib": torch.cuda.memory_reserved() / 2**30}


@contextlib.contextmanager
def asleep(server: str) -> Iterator[None]:
    """Lets vLLM drop its KV cache and move its weights to main memory. After an error, the server stays asleep."""
    post(server, "/sleep?level=1")
    yield
    post(server, "/wake_up")


def post(server: str, route: str, **body: str) -> None:
    with contextlib.closing(http.client.HTTPConnection(server, timeout=600)) as connection:
        connection.request("POST", route, json.dumps(body), {"Content-Type": "application/json"})
        reply = connection.getresponse()
        if reply.status != 200:
            raise SystemExit(
                f"the server answered {route} with status {reply.status}: {reply.read().decode(errors='replace')}"
            )


def evaluate(job: Job, step: int, args: argparse.Namespace) -> None:
    result = job.evaluate(args.held_out, count=args.eval_tasks, rollouts=args.eval_rollouts)
    report(step, {"held_out": result["success"]["value"]}, args.out)


def report(step: int, numbers: dict[str, float], out: pathlib.Path) -> None:
    print(f"step {step}", *(f"{name} {value:.3g}" for name, value in numbers.items()), sep="  ", flush=True)
    with open(out / "log.jsonl", "a") as log:
        print(json.dumps({"step": step} | numbers), file=log)


def arguments() -> argparse.Namespace:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    p.add_argument("job", help="the job file")
    p.add_argument("--server", required=True, metavar="HOST:PORT", help="the inference server")
    p.add_argument("--sleep", action="store_true", help="let vLLM sleep while the trainer works")
    p.add_argument("--rehearse", action="store_true", help="first run `focus doctor` on the job, with a checkpoint")
    p.add_argument("--model", required=True, help="the model that the server has: a folder, or a name on Hugging Face")
    p.add_argument("--device", default="cuda", choices=["cuda", "cpu"], help="where the trainer computes")
    p.add_argument(
        "--dtype",
        default="bfloat16",
        choices=["bfloat16", "float32"],
        help="the precision of the forward pass and of the saved weights",
    )
    p.add_argument("--out", type=pathlib.Path, required=True, help="the folder for weights, rollouts and log")
    p.add_argument("--steps", type=int, default=100, help="optimizer steps, each on a new batch")
    p.add_argument("--groups", type=int, default=64, help="tasks in a batch")
    p.add_argument("--lr", type=float, default=1e-6, help="learning rate")
    p.add_argument(
        "--pack-tokens",
        type=int,
        default=4096,
        help="tokens in one forward pass; lower it if the trainer runs out of memory",
    )
    p.add_argument(
        "--held-out", required=True, metavar="TASKS", help="the tasks for evaluation: a file, or an hf:// path"
    )
    p.add_argument("--eval-tasks", type=int, default=2000, help="the most held-out tasks")
    p.add_argument("--eval-rollouts", type=int, default=1, help="rollouts of each held-out task")
    p.add_argument("--eval-every", type=int, default=10, help="steps between evaluations")
    p.add_argument(
        "--set", action="append", default=[], metavar="KEY=VALUE", help="changes a key of the job; can be repeated"
    )
    args = p.parse_args()
    for name in ("steps", "groups", "pack_tokens", "eval_tasks", "eval_rollouts", "eval_every"):
        if getattr(args, name) < 1:
            p.error(f"--{name.replace('_', '-')} must be at least 1")
    if args.device == "cuda" and not torch.cuda.is_available():
        p.error("PyTorch finds no GPU: check CUDA_VISIBLE_DEVICES, or try the recipe with DEVICE=cpu")
    return args


if __name__ == "__main__":
    disable_progress_bar()
    try:
        main(arguments())
    except JobError as error:
        raise SystemExit(error) from None
