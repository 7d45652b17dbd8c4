"""The two kinds of arm that need no code: a training of the embedded model, and a search at test time."""

import argparse
import json
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import grpo
import torch
from flags import EMBEDDED
from focus_rollouts import Job, Row, trainable, weighted
from measure import Clock, Point, Trial
from models import load
from train import save
from transformers import PreTrainedModel, set_seed
from transformers.utils.logging import disable_progress_bar


def training(
    trial: Trial,
    *,
    job: str,
    credit: Any,
    held_out: int,
    lr: float,
    tokens: int,
    measure: Sequence[int],
    set: Mapping[str, Any] | None = None,
    decay: bool = False,
    leave_out: str | None = None,
) -> list[Point]:
    """Trains the embedded model on a built-in environment. A round is one step of AdamW, with about `tokens` new tokens.

    It measures after the rounds of `measure`, and ends with the last of them. Round 0 is the untrained model.
    With `decay`, the learning rate falls linearly towards 0. Tokens with the tag `leave_out` get no loss.
    """
    if leave_out not in (None, "task", "fold"):
        raise ValueError(f"leave_out is {leave_out!r}: write task or fold")
    if not isinstance(measure, list) or not measure or min(measure) < 0:
        raise ValueError(f"measure is {measure!r}: list the rounds, such as [0, 5, 10]")
    rounds = max(measure)
    learner = Learner(trial)
    points = []
    with Job(job, out=trial.out / "run", set=job_keys(trial, credit, set), program=trial.program) as running:
        sampler = Sampler(running)
        clock = Clock()
        for number in range(rounds + 1):
            if number > 0:
                rows = [grpo.without_loss(row, leave_out) for row in sampler.rows_until(number * tokens)]
                learner.step(rows, lr * (1 - (number - 1) / rounds) if decay else lr)
                running.update_weights(trial.out / "model", number)
            if number in measure:
                seconds = clock.read()
                with clock.stopped():
                    result = running.evaluate(count=held_out, rollouts=1)
                points.append(Point(number, solved(result), sampler.tokens, learner.tokens, *seconds))
    return points


def evaluation(
    trial: Trial,
    *,
    job: str,
    credit: Any,
    held_out: int,
    set: Mapping[str, Any] | None = None,
    tasks: str | None = None,
) -> list[Point]:
    """Runs the job's search on held-out tasks, and scores the one answer that it gives to each.

    Of the file `tasks`, the first seed gets the first `held_out` rows, the second seed the next ones, and so on.
    """
    keys = job_keys(trial, credit, set)
    if tasks:
        keys |= {"tasks.path": tasks, "tasks.offset": trial.position * held_out}
    command = [trial.program, "eval", job, "--keep-search", "--quiet", "--json"]
    command += [f"--count={held_out}", f"--out={trial.out / 'run'}"]
    command += [f"--set={key}={json.dumps(value)}" for key, value in keys.items()]
    clock = Clock()
    [result] = json.loads(subprocess.check_output(command))["results"]
    _, seconds = clock.read()
    if len(result["tasks"]) != held_out:
        raise ValueError(f"seed {trial.seed} got {len(result['tasks'])} tasks: add tasks, or lower held_out")
    return [Point(0, solved(result), result["solved_tasks"]["generated_tokens"], 0, 0, seconds)]


def job_keys(trial: Trial, credit: Any, own: Mapping[str, Any] | None) -> dict[str, Any]:
    """Returns the keys that an arm changes in its job. focus derives the held-out tasks from the seed."""
    python = {"python.workers": 1, "python.interpreter": sys.executable}
    return {**python, **(own or {}), "credit": credit, "seed": trial.seed}


def solved(result: Mapping[str, Any]) -> float:
    """Returns the success of the answer that the search returns, or that the value model chooses, or of any rollout."""
    # A broken scorer or environment must not look like a weak arm.
    if result["rollouts_failed"] or result["rollouts_without_reward"]:
        raise RuntimeError("held-out rollouts have failed or have no reward: run the job with `focus eval` to see why")
    share = result.get("returned") or result.get("chosen") or result["success"]
    return round(float(share["value"]), 6)


class Sampler:
    """Takes groups from a job, and counts their generated tokens."""

    def __init__(self, job: Job) -> None:
        self.job = job
        self.tokens = 0
        self.groups = 0

    def rows_until(self, tokens: int) -> Iterator[Row]:
        """Yields rows until the job has generated this number of tokens since its start."""
        while self.tokens < tokens:
            # The engine is faster with many groups at once, so this asks for as many as are likely to fit.
            fitting = (tokens - self.tokens) * self.groups // max(self.tokens, 1)
            batch = self.job.batch(groups=max(fitting, 1))
            # A group in which all rollouts have failed is dropped, and is not among those of the batch.
            if any(batch.metrics[name] for name in ("rollouts_failed", "dropped/failed", "dropped/outage")):
                raise RuntimeError("rollouts have failed, so the arms are not comparable: try the job with `focus run`")
            self.tokens += int(batch.metrics["generated_tokens"])
            self.groups += int(batch.metrics["groups"])
            yield from batch.views()


class Learner:
    """Trains the embedded model with the loss of grpo.py, and counts the tokens that it reads."""

    def __init__(self, trial: Trial) -> None:
        disable_progress_bar()
        torch.set_num_threads(1)
        set_seed(trial.seed)
        self.model, _ = load(EMBEDDED)
        self.optimizer = torch.optim.AdamW(self.model.parameters(), betas=(0.9, 0.95), weight_decay=0, fused=True)
        self.args = argparse.Namespace(passes=1, steps=1, clip=0.2, entropy=0, model=EMBEDDED, out=trial.out)
        self.tokens = 0

    def step(self, rows: list[Row], lr: float) -> None:
        """Makes one step, and saves the weights in the trial's folder `model`."""
        useful = [row for row in rows if trainable(row) and any(weighted(row))]
        self.optimizer.param_groups[0]["lr"] = lr
        grpo.train(self.model, self.optimizer, useful, self.args, self._forward)
        save(self.model, self.args)

    def _forward(self, model: PreTrainedModel, rows: list[Row]) -> Iterator[grpo.Computed]:
        for packs, table, at in grpo.packed(model, rows):
            self.tokens += sum(len(one.ids) for one in packs)
            yield packs, table, at
