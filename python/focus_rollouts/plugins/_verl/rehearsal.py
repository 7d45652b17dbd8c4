"""Runs `focus doctor JOB` from within verl. verl starts its own servers, so the user cannot rehearse the job
beforehand.
"""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Mapping

from ..._protocol._wire import JobError
from ..._running import _program
from ...job import Path, _assignments
from .._player import Player

_REFUSED = 2


def rehearse(player: Player, keys: Mapping[str, object], tasks: str, program: Path | None) -> None:
    """Prints the report of `focus doctor`, and raises `JobError` if a check has failed. The servers keep their
    weights.

    tasks: a file with the trainer's tasks. It is not used for a mixture, which is rehearsed only if its sources have tasks.
    """
    file = player.file
    given = {} if file.mixed else {"tasks.path": os.path.abspath(os.path.expanduser(tasks))}
    flags = [f"--set={setting}" for setting in file.settings + _assignments({**keys, **given})]
    done = subprocess.run(
        [_program.find(program), "doctor", file.path, *flags],
        env={"FOCUS_PYTHON": sys.executable, **os.environ, **player.variables},
        check=False,
    )
    if done.returncode == _REFUSED:
        # A refusal is only a warning, because the tasks may be in a form that only the trainer can read. If the job
        # itself is wrong, it is refused when it starts.
        player.warn(
            "rehearsal-skipped",
            "the rehearsal could not open the job, for the reason above, so the training starts without it",
        )
    elif done.returncode:
        raise JobError(
            "the rehearsal has failed: fix what its report above names, or skip it with ++focus.rehearse=false"
        )
