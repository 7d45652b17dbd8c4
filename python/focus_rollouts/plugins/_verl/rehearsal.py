"""Runs `focus doctor JOB` for a trainer that starts its own servers, so that no script can do it beforehand."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Mapping

from ... import _program
from ..._wire import JobError
from ...job import Path, _assignments
from .._player import Player

_REFUSED = 2


def rehearse(player: Player, keys: Mapping[str, object], tasks: str, program: Path | None) -> None:
    """Prints the report, and raises `JobError` if a check has failed. The servers keep their weights.

    tasks: a file of the trainer's tasks. The sources of a mixture play their own.
    """
    file = player.file
    given = {} if file.mixed else {"tasks.path": os.path.abspath(os.path.expanduser(tasks))}
    flags = [f"--set={setting}" for setting in file.settings + _assignments({**keys, **given})]
    done = subprocess.run(
        [_program.find(program), "doctor", file.path, *flags],
        env={"FOCUS_PYTHON": sys.executable, **os.environ},
        check=False,
    )
    if done.returncode == _REFUSED:
        # Only the trainer may be able to read its tasks. If the job itself is wrong, its start is refused next.
        player.warn(
            "rehearsal-skipped",
            "the rehearsal could not open the job, for the reason above, so the training starts without it",
        )
    elif done.returncode:
        raise JobError(
            "the rehearsal has failed: fix what its report above names, or skip it with ++focus.rehearse=false"
        )
