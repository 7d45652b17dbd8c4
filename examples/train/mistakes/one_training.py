"""One training of experiment.py: a small model learns the game until it has generated a number of tokens."""

import argparse
import copy
import functools
import json
import math
import pathlib
import random
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import psutil  # type: ignore[import-untyped, unused-ignore]
import torch
from focus_rollouts import Job, trainable, weighted
from game import TURNS, demonstration, tasks
from grpo import train
from small_model import log_success, save, started
from transformers import Qwen3ForCausalLM
from transformers.utils.logging import disable_progress_bar

HELD_OUT = 256
ONE_STEP = argparse.Namespace(passes=1, steps=1, clip=0.2, entropy=0)


class Learner:
    """Learns from the rows of a job, whose files are in `folder`."""

    def __init__(self, model: Qwen3ForCausalLM, job: Job, folder: pathlib.Path) -> None:
        self.model, self.job, self.folder = model, job, folder
        self.tokens = self.rollouts = self.solved = 0
        self.group_tokens = 8.0 * TURNS  # of the last batch

    def learn(self, optimizer: torch.optim.Optimizer, tokens: int) -> None:
        """Plays about as many tokens, and makes one step if they teach something."""
        batch = self.job.batch(groups=math.ceil(tokens / self.group_tokens))
        if lost := {
            name: count
            for name, count in batch.metrics.items()
            if count and name.startswith(("dropped/", "rollouts_failed"))
        }:
            raise RuntimeError(f"the job lost work, so the arms cannot be compared: {lost}")
        self.group_tokens = batch.metrics["generated_tokens"] / len(batch)
        self.tokens += int(batch.metrics["generated_tokens"])
        self.rollouts += batch.table.num_rows
        self.solved += batch.table["reward"].to_pylist().count(1)
        useful = [
            batch[n] for n, group in enumerate(batch.table["advantages"].chunks) if group.flatten().to_numpy().any()
        ]
        if rows := [row for group in useful for row in group.views() if trainable(row) and any(weighted(row))]:
            if (drift := train(self.model, optimizer, rows, ONE_STEP)["drift"]) > 1e-3:
                raise RuntimeError(f"the logprobs of the rows differ from those of the trainer by {drift}")
            self.model.save_pretrained(self.folder / "model")
            self.job.update_weights(self.folder / "model", self.tokens)

    def spent(self) -> dict[str, float]:
        """Returns the totals so far. The seconds are those of the trainer, focus and the environment."""
        program = psutil.Process(self.job.pid)
        seconds = time.process_time() + sum(
            sum(one.cpu_times()[:2]) for one in (program, *program.children(recursive=True))
        )
        steps = int.from_bytes((self.folder / "counter").read_bytes(), sys.byteorder)
        return {
            "tokens": self.tokens,
            "rollouts": self.rollouts,
            "solved": self.solved,
            "env_steps": steps,
            "cpu_s": seconds,
        }


@contextmanager
def learner(
    program: str, model: Qwen3ForCausalLM, keys: dict[str, Any], task_count: int, seed: int
) -> Iterator[Learner]:
    """Starts an arm. All arms of a seed have the same tasks and the same given successes."""
    chance = random.Random(f"training {seed}")
    shown = tasks(chance, task_count)
    solved = [demonstration(chance, symbols) for symbols in shown]
    brings = "column" in keys.get("tasks.start", {})
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        save(model, folder / "model")
        (folder / "counter").write_bytes(bytes(8))
        with (folder / "tasks.jsonl").open("w") as file:
            for symbols, replies in zip(shown, solved):
                messages = [
                    {"role": role, "content": text}
                    for turn in zip(symbols, replies)
                    for role, text in zip(("user", "assistant"), turn)
                ]
                print(
                    json.dumps(
                        {"prompt": symbols[0], "symbols": " ".join(symbols)}
                        | ({"solved": messages[1:]} if brings else {})
                    ),
                    file=file,
                )
        own = {
            "seed": seed,
            "tasks.path": folder / "tasks.jsonl",
            "policy.model": folder / "model",
            "env.args": {"counter": folder / "counter"},
        }
        with Job(
            pathlib.Path(__file__).with_name("job.yaml"), out=folder / "run", set=own | keys, program=program
        ) as job:
            yield Learner(model, job, folder)


first_model = functools.cache(started)


def training(
    program: str,
    start: dict[str, float],
    keys: dict[str, Any],
    rate: float,
    task_count: int,
    budget: int,
    step: int,
    every: int,
    seed: int,
) -> list[dict[str, float]]:
    """Returns the held-out success and the costs at the start, and after about `every` further tokens. Starting and measuring do not count."""
    disable_progress_bar()
    torch.set_num_threads(1)
    random.seed(seed)
    model, held_out = copy.deepcopy(first_model(seed, **start)), tasks(random.Random(f"held out {seed}"), HELD_OUT)
    optimizer = torch.optim.AdamW(model.parameters(), lr=rate, betas=(0.9, 0.95), weight_decay=0, fused=True)
    curve, seconds = [], 0.0
    with learner(program, model, keys, task_count, seed) as arm:
        for mark in range(0, budget + 1, every):
            if 0 < mark <= arm.tokens:
                continue  # one batch has passed two marks
            began = arm.spent()["cpu_s"]
            while arm.tokens < mark:
                arm.learn(optimizer, step)
            spent = arm.spent()
            seconds += spent["cpu_s"] - began
            curve.append(spent | {"cpu_s": round(seconds, 1), "log_success": round(log_success(model, held_out), 4)})
    return curve
