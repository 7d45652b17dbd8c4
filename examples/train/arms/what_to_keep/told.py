"""One measurement of the untrained model, on the held-out tasks that trial.py has for the same seed."""

import os
import sys
from collections.abc import Mapping

import records
from focus_rollouts import Job
from huggingface_hub import snapshot_download
from measure import Clock, Point, Trial
from trial import judged


def untrained(
    trial: Trial,
    *,
    job: str,
    credit: object,
    set: Mapping[str, object],
    model: str,
    held_out: int,
    examples: int,
) -> list[Point]:
    """Tries each held-out task once. Each task carries the seed's first `examples` training tasks, for the fold."""
    asked = list(records.KINDS)[trial.position % len(records.KINDS)]
    tasks = records.tasks(trial.seed, held_out, asked, people=1, held_out=True)
    if examples:
        shown = worked_examples(trial.seed, examples, asked)
        tasks = [task | {"examples": shown} for task in tasks]
    folder = model if os.path.isdir(model) else snapshot_download(model, allow_patterns=["*.json", "*.safetensors"])
    keys = {**set, "credit": credit, "policy.model": folder, "python.interpreter": sys.executable}
    clock = Clock()
    with Job(job, out=trial.out / "run", set=keys, program=trial.program) as running:
        generated = int(running.play(tasks).metrics["generated_tokens"])
    _, seconds = clock.read()
    found = judged(trial.out / "run", held_out)
    return [Point(0, generated_tokens=generated, trainer_tokens=0, trainer_cpu_s=0, focus_cpu_s=seconds, **found)]


def worked_examples(seed: int, count: int, asked: str) -> list[dict[str, str]]:
    """Returns texts with the right notes. They are training tasks, so they have no name or value of a held-out task."""
    return [
        {
            "text": task["prompt"][1]["content"],
            "name": task["names"][0],
            "notes": f"{task['begin']} {task['facts'][asked]}.",
        }
        for task in records.tasks(seed, count, asked, people=1, held_out=False)
    ]
