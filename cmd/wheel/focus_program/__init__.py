"""The command `focus` of an installation with pip."""

import importlib.metadata
import os
import signal
import sys


def main() -> None:
    """Becomes the program, which then runs rewards and environments in this Python."""
    program = str(importlib.metadata.distribution("focus-rollouts").locate_file("focus_program/focus"))
    os.environ.setdefault("FOCUS_PYTHON", sys.executable)
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # Python ignores it, and the program would inherit that
    os.execv(program, [program, *sys.argv[1:]])
