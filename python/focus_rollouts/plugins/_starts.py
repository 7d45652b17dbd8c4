"""Saves what a job remembers of earlier groups: the start and the state of each task, and the search's shared numbers.

It serves trainers that bring their own tasks, because their checkpoints have no place for the state of a job.
"""

from __future__ import annotations

import json
import os
from typing import Any

from ..job import Job

# starts.jsonl keeps these parts of a job's state. Each part has its entries by task or by name.
PARTS = ("starts", "successes", "credit_states", "shared")
type Parts = dict[str, dict[str, Any]]


class Starts:
    """The file starts.jsonl.

    A line has the version of the weights of one batch, and the entries of the job's state that the batch has
    changed. The value None removes an entry.
    """

    def __init__(self, folder: str) -> None:
        self._path = os.path.join(folder, "starts.jsonl")
        self._known: Parts | None = None

    def restore(self, job: Job, version: int) -> None:
        """Gives a new job the state that was saved before this version of the weights.

        Later lines are dropped, because a resumed trainer generates those steps again.
        """
        if self._known is None:
            lines = [line for line in self._lines() if json.loads(line)["version"] < version]
            plays = [json.loads(line) for line in lines]
            self._known = {part: _replayed(plays, part) for part in PARTS}
            os.makedirs(os.path.dirname(self._path), exist_ok=True)
            with open(self._path + ".new", "w", encoding="utf-8") as file:
                file.writelines(lines)
            os.replace(file.name, self._path)
        if any(self._known.values()):
            job.load_state_dict(job.state_dict() | self._known)

    def save(self, state: dict[str, Any], version: int) -> None:
        before = self._known or {}
        self._known = {part: state.get(part) or {} for part in PARTS}
        changes = {part: _changes(before.get(part, {}), self._known[part]) for part in PARTS}
        if any(changes.values()):
            with open(self._path, "a", encoding="utf-8") as file:
                file.write(json.dumps({"version": version} | changes) + "\n")

    def _lines(self) -> list[str]:
        if not os.path.exists(self._path):
            return []
        with open(self._path, encoding="utf-8") as file:
            # A killed process may have left an incomplete last line.
            return [line for line in file if line.endswith("\n")]


def _changes(before: dict[str, object], now: dict[str, object]) -> dict[str, object]:
    return {task: now.get(task) for task in before | now if before.get(task) != now.get(task)}


def _replayed(plays: list[dict[str, Any]], part: str) -> dict[str, Any]:
    last = {task: entry for play in plays for task, entry in play.get(part, {}).items()}
    return {task: entry for task, entry in last.items() if entry is not None}
