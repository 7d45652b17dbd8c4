"""Keeps the owner of a run with workers from making sandboxes. It only loads the user's code, and tries `reset`."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager

ADVICE = (
    "The coordinator of a run with workers needs a sandbox only because this code uses one while it is loaded or lists its tasks. "
    "Move that use into `reset` or the reward"
)


def is_owner() -> bool:
    return "FOCUS_SANDBOX_ELSEWHERE" in os.environ and "focus_worker.runtime.calls" in sys.modules


def refuse_unless_loading() -> None:
    """Ends a call that the workers repeat anyway."""
    calls = sys.modules["focus_worker.runtime.calls"]
    frame = calls.FRAME.get({})
    releases = calls.Call.running and calls.Call.running.releases
    if frame.get("op") not in ("load", "tasks") or releases:
        frame["elsewhere"] = True
        raise calls.Elsewhere("the owner of a run with workers makes no sandbox")


@contextmanager
def needed() -> Iterator[None]:
    """Lets the owner open a sandbox after all, because its tasks or tools may depend on what runs there."""
    refuse_unless_loading()
    blame = sys.modules["focus_worker.runtime.blame"]
    try:
        yield
    except blame.JobError as error:
        error.args = (f"{error}\n{ADVICE}",)
        raise
