"""Puts the caller's own values into the rows and the `args` of a frame, in the place of their JSON."""

from __future__ import annotations

import contextlib
import copy
from collections.abc import Callable, Mapping
from typing import Any, Protocol

Row = dict[str, Any]

# Where focus looks for the truth of a row, in the order of dataset/taskfile/columns.go.
TRUTHS = (
    "reward_model.ground_truth",
    "reward_spec.ground_truth",
    "ground_truth",
    "truth",
    "answer",
    "final_answer",
    "solution",
    "label",
    "target",
    "expected_answer",
    "output",
)


class Arguments(Protocol):
    """The `args` that the caller has kept. focus_rollouts/_arguments.py describes the methods."""

    def restore(self, path: str, args: Row) -> Row: ...

    def has_stand_ins(self) -> bool: ...


def restore_args(frame: dict[str, Any], arguments: Arguments) -> None:
    """Changes the frame `load`."""
    # Release 0.6.0 passed JSON. It refused a value that has none, so a job with such a value only reuses its run.
    if frame.get("args") and (not frame.get("legacy", {}).get("args_as_json") or arguments.has_stand_ins()):
        frame["args"] = arguments.restore(frame["path"], frame["args"])


def restore(frame: dict[str, Any], values_at: Callable[[str], Mapping[str, Any]]) -> None:
    """Changes a frame. values_at returns the columns of a task that differ from their JSON, by the task's origin."""
    for part in frame.get("samples") or [frame]:
        own = values_at(part["origin"]) if "origin" in part else None
        row = row_in(part) if own else None
        if not own or not row:
            continue
        restored = {name: visible(copy.deepcopy(value), row[name]) for name, value in own.items() if name in row}
        given = part["input"] if part.get("op") == "begin" else part
        if "truth" in given and "earlier" not in given:  # an estimator of release 0.6.0 got the truth as JSON
            given["truth"] = copy.deepcopy(truth_of(given, {**row, **restored}))
        row.update(restored)


def row_in(part: dict[str, Any]) -> Any:
    """Returns the row of a sample, or of a frame for an environment, a program or a method."""
    if part.get("op") == "play":
        return part["args"].get("row")
    if part.get("op") == "begin":
        given = part["input"]
        return given["news"].get("start", {}).get("row") if "news" in given else given.get("row")
    return part.get("row")


def visible(own: Any, sent: Any) -> Any:
    """Removes the members that focus has left out, such as those that `player.columns` does not list."""
    if isinstance(own, dict) and isinstance(sent, dict):
        for key in [key for key in own if isinstance(key, str)]:
            if key in sent:
                visible(own[key], sent[key])
            else:
                del own[key]
    return own


def truth_of(sample: dict[str, Any], restored: Row) -> Any:
    """Returns the caller's value at the place from which focus has taken the truth."""
    sent = sample["row"]
    names = [sample["truth_column"]] if sample.get("truth_column") else TRUTHS
    for spell in (str, lambda name: name.strip().lower()):
        columns = {spell(column): column for column in sent}
        for name in names:
            column, *path = [name] if spell(name) in columns else name.split(".")
            if spell(column) not in columns:
                continue
            with contextlib.suppress(LookupError, TypeError, ValueError, AttributeError):  # the row has no such place
                column = columns[spell(column)]
                as_sent, own = member(sent[column], path), member(restored[column], path)
                if as_sent == sample["truth"] and own is not None:
                    return own
    return sample["truth"]


def member(value: Any, path: list[str]) -> Any:
    for name in path:
        if isinstance(value, Mapping):
            value = value[name if name in value else int(name)]
        elif isinstance(value, (list, tuple)):
            value = value[int(name)]
        else:
            value = getattr(value, name)
    return value
