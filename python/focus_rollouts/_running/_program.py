"""Finds, starts and ends the program `focus`."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import sysconfig
import threading
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from .._protocol._wire import JobError, NoTasksLeft, request
from . import _shield, _version
from ._caller import Link

if TYPE_CHECKING:
    from .._protocol._messages import JobAddress, JobDescription, JobFlags


def find(program: str | os.PathLike[str] | None) -> str:
    """Returns the path of the program. Its name is the argument, $FOCUS or `focus`. It lies beside this Python, or on PATH."""
    name = os.fspath(program or os.environ.get("FOCUS") or "focus")
    found = shutil.which(name, path=sysconfig.get_path("scripts")) or shutil.which(name)
    if not found:
        raise JobError(
            f"the program {name} was not found: run `pip install .` in a clone of focus, or name it with program="
        )
    return found


def describe(program: str | os.PathLike[str] | None, file: str, settings: Sequence[str]) -> JobDescription:
    """Returns what `focus job --describe` prints."""
    flags: JobFlags = {"set": list(settings)}
    command = [find(program), "job", _version.flag(), "--describe", "--stdin", "--", file]
    done = subprocess.run(command, input=json.dumps(flags).encode(), capture_output=True, check=False)
    if done.returncode:
        _version.explain_refusal(command[0], done.returncode)
        message = done.stderr.decode(errors="replace").strip().removeprefix("focus: ")
        why = message or f"{command[0]} ended with the status {done.returncode}"
        raise JobError(f"read the job {file} with its settings: {why}")
    description: JobDescription = json.loads(done.stdout)
    return description


def refuse_in_worker() -> None:
    """Stops a script that names itself as a file of its job. Each worker that imports it would start another job."""
    calls = sys.modules.get("focus_worker.runtime.calls")
    if calls and calls.FRAME.get({}).get("op") == "load":
        raise calls.Unsupported(
            "this line starts a job while a worker of another job imports the file. Pass the function itself, as in Job(reward=score), "
            'or put what the script does under `if __name__ == "__main__":`'
        )


def visible_flags(
    *, out: str, max_staleness: int, version: int | str, replace: bool, addr: str, listen: str
) -> list[str]:
    """Returns the flags of `focus job` that can have no secret."""
    values = {"out": out, "max-staleness": max_staleness, "version": version, "replace": replace, "addr": addr}
    if listen:
        values["listen"] = listen
    return [f"--{name}={value}" for name, value in values.items()]


def start(
    program: str,
    args: Sequence[str],
    unseen: JobFlags,
    link: Link | None = None,
    variables: Mapping[str, str] | None = None,
) -> tuple[subprocess.Popen[bytes], int, str, str]:
    """Starts `focus job` and returns the child process, and the program's pid, address and key. The user's code runs in this Python.

    unseen: the flags that can have secrets. On the command line, all users of the machine would see them.
    variables: the environment variables that differ from those of this process.
    """
    if link:
        unseen = {**unseen, "caller": link.fd}
    piped = any(unseen.values())
    shielded = "RAY_RAYLET_PID" in os.environ
    command = (
        [sys.executable, "-I", "-S", _shield.__file__, str(os.getpid()), program]
        if shielded
        else [program, "job", f"--parent={os.getpid()}"]
    )
    process = subprocess.Popen(
        [*command, _version.flag(), *["--stdin"] * piped, *args],
        stdin=subprocess.PIPE if piped else subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        env={"FOCUS_PYTHON": sys.executable, **os.environ, **(variables or {}), "FOCUS_JOB_STAYS": "1"},
        start_new_session=True,  # Ctrl-C is for the trainer, which may still want the state of the job
        pass_fds=[link.fd] if link else [],
    )
    if link:
        link.started()
    if process.stdin:
        with contextlib.suppress(BrokenPipeError), process.stdin:  # a program that has ended says why
            process.stdin.write(json.dumps(unseen).encode())
    assert process.stdout
    with process.stdout:
        pid = int(process.stdout.readline() or 0) if shielded else process.pid
        line = process.stdout.readline()
    if not line:
        _version.explain_refusal(program, process.wait())
        raise JobError(
            f"{program} ended with the status {process.wait()} before it served the job; its message is on stderr"
        )
    answer = json.loads(line)
    if "error" in answer:
        process.wait()
        raise JobError(answer["error"])
    address: JobAddress = answer
    return process, pid, address["url"], address["key"]


def ends_well(error: BaseException | None) -> bool:
    """Says whether a training is done if this error, or no error, ends it. Otherwise it may be started again."""
    if isinstance(error, SystemExit):
        return error.code in (None, 0)
    return error is None or isinstance(error, NoTasksLeft)


def is_done_now(at_start: BaseException | None) -> bool:
    """Says whether a training is done if it closes its job at this point.

    at_start: the exception that was being handled when the job started. A trainer that falls back to a fresh start in
    an `except` has not failed because of that one.
    """
    error = sys.exception()
    if error is at_start:
        error = None
    if error is None and not threading.main_thread().is_alive():
        # A handler of `atexit` runs when the exception that has ended the program is no longer being handled.
        error = getattr(sys, "last_value", None)
    return ends_well(error)


def end(
    process: subprocess.Popen[bytes],
    pid: int,
    owner: int,
    url: str,
    key: str,
    link: Link | None = None,
    *,
    done: bool = False,
) -> None:
    """Lets the program close the files of its run. A fork of its owner leaves it alone.

    done: ends the workers too. It is false for a job that nobody has closed, because Python does not tell its last
    handlers whether the process fails, as after `sys.exit(1)`.
    """
    if os.getpid() != owner:
        return
    try:
        if link:
            link.close()
    finally:
        if process.poll() is None:
            # This comes before the signal, which alone would be a scheduler's.
            with contextlib.suppress(JobError, TimeoutError):  # a job that cannot answer keeps its workers
                request(url, key, "DELETE /v1/job" if done else "POST /v1/workers/keep", timeout=5)
            _stop(process, pid, url, key)


def _stop(process: subprocess.Popen[bytes], pid: int, url: str, key: str) -> None:
    with contextlib.suppress(ProcessLookupError, JobError, TimeoutError):
        os.kill(pid, signal.SIGTERM)
        request(url, key, "DELETE /v1/job", timeout=5)
    try:
        process.wait(60)
    except subprocess.TimeoutExpired:
        os.kill(pid, signal.SIGKILL)
        process.wait()
