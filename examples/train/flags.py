"""The flags of the trainings in this folder."""

import argparse
import filecmp
import os
import pathlib
import shutil

import torch
from huggingface_hub import snapshot_download

ROOT = pathlib.Path(__file__).parents[2]
EMBEDDED = ROOT / "policy/tinylm/model"
FILES = ["*config.json", "*token*.json", "*.jinja", "chat_template.json", "model*.safetensors*"]


def arguments(**defaults: object) -> argparse.Namespace:
    """Reads the flags and makes the folder of the training."""
    p = argparse.ArgumentParser(
        description="Trains a policy with the rollouts of focus.",
        formatter_class=argparse.ArgumentDefaultsHelpFormatter,
    )
    p.add_argument("job", nargs="?", default=f"{ROOT}/examples/train/job.yaml", help="the job that each round plays")
    p.add_argument("--focus", default="focus", help="the program")
    p.add_argument(
        "--model", default=str(EMBEDDED), help="the model to start from: a folder, or NAME[@REVISION] on Hugging Face"
    )
    p.add_argument(
        "--device",
        default="cpu",
        help="where the trainer computes, such as cuda or cuda:1; the policy of the job generates the rollouts",
    )
    p.add_argument(
        "--out",
        type=pathlib.Path,
        default=pathlib.Path("runs/train"),
        help="the folder for weights, curve, log and rollouts",
    )
    p.add_argument("--replace", action="store_true", help="replace an earlier training in that folder")
    p.add_argument(
        "--set", action="append", default=[], metavar="KEY=VALUE", help="changes a key of the job; can be repeated"
    )
    p.add_argument("--seed", type=int, default=1, help="the same seed gives the same curve")
    p.add_argument("--rounds", type=int, default=20, help="rounds to train")
    p.add_argument("--tasks", type=int, default=128, help="new tasks in each round")
    p.add_argument(
        "--tokens",
        type=int,
        default=0,
        help="a round takes --tasks tasks again and again, until the rounds so far average this many generated tokens",
    )
    p.add_argument("--held-out", type=int, default=50, help="held-out tasks that each round tries four times")
    p.add_argument(
        "--test",
        metavar="FILE",
        help="the held-out tasks: a job, or a Parquet or JSONL file; without it, a job with a data set is measured on the tasks that it trains on",
    )
    p.add_argument("--every", type=int, default=1, help="rounds from one measurement with held-out tasks to the next")
    p.add_argument(
        "--lr", type=float, help="learning rate; without it 1e-3 for the embedded model, and 1e-6 for others"
    )
    p.add_argument("--passes", type=int, default=1, help="how often each row is used")
    p.add_argument("--steps", type=int, default=4, help="steps of the optimizer in each pass")
    p.add_argument("--leave-out", metavar="TAG", help="do not train on tokens with this tag: task or fold")
    p.add_argument("--clip", type=float, default=0.2, help="how far the probability of a token may move in one round")
    p.add_argument(
        "--entropy",
        type=float,
        help="the bonus for trying different answers; without it 0.15 for the embedded model, and 0 for others",
    )
    p.set_defaults(**defaults)
    args = p.parse_args()
    for name in ("rounds", "tasks", "held_out", "every", "passes", "steps"):
        if getattr(args, name) < 1:
            p.error(f"--{name.replace('_', '-')} must be at least 1")
    try:
        torch.zeros(1, device=args.device).item()
    except (
        AssertionError,
        ImportError,
        RuntimeError,
    ) as error:  # which one depends on the device, and on the build of PyTorch
        p.error(f"--device {args.device}: PyTorch cannot compute there: {error}")
    if (args.out / "model").exists() and not args.replace:
        p.error(f"{args.out} has an earlier training: name another folder with --out, or add --replace")
    try:
        name, _, revision = args.model.partition("@")
        args.model = pathlib.Path(
            args.model
            if os.path.isdir(args.model)
            else snapshot_download(name, revision=revision or None, allow_patterns=FILES)
        )
        embedded = filecmp.cmp(args.model / "tokenizer.json", EMBEDDED / "tokenizer.json")  # also after a training
    except (OSError, ValueError) as error:
        p.error(f"--model {args.model} must be a checkpoint folder or a model on Hugging Face: {error}")
    for name, value in ({"lr": 1e-3, "entropy": 0.15} if embedded else {"lr": 1e-6, "entropy": 0}).items():
        if getattr(args, name) is None:
            setattr(args, name, value)
    if args.model.resolve() != (args.out / "model").resolve():
        shutil.rmtree(args.out / "model", ignore_errors=True)
    args.out.mkdir(parents=True, exist_ok=True)
    return args
