"""What a job gives its trainer."""

from __future__ import annotations

import functools
import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Self, overload

import numpy as np
import pyarrow as pa

from ._protocol._large import ONCE
from ._reading._stored import episodes_of
from ._reading._summary import counted
from ._rows._group import Group, viewed
from ._rows._pictures import File
from ._views import SentGroup, array_entries, picture_hashes
from .named import _decoded
from .row import Row
from .scoring import Episode

if TYPE_CHECKING:
    from ._protocol._messages import Step

_TASK = b"focus.task."


class Batch(Sequence[Group]):
    """A sequence of groups, as `Job.batch` and `Job.play` return it. Each `Group` is a list of `Row`.

    A batch takes about 22 bytes for each token, and eight times as much once you read its rows. `pack`, `gae`, the converters,
    `views`, `arrays` and `table` read no rows, so they save that memory.

    In a row, the column `info` has the whole task. In a view or a table, it has only a reference to each large column,
    such as a document. The function `info` gives the values of these references.

    stream: The Arrow IPC stream that the job has sent.
    metrics: Numbers for a logger, such as `reward/mean` and `staleness/max`.
    bound: What kept the batch from coming sooner, as `by`, `reason`, `share`, `key` and `advice`. `by` is `trainer` if the job runs ahead and the trainer hardly waited. It is empty if nothing was measured.
    version: The name of the newest weights.
    """

    _updates = 0  # The number of weight updates before the batch. Pickles of releases before 0.9.0 lack it.

    def __init__(self, stream: pa.Buffer) -> None:
        reader = pa.ipc.open_stream(stream)
        step: Step = json.loads(reader.schema.metadata[b"focus.step"])
        keys = reader.schema.metadata
        figures = keys.pop(b"focus.figures", b"").decode()
        # The job sends a task with large values once, and its rows have references.
        tasks = {int(key.removeprefix(_TASK)): keys.pop(key) for key in list(keys) if key.startswith(_TASK)}
        keeps_references = keys.get(b"focus.format") == b"%d" % ONCE
        records = [record.replace_schema_metadata(keys) for record in reader] if tasks or figures else list(reader)
        self._schema = reader.schema.with_metadata(keys)
        self._sent = [SentGroup(one, tasks.get(at, b""), keeps_references, {}) for at, one in enumerate(records)]
        texts = figures.split("\n") if figures else [""] * len(records)
        self._groups = [Group._unread(sent, text) for sent, text in zip(self._sent, texts, strict=True)]
        self._updates = step["updates"]
        self.metrics: dict[str, float] = step["metrics"] or {}
        self.bound: dict[str, Any] = dict(step.get("bound", {}))
        self.version: str = step["version"]

    @classmethod
    def join(cls, batches: Iterable[Batch]) -> Self:
        """Returns one batch with the groups of all, and copies nothing. It has no `metrics`: `Job.record_step` returns them.

        batches: At least one batch, such as the results of `Job.play` across updates.
        """
        parts = list(batches)
        if not all(isinstance(part, Batch) for part in parts):
            raise TypeError("join takes a list of batches. `pack`, `gae` and `record_step` also take a list of groups")
        if not parts:
            raise ValueError("there is no batch to join")
        newest = max(parts, key=lambda part: part._updates)
        joined = cls.__new__(cls)
        joined._schema = newest._schema
        joined._sent = [sent for part in parts for sent in part._sent]
        joined._groups = [group for part in parts for group in part]
        joined._updates = newest._updates
        joined.metrics = {}
        joined.bound = {}
        joined.version = newest.version
        return joined

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state if "_sent" in state else _of_earlier_release(state))
        vars(self).pop("table", None)  # making it anew lets `info` find its large columns

    @functools.cached_property
    def table(self) -> pa.Table:
        """All training sequences as an Arrow table, with one chunk for each group."""
        for sent in self._sent:
            sent.check_size()
        return pa.Table.from_batches([sent.chunk() for sent in self._sent], self._schema)

    def _find_pictures(self, file_of: Callable[[str], File]) -> None:
        """Gives each picture its file now, so that a pickle also has the pictures of groups that nobody has read."""
        shared = functools.cache(file_of)
        for sent in self._sent:
            sent.files.update({name: shared(name) for name in picture_hashes(sent.record)})

    def __repr__(self) -> str:
        parts = [counted(len(self), "group"), counted(sum(map(len, self._sent)), "training sequence")]
        if "reward/mean" in self.metrics:
            parts.append(f"mean reward {self.metrics['reward/mean']:.3f}")
        return f"<Batch of version {self.version}: {', '.join(parts)}>"

    def __len__(self) -> int:
        return len(self._groups)

    @overload
    def __getitem__(self, index: int) -> Group: ...
    @overload
    def __getitem__(self, index: slice) -> list[Group]: ...
    def __getitem__(self, index: int | slice) -> Group | list[Group]:
        return self._groups[index]

    def rows(self) -> list[Row]:
        """Returns the training sequences of all groups."""
        return [row for group in self for row in group]

    def views(self) -> list[Row]:
        """Returns the training sequences of all groups without copying their tokens, as `Group.views` does."""
        return viewed(self)

    def episodes(self) -> Iterator[Episode]:
        """Yields the `Episode` of each rollout, as `Run.episodes` does."""
        return (one for sent in self._sent for one in episodes_of([sent.record], sent.resolver()))

    def arrays(self, column: str) -> list[Any]:
        """Returns one read-only NumPy array for each training sequence, or None where a sequence has no value.

        column: A column of lists such as `token_ids` or `span_version`, or a named array such as `routed_experts`. For `sampling_mask`, each entry is a `Sets`.
        """
        table = pa.Table.from_batches([sent.record for sent in self._sent], self._schema)
        if column in table.column_names:
            return _cells(table, column)
        found = [_array(cell.values, column) for cell in table["arrays"]]
        if all(array is None for array in found) and any(len(cell) for cell in table["token_ids"]):
            raise KeyError(
                f"{column} is no column, and no training sequence of the batch has such an array: see the keys arrays and teacher.top_k of the job"
            )
        return found


def _cells(table: pa.Table, name: str) -> list[Any]:
    column = table[name]
    if not pa.types.is_list(column.type) or pa.types.is_struct(column.type.value_type):
        raise ValueError(
            f"the column {name} has no lists of numbers or texts: read it from batch.views() or batch.table"
        )
    if not pa.types.is_string(column.type.value_type):
        return [cell.values.to_numpy() if cell.is_valid else None for cell in column]
    texts = [np.array(cell, np.str_) for cell in column.to_pylist()]
    for array in texts:
        array.flags.writeable = False
    return texts


def _array(entries: pa.StructArray, name: str) -> Any:
    return next((_decoded(entry) for entry in array_entries(entries) if entry["name"] == name), None)


def _of_earlier_release(state: dict[str, Any]) -> dict[str, Any]:
    """Returns the attributes for a pickle of a release before 0.9.0. Those up to 0.6.0 lack some of its keys."""
    tasks, read = state.get("_tasks", {}), state["_groups"]
    sent = [
        SentGroup(record, tasks.get(at, b""), state.get("_keeps_references", False), state.get("_files", {}))
        for at, record in enumerate(state["_records"])
    ]
    return {
        "_schema": state["_table" if "_table" in state else "table"].schema,
        "_sent": sent,
        "_groups": [Group(read[at]) if at in read else Group._unread(one, "") for at, one in enumerate(sent)],
        "metrics": state["metrics"],
        "bound": state.get("bound", {}),
        "version": state["version"],
    }
