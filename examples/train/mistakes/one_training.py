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
from small_model import imitate, log_success, save, started
from transformers import Qwen3ForCausalLM
from transformers.utils.logging import disable_progress_bar

TASKS = 256  # to train on, and as many are held out
ONE_STEP = argparse.Namespace(passes=1, steps=1, clip=0.2, entropy=0)


class Supervised:
    """Learns from the given successes themselves."""

    def __init__(self, model: Qwen3ForCausalLM, shown: list[list[str]], solved: list[list[str]]) -> None:
        self.model, self.shown, self.solved, self.tokens = model, shown, solved, 0

    def learn(self, optimizer: torch.optim.Optimizer, tokens: int) -> None:
        chosen = [(self.tokens // TURNS + n) % len(self.shown) for n in range(math.ceil(tokens / TURNS))]
        imitate(self.model, optimizer, [self.shown[n] for n in chosen], [self.solved[n] for n in chosen])
        self.tokens += TURNS * len(chosen)

    def spent(self) -> dict[str, float]:
        return {"tokens": self.tokens, "rollouts": 0, "solved": 0, "env_steps": 0, "cpu_s": time.process_time()}


class Reinforced:
    """Learns from the rows of a job, whose files are in `folder`."""

    def __init__(self, model: Qwen3ForCausalLM, job: Job, folder: pathlib.Path) -> None:
        self.model, self.job, self.folder = model, job, folder
        self.tokens = self.rollouts = self.solved = 0
        self.group_tokens = 8.0 * TURNS  # of the last batch

    def learn(self, optimizer: torch.optim.Optimizer, tokens: int) -> None:
        """Plays about as many tokens, and makes one step if they teach something."""
        batch = self.job.batch(groups=math.ceil(tokens / self.group_tokens))
        if lost := {name: count for name, count in batch.metrics.items() if count and name.startswith(("dropped/", "rollouts_failed", "start/skipped"))}:
            raise RuntimeError(f"the job lost work, so the arms cannot be compared: {lost}")
        self.group_tokens = batch.metrics["generated_tokens"] / len(batch)
        self.tokens += int(batch.metrics["generated_tokens"])
        self.rollouts += batch.table.num_rows
        self.solved += batch.table["reward"].to_pylist().count(1)
        useful = [batch[n] for n, group in enumerate(batch.table["advantages"].chunks) if group.flatten().to_numpy().any()]
        if rows := [row for group in useful for row in group if trainable(row) and any(weighted(row))]:
            if (drift := train(self.model, optimizer, rows, ONE_STEP)["drift"]) > 1e-3:
                raise RuntimeError(f"the logprobs of the rows differ from those of the trainer by {drift}")
            self.model.save_pretrained(self.folder / "model")
            self.job.update_weights(self.folder / "model", self.tokens)

    def spent(self) -> dict[str, float]:
        """Returns the totals so far. The seconds are those of the trainer, focus and the environment."""
        program = psutil.Process(self.job.pid)
        seconds = time.process_time() + sum(sum(one.cpu_times()[:2]) for one in (program, *program.children(recursive=True)))
        steps = int.from_bytes((self.folder / "counter").read_bytes(), sys.byteorder)
        return {"tokens": self.tokens, "rollouts": self.rollouts, "solved": self.solved, "env_steps": steps, "cpu_s": seconds}


@contextmanager
def learner(program: str, model: Qwen3ForCausalLM, keys: dict[str, Any] | None, seed: int) -> Iterator[Supervised | Reinforced]:
    """Starts an arm. All arms of a seed have the same tasks and the same given successes."""
    chance = random.Random(f"training {seed}")
    shown = tasks(chance, TASKS)
    solved = [demonstration(chance, symbols) for symbols in shown]
    if keys is None:
        yield Supervised(model, shown, solved)
        return
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        save(model, folder / "model")
        (folder / "counter").write_bytes(bytes(8))
        with (folder / "tasks.jsonl").open("w") as file:
            for symbols, replies in zip(shown, solved):
                messages = [{"role": role, "content": text} for turn in zip(symbols, replies) for role, text in zip(("user", "assistant"), turn)]
                print(json.dumps({"prompt": symbols[0], "symbols": " ".join(symbols)} | ({"solved": messages[1:]} if "tasks.start" in keys else {})), file=file)
        own = {"seed": seed, "tasks.path": folder / "tasks.jsonl", "policy.model": folder / "model", "env.args": {"counter": folder / "counter"}}
        with Job(pathlib.Path(__file__).with_name("job.yaml"), out=folder / "run", set=own | keys, program=program) as job:
            yield Reinforced(model, job, folder)


first_model = functools.cache(started)


def training(program: str, start: dict[str, float], keys: dict[str, Any] | None, rate: float, budget: int, step: int, seed: int) -> list[dict[str, float]]:
    """Returns the held-out success and the costs at the start, at half the budget, and at its end. Starting and measuring do not count."""
    disable_progress_bar()
    torch.set_num_threads(1)
    random.seed(seed)
    model, held_out = copy.deepcopy(first_model(seed, **start)), tasks(random.Random(f"held out {seed}"), TASKS)
    optimizer = torch.optim.AdamW(model.parameters(), lr=rate, betas=(0.9, 0.95), weight_decay=0, fused=True)
    curve, seconds = [], 0.0
    with learner(program, model, keys, seed) as arm:
        for mark in (0, budget // 2, budget):
            began = arm.spent()["cpu_s"]
            while arm.tokens < mark:
                arm.learn(optimizer, min(step, mark - arm.tokens))
            spent = arm.spent()
            seconds += spent["cpu_s"] - began
            curve.append(spent | {"cpu_s": round(seconds, 1), "log_success": round(log_success(model, held_out), 4)})
    return curve
