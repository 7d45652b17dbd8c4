"""Calls the commands of focus that read a run, so that Python has their figures and computes none."""

from __future__ import annotations

import os
import pathlib
import re
import subprocess
import sys
from collections.abc import Mapping

from .._protocol._wire import JobError
from .._running import _program, _version

_viewers: dict[pathlib.Path, tuple[subprocess.Popen[str], str]] = {}


def call(command: str, run: pathlib.Path, flags: Mapping[str, object]) -> subprocess.CompletedProcess[str]:
    """Runs a command to its end. A flag that is None or False is left out."""
    given = [f"--{name}={value}" for name, value in flags.items() if value is not None and value is not False]
    done = subprocess.run(
        [_program.find(None), command, _version.flag(), *given, "--", str(run)],
        env={"FOCUS_PYTHON": sys.executable, **os.environ},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        errors="replace",
        check=False,
    )
    if done.returncode:
        raise _failure(command, done.stderr, done.returncode)
    return done


def view(run: pathlib.Path, port: int, wait: bool | None) -> str:
    run = run.resolve()
    if run in _viewers:
        process, address = _viewers[run]
        has_other_port = port and f":{port}/" not in address
        if has_other_port or process.poll() is not None:
            end_viewer(run)
    if run not in _viewers:
        _viewers[run] = _start_viewer(run, port)
    process, address = _viewers[run]
    if wait is None:
        wait = _is_script_in_terminal()
    key = os.environ.get("FOCUS_VIEW_KEY")
    shown = address.replace(f"?key={key}", "?key=$FOCUS_VIEW_KEY") if key else address  # the line can end up in a log
    print(f"open {shown}" + " (press Ctrl-C to go on)" * wait, file=sys.stderr)
    if wait:
        try:
            process.wait()
        except KeyboardInterrupt:
            end_viewer(run)
    return address


def end_viewer(run: pathlib.Path) -> None:
    process, _ = _viewers.pop(run)
    process.terminate()
    process.communicate()


def _is_script_in_terminal() -> bool:
    """Such a script would end, and its viewer with it, before anybody has opened the page."""
    is_interactive = hasattr(sys, "ps1") or sys.flags.interactive
    return not is_interactive and os.isatty(0) and os.isatty(2)


def _start_viewer(run: pathlib.Path, port: int) -> tuple[subprocess.Popen[str], str]:
    flags = [_version.flag(), f"--addr=127.0.0.1:{port}", f"--parent={os.getpid()}"]
    process = subprocess.Popen(
        [_program.find(None), "view", *flags, "--", str(run)],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        encoding="utf-8",
        errors="replace",
        start_new_session=True,  # or the interruption of a later cell would end it
    )
    assert process.stderr
    said = ""
    for line in process.stderr:
        if found := re.match(r"open (http\S+)", line):
            return process, found[1]
        said += line
    process.stderr.close()
    raise _failure("view", said, process.wait())


def _failure(command: str, said: str, status: int) -> JobError:
    _version.explain_refusal(_program.find(None), status)
    return JobError(said.strip().removeprefix("focus: ") or f"focus {command} ended with the status {status}")
