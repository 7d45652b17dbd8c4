"""Finds, starts and ends the program `focus`."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import sysconfig
from collections.abc import Sequence

from ._wire import JobError


def find(program: str | os.PathLike[str] | None) -> str:
    """Returns the program that was asked for, that of $FOCUS, the one beside this Python, or the one on PATH."""
    name = os.fspath(program or os.environ.get("FOCUS") or "focus")
    found = shutil.which(name, path=sysconfig.get_path("scripts")) or shutil.which(name)
    if not found:
        raise JobError(f"the program {name} was not found: run `pip install .` in a clone of focus, or name it with program=")
    return found


def start(program: str, args: Sequence[str]) -> tuple[subprocess.Popen[bytes], str, str]:
    """Starts `focus job` and returns it with its address and key. The user's code runs in this Python."""
    process = subprocess.Popen(
        [program, "job", f"--parent={os.getpid()}", *args],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        env={"FOCUS_PYTHON": sys.executable, **os.environ},
        start_new_session=True,  # Ctrl-C is for the trainer, which may still want the state of the job
    )
    assert process.stdout
    with process.stdout:
        line = process.stdout.readline()
    if not line:
        raise JobError(f"{program} ended with the status {process.wait()} before it served the job; its message is on stderr")
    address = json.loads(line)
    if "error" in address:
        process.wait()
        raise JobError(address["error"])
    return process, address["url"], address["key"]


def end(process: subprocess.Popen[bytes], owner: int) -> None:
    """Lets the program close the files of its run. A fork of its owner leaves it alone."""
    if os.getpid() != owner:
        return
    process.terminate()
    try:
        process.wait(60)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()
