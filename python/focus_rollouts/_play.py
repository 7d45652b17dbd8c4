"""Plays a job to its end with `focus run --python`, which cmd/internal/cli/runpython.go describes."""

from __future__ import annotations

import atexit
import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from typing import IO, Any, Unpack

from ._protocol._wire import JobError, NoScoreError
from ._running import _caller, _interrupts, _program, _version
from ._running._bar import Bar
from ._settings import _keys, _tasks
from ._settings._keys import JobKeys
from .job import Path, Settings
from .run import Run

_IN_PYTHON = (
    (r"Restore it, or start", "Restore it, delete the run with replace=True, or start"),
    (r"--reuse (.+?) --out NEW_FOLDER", r'reuse="\1" and another out'),
    (r"--resume --set tasks.skip_bad_rows=true", 'set={"tasks.skip_bad_rows": True}'),
    (r"choose another folder with --out", "choose another folder with out=, or delete this run with replace=True"),
    (r"(the same command with )?--resume\b", "the same call"),
    (r"--replace\b", "replace=True"),
    (r"(?<=with )--reuse\b", "reuse="),
    (r"only --set takes", "only set= takes"),
    (r"(?<!yaml )--set ([\w.\[\]]+=)", r"\1"),
)
"""The flags in the advice of focus, and what a caller of `play` writes for them."""

_ending: list[subprocess.Popen[bytes]] = []
"""The programs that were interrupted, and may still close their files."""


@_interrupts.explained(_interrupts.after_play)
def play(
    job: Path | Mapping[str, Any] | None = None,
    *,
    out: Path | None = None,
    set: Settings = (),
    replace: bool = False,
    reuse: Path | None = None,
    quiet: bool = False,
    program: Path | None = None,
    **keys: Unpack[JobKeys],
) -> Run:
    """Runs a job to its end as `focus run` does, and returns the run. If the job is refused or gives up, it raises `JobError`.

        run = play(tasks=[{"prompt": "3+5?", "answer": 8}], reward=correct, policy="tinylm")

    After Ctrl-C, the same call reuses the replies that the model has given. With `out`, it continues the run. Without `out`, it starts a new run, in which tools and rewards run again.

    job: A job file, or a dict with its keys.
    out: The folder of the run. Default: `runs/run`, `runs/run-2` and so on. If `out` has an unfinished run of the same job, that run is continued. A complete one is returned with a warning, and a run of another job raises `JobError`.
    set: Overrides single keys, such as `{"search.size": 4}`. The other keys of their section stay.
    replace: Starts a new run that takes nothing from an unfinished one. With `out`, it deletes the run there.
    reuse: The folder of a run whose replies are used again, for example with another reward.
    quiet: Shows only warnings, and no progress.
    program: The path of your own build of focus. Default: the variable `FOCUS`, or else the installed `focus`.
    keys: Top-level keys of the job, which can have Python objects. Each replaces the whole section with that name in `job`.
    """
    _program.refuse_in_worker()
    if _caller.is_in_object():
        raise JobError(
            "play was called by an object of a job that is running, which would wait for itself: call it before or after that job"
        )
    given = _keys.Keys(job, keys, set)
    flags = {
        "out": os.fspath(out or ""),
        "reuse": os.fspath(reuse or ""),
        "replace": bool(replace),
        "quiet": bool(quiet),
    }
    command = [
        _program.find(program),
        "run",
        _version.flag(),
        "--python",
        *(f"--{name}={value}" for name, value in flags.items()),
        "--",
        given.file,
    ]
    here = os.getcwd()  # an object may change it
    _await_ending()
    with tempfile.TemporaryFile() as stderr, _running(command, given, stderr) as process:
        result = _follow(process)
        if result is None:
            status = process.wait()
            _version.explain_refusal(command[0], status)
            stderr.seek(0)
            raise JobError(
                f"{command[0]} ended with the status {status} before the job did. {stderr.read().decode(errors='replace')}".strip()
            )
    if "no_score" in result:
        raise NoScoreError(_tasks.by_position(result["no_score"]))
    if "error" in result:
        raise JobError(_in_python(result["error"]))
    return Run(os.path.join(here, result["dir"]))


@contextlib.contextmanager
def _running(command: list[str], given: _keys.Keys, stderr: IO[bytes]) -> Iterator[subprocess.Popen[bytes]]:
    link = _caller.Link(given) if given.objects else None
    if link:
        link.uses_our_loop = True
    process = None
    try:
        with tempfile.TemporaryFile(
            "w+"
        ) as request:  # on the command line, all users of the machine would see its secrets
            asked = {"set": given.settings, "parent": os.getpid(), "caller": link.fd if link else 0}
            json.dump(asked | {"converted": given.converted(given.tables.values())}, request)
            request.seek(0)
            process = subprocess.Popen(
                command,
                bufsize=0,
                stdin=request,
                stdout=subprocess.PIPE,
                stderr=stderr,
                pass_fds=[link.fd] if link else [],
                env={"FOCUS_PYTHON": sys.executable, **os.environ},
                start_new_session=True,  # Ctrl-C in a debugger must not end the job
            )
        if link:
            link.started()
        yield process
    finally:
        if process:
            _stop(process)
        if link:
            link.close()
        if process:
            with contextlib.suppress(subprocess.TimeoutExpired):  # an environment can need long to close
                process.wait(0.5)


def _follow(process: subprocess.Popen[bytes]) -> dict[str, Any] | None:
    """Shows the events of the program, and returns its result if it gives one."""
    assert process.stdout
    bar = Bar()
    try:
        for event in _events(process.stdout):
            if "progress" in event:
                bar.show(**event["progress"])
            elif "note" in event:
                bar.say(event["note"])
            elif "warning" in event:
                bar.end()
                print("warning:", _in_python(event["warning"]), file=sys.stderr, flush=True)
            else:
                return event
    finally:
        bar.end()
    return None


def _events(pipe: IO[bytes]) -> Iterator[dict[str, Any]]:
    rest = b""
    while _caller.wait(pipe, None) and (chunk := pipe.read(1 << 16)):
        *lines, rest = (rest + chunk).split(b"\n")
        yield from map(json.loads, lines)


def _in_python(text: str) -> str:
    for flag, words in _IN_PYTHON:
        text = re.sub(flag, words, text)
    return _tasks.by_position(text)


def _stop(process: subprocess.Popen[bytes]) -> None:
    assert process.stdout
    process.terminate()
    _ending.append(process)
    process.stdout.close()


@atexit.register
def _await_ending() -> None:
    for process in list(_ending):
        try:
            process.wait(60)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        with contextlib.suppress(ValueError):  # another thread has waited too
            _ending.remove(process)
