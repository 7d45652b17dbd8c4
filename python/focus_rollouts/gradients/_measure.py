"""Adds up the gradients of the groups of runs, task by task."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Sequence

import numpy as np

from ..run import Run
from ._cosine import MIN_TASKS, Sums
from ._play import generated, together
from ._sketch import SIZE, Sketcher

MAX_DRIFT = 0.1  # nats a token


def measure(
    sketcher: Sketcher, runs: Sequence[Run], tasks: Sequence[tuple[str, str]], first_draw: int = 0
) -> list[Sums]:
    """Returns the sums of runs that differ only in their estimator. They are kept in the folder of each run."""
    name = hashlib.sha256(repr((sketcher.identity, tasks, first_draw)).encode()).hexdigest()[:16]
    files = {run: run.path / f"gradients-{name}.npz" for run in runs}
    if new := [run for run in runs if not files[run].exists()]:
        for run, sums in zip(new, _sums(sketcher, new, tasks, first_draw)):
            np.savez(run.path / "gradients.npz", **vars(sums))
            (run.path / "gradients.npz").replace(files[run])
    return [Sums(**np.load(files[run])) for run in runs]


def tasks_of(run: Run) -> list[tuple[str, str]]:
    """Returns the source and the id of each task."""
    tasks = sorted({(row["source"], row["task_id"]) for row in run.rows()})
    if len(tasks) < MIN_TASKS:
        raise ValueError(f"the job ran {len(tasks)} tasks, and an interval needs at least {MIN_TASKS}")
    return tasks


def _sums(sketcher: Sketcher, runs: Sequence[Run], tasks: Sequence[tuple[str, str]], first_draw: int) -> list[Sums]:
    temperature = (
        json.loads((runs[0].path / "run.json").read_bytes())["config"].get("sampling", {}).get("temperature", 1)
    )
    if not temperature:
        raise ValueError(
            "sampling.temperature is 0, so the rollouts of a task do not differ: set it as in the training"
        )
    tokens = generated(runs[0])
    out = [
        Sums(np.zeros(len(tasks)), np.zeros((len(tasks), SIZE), np.float32), *np.zeros((4, len(tasks)))) for _ in runs
    ]
    for versions in together(runs):
        row = versions[0][0]
        if row["draw"] < first_draw or (row["source"], row["task_id"]) not in tasks:
            continue
        task = tasks.index((row["source"], row["task_id"]))
        gradients, drift = sketcher.gradients(versions, temperature)
        for sums, gradient in zip(out, gradients):
            sums.groups[task] += 1
            sums.tokens[task] += tokens[row["tree_id"]]
            if gradient.any():
                sums.gradient[task] += gradient
                sums.square[task] += gradient @ gradient
                sums.useful[task] += 1
                sums.drift[task] += np.mean(drift)
    if (distance := out[0].drift.sum() / max(int(out[0].useful.sum()), 1)) > MAX_DRIFT:
        raise ValueError(
            f"the logprobs of --model differ from those of {runs[0].path} by {distance:.2f} a token: "
            "name the weights that sampled, record the sampling mask or sample without truncation, and record processed logprobs"
        )
    if out[0].groups.min() < 2:
        raise ValueError(
            f"{runs[0].path} has fewer than two groups of task {tasks[int(out[0].groups.argmin())][1]}: look for failures with focus inspect. "
            "A mixture needs --tasks 0, and sources with a tasks.count, without weight and epochs"
        )
    return out
