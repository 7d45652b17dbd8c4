"""Shortens the line of metrics that a training prints. `state.log_history` and all other callbacks get every metric."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from transformers import PrinterCallback, ProgressCallback, TrainerCallback

# The names here are those of `Batch.metrics`.
_ALWAYS = {"success/mean", "turns/mean", "folds/count"}
# These count what has gone wrong or was left out, so they are printed unless they are 0.
_TROUBLES = {
    "dropped/failed",
    "dropped/outage",
    "dropped/stale",
    "dropped/zero_spread",
    "folds/cut",
    "folds/freed_nothing",
    "hacks",
    "loops/replies",
    "main/uncertain",
    "reward/left_out",
    "rollouts_failed",
    "truncated",
}


def shorten_printing(callbacks: Iterable[TrainerCallback]) -> None:
    """Lets the callbacks of transformers that print to the terminal print fewer of focus's metrics.

    They keep their class, because scripts remove them with `trainer.remove_callback(PrinterCallback)`.
    """
    for callback in callbacks:
        if type(callback) in (PrinterCallback, ProgressCallback):
            vars(callback)["on_log"] = functools.partial(_print_fewer, callback.on_log)


def _print_fewer(on_log: Callable[..., None], *args: Any, logs: Mapping[str, Any], **more: Any) -> None:
    on_log(*args, logs={name: value for name, value in logs.items() if _is_printed(name, value)}, **more)


def _is_printed(name: str, value: object) -> bool:
    # In an evaluation, TRL puts a prefix such as eval_ before each name.
    _, is_of_focus, own_name = name.partition("focus/")
    if not is_of_focus or name.removeprefix("eval_").startswith("rewards/"):
        return True
    # In a mixture, the name of a source stands before each name.
    names = {own_name, own_name.partition("/")[2]}
    return bool(names & _ALWAYS or names & _TROUBLES and value)
