"""Keeps the starts of tasks for trainers that bring their own rows, whose checkpoints have no place for the state of a job."""

from __future__ import annotations

import json
import os

from ..job import Job


class Starts:
    """A file with one line for each play: the version of the weights, and the starts that it has changed."""

    def __init__(self, folder: str) -> None:
        self._path = os.path.join(folder, "starts.jsonl")
        self._known: dict[str, list[int]] | None = None

    def restore(self, job: Job, version: int) -> None:
        """Gives a new job the starts of the steps that led to these weights. A trainer that starts again plays the later steps anew."""
        if self._known is None:
            lines = [line for line in self._lines() if json.loads(line)["version"] < version]
            self._known = {task: at for line in lines for task, at in json.loads(line)["starts"].items()}
            os.makedirs(os.path.dirname(self._path), exist_ok=True)
            with open(self._path + ".new", "w", encoding="utf-8") as file:
                file.writelines(lines)
            os.replace(file.name, self._path)
        if self._known:
            job.load_state_dict(job.state_dict() | {"starts": self._known})

    def save(self, job: Job, version: int) -> None:
        before, self._known = self._known or {}, job.state_dict().get("starts", {})
        if changed := {task: at for task, at in (self._known or {}).items() if before.get(task) != at}:
            with open(self._path, "a", encoding="utf-8") as file:
                file.write(json.dumps({"version": version, "starts": changed}) + "\n")

    def _lines(self) -> list[str]:
        if not os.path.exists(self._path):
            return []
        with open(self._path, encoding="utf-8") as file:
            return [line for line in file if line.endswith("\n")]  # a kill may have cut the last one
