"""What a job gives its trainer."""

from __future__ import annotations

import functools
import json
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, overload

import pyarrow as pa

from ._protocol._large import ONCE, Json, Resolver, Tasks
from ._reading._stored import episodes_of
from ._reading._summary import counted
from ._rows._pictures import File, with_files
from ._views import array_entries, viewed_rows
from .named import _decoded
from .row import Row
from .run import _rows_of
from .scoring import Episode

if TYPE_CHECKING:
    from ._protocol._messages import Step

_TASK = b"focus.task."


class Batch(Sequence[list[Row]]):
    """A sequence of groups, as `Job.batch` and `Job.play` return it. Each group is a list of `Row`.

    The training sequences of a group become Python objects when you first read that group. `table` and `arrays` copy nothing, except the large columns of tasks, which `output.large_columns: once` avoids.

    stream: The Arrow IPC stream that the job has sent.
    metrics: Numbers for a logger, such as `reward/mean` and `staleness/max`.
    bound: What kept the batch from coming sooner, as `by`, `reason`, `share`, `key` and `advice`. `by` is `trainer` if the job runs ahead and the trainer hardly waited. It is empty if nothing was measured.
    version: The name of the newest weights.
    """

    def __init__(self, stream: pa.Buffer) -> None:
        reader = pa.ipc.open_stream(stream)
        step: Step = json.loads(reader.schema.metadata[b"focus.step"])
        keys = reader.schema.metadata
        self._figures: str = keys.pop(b"focus.figures", b"").decode()  # for `Job._play_group`
        # The job sends a task with large values once, and its rows have references.
        self._tasks = {int(key.removeprefix(_TASK)): keys.pop(key) for key in list(keys) if key.startswith(_TASK)}
        self._keeps_references = keys.get(b"focus.format") == b"%d" % ONCE
        lost_keys = self._tasks or self._figures
        self._records = [record.replace_schema_metadata(keys) for record in reader] if lost_keys else list(reader)
        self._groups: dict[int, list[Row]] = {}
        self._files: dict[str, File] = {}
        self._table = pa.Table.from_batches(self._records, reader.schema.with_metadata(keys))
        self.metrics: dict[str, float] = step["metrics"] or {}
        self.bound: dict[str, Any] = dict(step.get("bound", {}))
        self.version: str = step["version"]

    def __setstate__(self, state: dict[str, Any]) -> None:
        if "_table" not in state:  # a pickle of release 0.6.0 or earlier
            earlier = {"_files": {}, "_tasks": {}, "_keeps_references": False, "bound": {}}
            state = {**earlier, "_table": state["table"], **state}
        vars(self).update(state)

    @functools.cached_property
    def table(self) -> pa.Table:
        """All training sequences as an Arrow table, with one chunk for each group."""
        if self._keeps_references or not self._tasks:
            return self._table
        return pa.Table.from_batches(map(self._record, range(len(self))), self._table.schema)

    def _record(self, at: int) -> pa.RecordBatch:
        """Returns a group in which each row has the whole task."""
        record = self._records[at]
        if at not in self._tasks:
            return record
        tasks = Tasks(self._resolver(at))
        infos = pa.array(tasks.repeated(text, self._tasks[at]) for text in record["info"].to_pylist())
        columns = [infos if name == "info" else record[name] for name in record.schema.names]
        return pa.RecordBatch.from_arrays(columns, schema=record.schema)

    def _resolver(self, at: int) -> Resolver:
        text = self._tasks.get(at, b"")  # rows keep the function, so it must not keep the batch

        def resolve(_: Json) -> Json:
            return dict(json.loads(text))

        return resolve

    def _find_pictures(self, file_of: Callable[[str], File]) -> None:
        """Gives each picture its file now, so that a pickle also has the pictures of groups that nobody has read."""
        if "pictures" in self._table.column_names:
            hashes = {
                name for chunk in self._table["pictures"].chunks for name in chunk.flatten().field("sha256").to_pylist()
            }
            self._files = {name: file_of(name) for name in hashes}

    def __repr__(self) -> str:
        parts = [counted(len(self), "group"), counted(self._table.num_rows, "training sequence")]
        if "reward/mean" in self.metrics:
            parts.append(f"mean reward {self.metrics['reward/mean']:.3f}")
        return f"<Batch of version {self.version}: {', '.join(parts)}>"

    def __len__(self) -> int:
        return len(self._records)

    @overload
    def __getitem__(self, index: int) -> list[Row]: ...
    @overload
    def __getitem__(self, index: slice) -> list[list[Row]]: ...
    def __getitem__(self, index: int | slice) -> list[Row] | list[list[Row]]:
        at = range(len(self))[index]
        if isinstance(at, range):
            return [self[i] for i in at]
        if at not in self._groups:
            tasks = Tasks(self._resolver(at))
            rows = list(_rows_of(self._records[at], tasks))
            if at in self._tasks and not self._keeps_references:
                for row in rows:
                    row["info"] = tasks.repeated(row["info"], self._tasks[at])
            self._groups[at] = [with_files(row, self._files.__getitem__) for row in rows] if self._files else rows
        return self._groups[at]

    def _viewed(self) -> list[list[Row]]:
        """Returns the groups as `viewed_rows` gives them."""
        groups = (viewed_rows(record, Tasks(self._resolver(at))) for at, record in enumerate(self._records))
        return [[with_files(row, self._files.__getitem__) for row in rows] for rows in groups]

    def rows(self) -> list[Row]:
        """Returns the training sequences of all groups."""
        return [row for group in self for row in group]

    def episodes(self) -> Iterator[Episode]:
        """Yields the `Episode` of each rollout, as `Run.episodes` does."""
        return (one for at, record in enumerate(self._records) for one in episodes_of([record], self._resolver(at)))

    def arrays(self, column: str) -> list[Any]:
        """Returns one read-only NumPy array for each training sequence, or None where a sequence has no value.

        column: A column such as `token_ids`, or a named array such as `routed_experts`. For `sampling_mask`, each entry is a `Sets`.
        """
        if column in self._table.column_names:
            return [cell.values.to_numpy() if cell.is_valid else None for cell in self._table[column]]
        found = [_array(cell.values, column) for cell in self._table["arrays"]]
        if all(array is None for array in found) and any(len(cell) for cell in self._table["token_ids"]):
            raise KeyError(
                f"{column} is no column, and no training sequence of the batch has such an array: see the keys arrays and teacher.top_k of the job"
            )
        return found


def _array(entries: pa.StructArray, name: str) -> Any:
    return next((_decoded(entry) for entry in array_entries(entries) if entry["name"] == name), None)
