"""The task in the column `info`. The rows of a group share it, and it can refer to large values that are stored once."""

from __future__ import annotations

import copy
import functools
import json
import pathlib
import weakref
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, Self

type Json = dict[str, Any]
type Resolver = Callable[[Json], Json]
"""Returns the whole task for one that has references."""

ONCE = 6
"""The format of a run that stores large values once."""

_START = '{"task":'
_DECODER = json.JSONDecoder()

OPENED: dict[pathlib.Path, Resolver] = {}
"""The runs that this process has opened. A hash names the same value in each, so any that has the file will do."""

IN_TABLES: weakref.WeakKeyDictionary[object, tuple[Json, Resolver]] = weakref.WeakKeyDictionary()
"""The stored task of each group in the table of a batch, with the way to its values. The run may be on another machine."""


class WholeTask:
    """A task with its large values, which `read` gets when they are needed.

    A pickle has the values, and not the way to them: another machine may not reach the folder.
    """

    def __init__(self, read: Callable[[], Json]) -> None:
        self.read = functools.cache(read)

    @functools.cached_property
    def text(self) -> str:
        """The task as JSON."""
        return json.dumps(self.read(), ensure_ascii=False, separators=(",", ":"))

    def __reduce__(self) -> tuple[Any, ...]:
        return _in_memory, (self.read(),)

    def __deepcopy__(self, _: object) -> Self:
        return self


def _in_memory(task: Json) -> WholeTask:
    return WholeTask(lambda: task)


class _Info(str):
    """The text of an `info` that knows its whole task. It compares, prints and becomes JSON as a plain one does."""

    task: WholeTask


class Head(NamedTuple):
    """The text of an `info` up to the end of its task, with that task as it is stored and as a whole."""

    text: str
    stored: Json
    whole: WholeTask


def from_opened_run(stored: Json) -> Json:
    for task, resolve in list(IN_TABLES.values()):
        if task == stored:
            return resolve(stored)
    names = [functools.reduce(dict.__getitem__, place, stored)["sha256"] for place in stored["large"]]
    for folder, resolve in list(OPENED.items()):
        if all((folder / "columns" / name).is_file() for name in names):
            return resolve(stored)
    raise ValueError(
        f"the training sequence refers to columns/{names[0]}, and no run that this process has opened has that file: call Run(folder) first"
    )


class Tasks:
    """Reads the tasks of rows. The rows of a group stand together, so it parses each task once, and keeps only the last."""

    def __init__(self, resolve: Resolver = from_opened_run) -> None:
        self._resolve = resolve
        self._last: Head | None = None

    def head(self, text: str) -> Head:
        last = self._last
        if last and last.text and text.startswith(last.text):
            return last
        if text.startswith(_START + "{"):
            stored, end = _DECODER.raw_decode(text, len(_START))
        else:  # another program has written the row
            stored, end = json.loads(text).get("task", {}), 0
        resolve = self._resolve
        head = Head(text[:end], stored, WholeTask(lambda: resolve(stored) if "large" in stored else stored))
        self._last = head
        return head

    def shared_info(self, text: str) -> Json:
        """Parses an `info`. Its task is whole, and belongs to all rows of the group, so it must not be changed."""
        head = self.head(text)
        found: Json = json.loads(_START + "null" + text[len(head.text) :] if head.text else text)
        found["task"] = head.whole.read()
        return found

    def attached(self, text: str) -> str:
        """Returns the text of an `info`, with the way to the values that it refers to."""
        head = self.head(text)
        if "large" not in head.stored:
            return text
        info = _Info(text)
        info.task = head.whole
        return info

    def repeated(self, text: str, whole: str = "") -> str:
        """Returns the text of an `info` with values in place of its references.

        whole: the JSON of the whole task, if the caller has it as the job wrote it.
        """
        head = self.head(text)
        return _START + (whole or head.whole.text) + text[len(head.text) :] if "large" in head.stored else text


def resolved(stored: Json, read: Callable[[str], bytes]) -> Json:
    """Returns a task with values in place of its references. read: gets a hash."""
    task = copy.deepcopy(stored)
    # Only this list says what is a reference. A value of the user can look like one.
    for *parents, name in task.pop("large"):
        holder = functools.reduce(dict.__getitem__, parents, task)
        holder[name] = json.loads(read(holder[name]["sha256"]))
    return task


_OF_OPENED_RUNS = Tasks()


def whole_task(text: str) -> Json:
    """Returns the task of an `info` that has references. The copy shares its texts, so a document is in memory once."""
    task = text.task if isinstance(text, _Info) else _OF_OPENED_RUNS.head(text).whole
    return copy.deepcopy(task.read())


def stored_info(row: Mapping[str, Any]) -> Json:
    """Parses the column `info` of a training sequence. Large columns of its task stay references, so it reads no file."""
    found: Json = json.loads(row["info"])
    return found
