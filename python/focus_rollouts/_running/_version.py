"""Makes sure that the package and the program have the same version, so that neither needs code for another one."""

import importlib
import re
import subprocess

from .._protocol._wire import JobError

_REFUSED = 2  # the exit code of the program


def _own() -> str:
    return str(importlib.import_module("focus_rollouts").__version__)  # the package imports this module first


def flag() -> str:
    """Returns the flag for each command of the program. A program of another version refuses it."""
    return f"--package-version={_own()}"


def explain_refusal(program: str, status: int) -> None:
    """Raises `JobError` if a command has ended with this status because of `flag`. Only a refusal costs a process."""
    if status != _REFUSED:
        return
    done = subprocess.run(
        [program, "version"], stdin=subprocess.DEVNULL, capture_output=True, errors="replace", check=False
    )
    if found := re.search(r"^focus (\d[^\s+,]*)", done.stdout, re.MULTILINE):
        require(f"the program {program}", found[1])


def require(program: str, version: str) -> None:
    """Raises `JobError` unless the package has this version. program: how the message names the other side."""
    if version != _own():
        raise JobError(
            f"the package focus_rollouts has the version {_own()}, and {program} has {version}: "
            "install both together, with `pip install .` in a clone of focus. "
            "If program= or FOCUS names your own build, build it again from that clone"
        )
