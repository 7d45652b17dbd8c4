"""Keeps the jobs of a plug-in: one for training, and one for each kind of evaluation."""

from __future__ import annotations

import dataclasses
import itertools
import os
import warnings
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from ..credit import CreditWarning
from ..job import Job, Path, _assignments
from ..row import Row
from ._jobfile import JobFile


@dataclasses.dataclass
class _Running:
    job: Job
    keys: Mapping[str, Any]
    version: int | None = None


class Player:
    """Starts a job when it is first needed, because the trainer's servers may sleep until then.

    A job plays only while the trainer waits for it, so weights can move at any other time. Its health checks go on.
    """

    def __init__(self, file: JobFile, out: Path, program: Path | None = None) -> None:
        self.file, self.out, self._program = file, os.path.abspath(os.path.expanduser(out)), program
        self._running: dict[str, _Running] = {}

    def job(self, name: str, keys: Mapping[str, Any], version: int, weights: str | None = None, state: Mapping[str, Any] | None = None) -> Job:
        """Returns the job of this name, with these keys and weights.

        weights: the folder to load. None: the trainer has sent them to its servers.
        state: what a job that starts goes on from.
        """
        if name in self._running and self._running[name].keys != keys:
            self._running.pop(name).job.close()
        if name not in self._running:
            self._running[name] = _Running(self._start(name, keys, version, state), keys)
        running = self._running[name]
        if running.version != version and weights:
            running.job.update_weights(weights, version)
        elif running.version != version:
            running.job.pause()
            running.job.resume(version)
        running.version = version
        return running.job

    def play(self, job: Job, tasks: Sequence[Mapping[str, Any]]) -> tuple[list[list[Row]], dict[str, float]]:
        """Returns a group for each task, and metrics. In a mixture, the column `data_source` names the source."""
        sources = [str(task.get("data_source") or "") if self.file.mixed else "" for task in tasks]
        if self.file.mixed and not all(sources):
            raise ValueError("the job has a mixture, so each row of the trainer needs the column data_source with the name of a source")
        if not self.file.mixed:
            batch = job.play(tasks)
            return list(batch), logged(batch.metrics)
        with ThreadPoolExecutor(len(set(sources))) as threads:
            calls = {name: threads.submit(job.play, [t for t, s in zip(tasks, sources) if s == name], source=name) for name in set(sources)}
        groups = {name: iter(call.result()) for name, call in calls.items()}
        metrics = {f"{name}/{key}": value for name, call in calls.items() for key, value in call.result().metrics.items()}
        return [next(groups[name]) for name in sources], logged(metrics)

    def close(self) -> None:
        while self._running:
            self._running.popitem()[1].job.close()

    def _start(self, name: str, keys: Mapping[str, Any], version: int, state: Mapping[str, Any] | None) -> Job:
        # Trainers reuse their folder with other settings, which one run cannot hold.
        out = next(path for n in itertools.count(1) if not os.path.exists(path := os.path.join(self.out, f"{name}-{n}")))
        job = Job(self.file.path, out=out, version=version, set=self.file.settings + _assignments(keys), state=state, program=self._program)
        if name == "train" and keys["sampling"]["temperature"] != 1 and job.describe()["policy"]["logprob_mode"] == "raw":
            warnings.warn(
                "the temperature is not 1 and the servers return raw logprobs, so importance ratios to them are wrong: ask the servers for processed ones",
                CreditWarning, stacklevel=2,
            )
        return job


def logged(metrics: Mapping[str, float]) -> dict[str, float]:
    return {f"focus/{name}": value for name, value in metrics.items()}
