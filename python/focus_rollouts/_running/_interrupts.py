"""Lets Ctrl-C in a call that waits for a job say how to go on, in place of the frames of that wait."""

from __future__ import annotations

import functools
import os
import sysconfig
from collections.abc import Callable, Mapping
from types import TracebackType
from typing import Any

_PACKAGES = os.path.dirname(os.path.dirname(os.path.dirname(__file__)))
_OUR_FOLDERS = tuple(os.path.join(_PACKAGES, name, "") for name in ("focus_rollouts", "focus_worker"))


def explained[**P, T](advice: Callable[..., str]) -> Callable[[Callable[P, T]], Callable[P, T]]:
    """Returns a decorator. advice gets the positional arguments of the call, and its keywords as one dict before them."""

    def decorate(function: Callable[P, T]) -> Callable[P, T]:
        @functools.wraps(function)
        def call(*args: P.args, **keywords: P.kwargs) -> T:
            try:
                return function(*args, **keywords)
            except KeyboardInterrupt as interrupt:
                # A note shows only if the program does not catch the exception.
                if note := advice(keywords, *args):
                    interrupt.add_note(note)
                interrupt.__traceback__ = _frames_of_user(interrupt.__traceback__)
                interrupt.__suppress_context__ = True
                raise  # without an argument, it does not add this frame

        return call

    return decorate


def after_play(keywords: Mapping[str, Any], *_: object) -> str:
    """Says how to go on after `play`."""
    call = "The same call without replace=True" if keywords.get("replace") else "The same call"
    if out := keywords.get("out"):
        return f"focus has stopped the run in {os.fspath(out)}. {call} continues it."
    return f"focus has stopped the run. {call} starts a new one, which reuses the replies that the model has given."


def after_job(_: Mapping[str, Any], job: Any, *__: object) -> str:
    """Says how to go on after a method of `Job`."""
    if job._trainer():
        return ""  # the user has called a trainer, which has its own way to resume
    advice = "The job runs until it is closed, so you can repeat the call."
    if job._run:
        advice += f" A new Job with out={os.fspath(job._run.path)!r} adds to its run, and takes a saved state_dict() as state=."
    return advice


def _frames_of_user(frames: TracebackType | None) -> TracebackType | None:
    """Returns the frames below those of focus. They show where a reward or a tool was, if one was interrupted."""
    kept = None
    while frames:
        file = frames.tb_frame.f_code.co_filename
        if file.startswith(_OUR_FOLDERS):
            kept = None
        elif not kept and not _is_standard(file):
            kept = frames
        frames = frames.tb_next
    return kept


def _is_standard(file: str) -> bool:
    return file.startswith((sysconfig.get_path("stdlib"), "<frozen ")) and "-packages" not in file
