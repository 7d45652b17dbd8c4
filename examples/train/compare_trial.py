"""One training of compare.py: the embedded model learns countdown until it has generated a number of tokens."""

import argparse
import itertools
import json
import pathlib
import random
import tempfile
import time
import warnings
from typing import Any

import psutil  # type: ignore[import-untyped, unused-ignore]
import torch
from flags import EMBEDDED, ROOT
from focus_rollouts import Job, trainable, weighted
from grpo import packed, train
from train import save
from transformers import AutoModelForCausalLM, set_seed
from transformers.utils.logging import disable_progress_bar
from unpacked import unpacked

JOB = ROOT / "examples/train/job.yaml"
SIZES = {"tuning": (128, 256), "comparison": (128, 400)}  # problems to train on, and held-out ones


def problems(part: str) -> list[list[dict[str, Any]]]:
    """Returns the training and the held-out problems of a part. No pair of numbers is in two of the four sets."""
    pairs = list(itertools.combinations_with_replacement(range(1, 31), 2))
    random.Random(0).shuffle(pairs)

    def take(count: int) -> list[dict[str, Any]]:
        rows: list[dict[str, Any]] = []
        while len(rows) < count:
            a, b = pairs.pop()
            targets = {a + b, b - a, a * b, 0 if b % a else b // a} - {0, a, b}
            rows += [{"prompt": f"{a} {b}\n{t}", "numbers": [a, b], "target": t} for t in sorted(targets) if t < 100]
        return rows[:count]

    return {name: [take(count) for count in sizes] for name, sizes in SIZES.items()}[part]


def trial(program: str, part: str, setting: dict[str, Any], seed: int) -> list[tuple[int, float, float]]:
    """Returns generated tokens, CPU seconds and held-out success after the rounds that pass the marks of the setting.

    The seconds are those of focus and of the trainer together, without imports and measurements.
    """
    disable_progress_bar()
    warnings.filterwarnings("ignore", ".* a truncated reply")  # it counts as wrong
    torch.set_num_threads(1)
    set_seed(seed)
    began, tokens, rounds, curve = time.process_time(), 0, 0, []
    model = AutoModelForCausalLM.from_pretrained(EMBEDDED, dtype=torch.float32)
    optimizer = torch.optim.AdamW(model.parameters(), lr=setting["lr"], betas=(0.9, 0.95), weight_decay=0, fused=True)
    training, held_out = problems(part)
    with tempfile.TemporaryDirectory() as folder:
        out = pathlib.Path(folder)
        args = argparse.Namespace(**setting, model=EMBEDDED, out=out)
        (out / "tasks.jsonl").write_text("\n".join(map(json.dumps, training)))
        keys = {"seed": seed, "tasks": {"path": out / "tasks.jsonl", "shuffle": True, "epochs": 1000}}
        if "search" in setting["job"]:  # a tree brings its own estimator, in place of the job's grpo
            keys["credit"] = {}
        with (
            Job(JOB, out=out / "run", set=keys | setting["job"], program=program) as job,
            Job(JOB, out=out / "test", set=keys, program=program) as test,
        ):
            save(model, args)
            for mark in setting["marks"]:
                while tokens < mark:
                    batch = job.batch(groups=setting["tasks"])
                    rows = [row for row in batch.views() if trainable(row) and any(weighted(row))]
                    train(model, optimizer, rows, args, unpacked if setting["unpacked"] else packed)
                    save(model, args)
                    tokens, rounds = tokens + int(batch.metrics["generated_tokens"]), rounds + 1
                    job.update_weights(out / "model", rounds)
                trainer, engine = time.process_time() - began, sum(psutil.Process(job.pid).cpu_times()[:2])
                test.update_weights(out / "model", f"mark-{mark}")
                solved = test.evaluate(held_out, rollouts=1, set={"seed": seed + mark})["success"]["value"]
                curve.append((tokens, round(trainer + engine, 2), round(solved, 4)))
                began = time.process_time() - trainer
    return curve
