"""Writes origin.json into each run of a training. It tells the viewer which earlier run this one continues.

internal/batch/rundir/origin.go has the fields. Only the viewer needs these files, so a training goes on without them.
"""

from __future__ import annotations

import contextlib
import json
import pathlib
import time
import uuid
from collections.abc import Callable

from ..job import Path

_IN_CHECKPOINT = "focus_run.json"


class Origins:
    """Knows which run has trained the present weights.

    Each run gets a random id, because its name says nothing in another output folder, or after a run was deleted.
    """

    def __init__(self) -> None:
        self._run: str | None = None  # None if the weights are the first ones, or if their run is not known.
        self._step: int | None = None  # The steps that the trainer had finished when it last used that run.
        self._started: str | None = None

    def load(self, checkpoint: Path | None) -> None:
        """Says that a training begins, from the folder of a checkpoint or from its first step."""
        self._run = None
        self._step = None
        if checkpoint:
            # The checkpoint of an earlier release names no run, and the viewer then goes by the number of its step.
            with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
                self._run = json.loads(pathlib.Path(checkpoint, _IN_CHECKPOINT).read_text())["id"]

    def save(self, checkpoint: pathlib.Path) -> None:
        """Names the run in the folder of a checkpoint."""
        with contextlib.suppress(OSError):
            (checkpoint / _IN_CHECKPOINT).write_text(json.dumps({"id": self._run}))

    def start[J](self, folder: str, step: int, start_job: Callable[[], J]) -> J:
        """Starts the job of a run that begins after so many steps. Call `reach` when that job is the one to stay.

        The file is written first, so that the viewer never sees the run without it.
        """
        uninterrupted = self._step is not None and step >= self._step
        # A trainer that goes back without `load` has read a checkpoint of which nothing is known.
        after = self._run if uninterrupted or self._step is None else None
        self._started = uuid.uuid4().hex
        origin = {"id": self._started, "began": time.time(), "step": step, "after": after}
        file = pathlib.Path(folder, "origin.json")
        with contextlib.suppress(OSError):
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(json.dumps(origin | {"uninterrupted": uninterrupted}) + "\n")
        try:
            return start_job()
        except BaseException:
            with contextlib.suppress(OSError):
                if not file.with_name("run.json").exists():  # A job that is refused leaves no folder.
                    file.unlink(missing_ok=True)
                    file.parent.rmdir()
            raise

    def reach(self, step: int) -> None:
        """Says that the trainer uses the run that started last, with the weights after so many steps."""
        self._run = self._started
        self._step = step
