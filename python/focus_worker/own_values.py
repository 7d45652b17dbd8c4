"""Replaces the JSON in a frame's rows and `args` by the original Python values, if the worker runs in the user's process."""

from __future__ import annotations

import contextlib
import copy
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Protocol

if TYPE_CHECKING:
    from .methods.messages import CreditInput
    from .runtime.frames import Frame
    from .runtime.messages import Sample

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
    """The `args` that the user has passed to Job. focus_rollouts/_settings/_arguments.py describes the methods."""

    def restore(self, path: str, args: dict[str, Any]) -> dict[str, Any]: ...


def restore_args(frame: Frame, arguments: Arguments) -> None:
    """Puts the original values into the `args` of a frame `load`."""
    if frame.get("args"):
        frame["args"] = arguments.restore(frame["path"], frame["args"])


def restore(frame: Frame, values_at: Callable[[str], Mapping[str, object]]) -> None:
    """Puts the original values into each row of a frame.

    values_at(origin) has a task's columns that differ from their JSON.
    """
    for sample in frame.get("samples", ()):
        if "origin" in sample and (own := values_at(sample["origin"])):
            restore_row(sample["row"], own, sample)
    if "origin" in frame and (own := values_at(frame["origin"])):
        restore_row(row_in(frame), own, frame["input"] if frame["op"] == "begin" else None)


def restore_row(row: dict[str, object] | None, own: Mapping[str, object], scored: Sample | CreditInput | None) -> None:
    """Puts the original values into one row. If the row belongs to an input with a `truth`, that is restored too."""
    if not row:
        return
    restored = {name: visible(copy.deepcopy(value), row[name]) for name, value in own.items() if name in row}
    if scored and "truth" in scored:
        scored["truth"] = copy.deepcopy(truth_of(scored, {**row, **restored}))
    row.update(restored)


def row_in(frame: Frame) -> Any:
    """Returns the row in a frame for an environment, a program or a method, or None."""
    if frame["op"] == "play":
        return frame["args"].get("row")
    if frame["op"] == "begin":
        given = frame["input"]
        return given["news"].get("start", {}).get("row") if "news" in given else given.get("row")
    return frame.get("row")


def visible(own: object, sent: object) -> object:
    """Removes from an original value the keys that focus has not sent, such as columns that `player.columns` does not list."""
    if isinstance(own, dict) and isinstance(sent, dict):
        for key in [key for key in own if isinstance(key, str)]:
            if key in sent:
                visible(own[key], sent[key])
            else:
                del own[key]
    return own


def truth_of(sample: Sample | CreditInput, restored: Mapping[str, object]) -> object:
    """Returns the original value at the place in the row from which focus has taken the truth."""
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


def member(value: object, path: list[str]) -> object:
    for name in path:
        if isinstance(value, Mapping):
            value = value[name if name in value else int(name)]
        elif isinstance(value, (list, tuple)):
            value = value[int(name)]
        else:
            value = getattr(value, name)
    return value
