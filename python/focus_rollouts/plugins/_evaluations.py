"""Writes the evaluations of a plug-in into evaluations.jsonl of the training's run, where the viewer finds them.

`Job.evaluate` lets the job write such a line. But a trainer evaluates in batches, with a job of its own, and perhaps
before the training's job has started or after it has ended. internal/batch/rundir/evaluations.go has the fields.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import json
import math
import os
import statistics
from collections.abc import Sequence

from .._protocol._large import stored_info
from .._rows._agents import rollout_reward
from ..row import Row


@dataclasses.dataclass
class Evaluated:
    """The rewards that the weights of one step have got so far on one set of tasks."""

    name: str  # The trainer's name for the set of tasks.
    run: str  # The folder with the rollouts. It is beside that of the training.
    step: int
    above: float  # A higher reward is a success.
    # The rewards of each task. None stands for a rollout without a reward.
    _rewards: dict[tuple[str, str], list[float | None]] = dataclasses.field(
        default_factory=lambda: collections.defaultdict(list), compare=False
    )
    _draws: set[int] = dataclasses.field(default_factory=set, compare=False)

    def add(self, groups: Sequence[Sequence[Row]]) -> None:
        for group in groups:
            for row in group:
                if not row["is_last_row"]:
                    continue
                task = stored_info(row)["task"]
                self._draws.add(task["draw"])
                self._rewards[task.get("source", ""), row["task_id"]].append(rollout_reward(row))

    def line(self) -> dict[str, object]:
        """Returns the line of evaluations.jsonl."""
        by_task = [[reward for reward in rewards if reward is not None] for rewards in self._rewards.values()]
        scored = [reward for rewards in by_task for reward in rewards]
        success, error = _success([[reward > self.above for reward in rewards] for rewards in by_task if rewards])
        return {
            "version": str(self.step),
            "trainer_step": self.step,
            "set": self.name,
            "tasks": f"{len(by_task)} {'task' if len(by_task) == 1 else 'tasks'} of {self.name}",
            "run": f"../{self.run}" if self._draws else "",
            "draws": [min(self._draws, default=0), max(self._draws, default=0)],
            "above": self.above,
            "success": success,
            "standard_error": error,
            "mean_reward": statistics.fmean(scored) if scored else None,
            "rollouts_scored": len(scored),
            "rollouts_not_counted": sum(map(len, self._rewards.values())) - len(scored),
        }


def _success(tasks: Sequence[Sequence[bool]]) -> tuple[float | None, float | None]:
    """Returns the share of successful rollouts and its standard error, as `focus eval` computes them.

    The rollouts of a task are not independent, so the error is that of a ratio with the tasks as clusters.
    """
    rollouts = sum(map(len, tasks))
    if not rollouts:
        return None, None
    share = sum(map(sum, tasks)) / rollouts
    if len(tasks) == 1:
        return share, None
    squares = sum((sum(task) - share * len(task)) ** 2 for task in tasks)
    return share, math.sqrt(squares * len(tasks) / (len(tasks) - 1)) / rollouts


class EvaluationLog:
    """Appends evaluations to the run of a training. It keeps them while that run does not exist yet."""

    def __init__(self) -> None:
        self._folder: str | None = None
        self._waiting: list[str] = []

    def use(self, folder: str | None) -> None:
        """Names the folder of the training's run. None lets the next evaluations wait for a new one."""
        self._folder = folder
        self._write()

    def append(self, evaluated: Evaluated) -> None:
        self._waiting.append(json.dumps(evaluated.line()) + "\n")
        self._write()

    def _write(self) -> None:
        if not self._waiting or not self._folder:
            return
        path = os.path.join(self._folder, "evaluations.jsonl")
        # The user may have moved or deleted the run of a training that has ended. A line that only the viewer
        # reads is no reason to stop.
        with contextlib.suppress(OSError), open(path, "a", encoding="utf-8") as file:
            file.write("".join(self._waiting))
        self._waiting.clear()
