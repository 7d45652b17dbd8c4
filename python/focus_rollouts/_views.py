"""Reads the record batch of a group: as Python objects, or as views whose values for each token stay in Arrow's memory."""

from __future__ import annotations

import dataclasses
import itertools
import json
from typing import Any

import numpy as np
import pyarrow as pa

from ._protocol._large import IN_TABLES, Json, Resolver, Tasks
from ._rows._pictures import File, with_files
from .row import Row
from .run import _rows_of, _with_added_keys

_MAX_COLUMN_BYTES = 2**31 - 1  # Arrow's offsets have 32 bits

_OF_TOKENS = (
    "token_ids",
    "sampled_mask",
    "loss_mask",
    "logprobs",
    "anchor_logprobs",
    "advantages",
    "weights",
    "teacher_logprobs",
)


@dataclasses.dataclass(frozen=True, eq=False)
class SentGroup:
    """A group as the job has sent it.

    task: the JSON of its whole task if that has large values, to which the rows only refer. Otherwise it is empty.
    keeps_references: says that `info` keeps these references in a table.
    files: those of its pictures, by their hashes.
    """

    record: pa.RecordBatch
    task: bytes
    keeps_references: bool
    files: dict[str, File]

    def __len__(self) -> int:
        return int(self.record.num_rows)

    @property
    def repeats_task(self) -> bool:
        return bool(self.task) and not self.keeps_references

    def resolver(self) -> Resolver:
        text = self.task  # rows keep the function, so it must not keep the batch

        def resolve(_: Json) -> Json:
            return dict(json.loads(text))

        return resolve

    def rows(self) -> list[Row]:
        return self._with_files(list(_rows_of(self.record, Tasks(self.resolver()))))

    def views(self) -> list[Row]:
        return self._with_files(viewed_rows(self.record, Tasks(self.resolver())))

    def _with_files(self, rows: list[Row]) -> list[Row]:
        return [with_files(row, self.files.__getitem__) for row in rows] if self.files else rows

    def check_size(self) -> None:
        """Refuses a group whose `chunk` Arrow cannot hold."""
        size = self.record["info"].nbytes + len(self) * len(self.task)
        if self.repeats_task and size > _MAX_COLUMN_BYTES:
            raise ValueError(
                f"the {len(self)} training sequences of task {self.record['task_id'][0]} repeat its columns, which takes "
                f"{size / 2**30:.1f} GiB, and a chunk of a table holds 2 GiB: use batch.views() or batch.arrays(), "
                "or start a new run without `output.large_columns: repeat`"
            )

    def chunk(self) -> pa.RecordBatch:
        """Returns the group as a chunk of `Batch.table`."""
        record = self.record
        if not self.task:
            return record
        tasks = Tasks(self.resolver())
        if self.keeps_references:
            IN_TABLES[self] = tasks.head(record["info"][0].as_py()).stored, self.resolver()
            return record
        whole = self.task.decode()
        infos = pa.array(tasks.repeated(text, whole) for text in record["info"].to_pylist())
        columns = [infos if name == "info" else record[name] for name in record.schema.names]
        return pa.RecordBatch.from_arrays(columns, schema=record.schema)


def picture_hashes(record: pa.RecordBatch) -> set[str]:
    if "pictures" not in record.schema.names:
        return set()
    return set(record["pictures"].flatten().field("sha256").to_pylist())


def viewed_rows(record: pa.RecordBatch, tasks: Tasks | None = None) -> list[Row]:
    """Returns the rows of a record batch of `samples`, as `Group.views` describes them."""
    names = record.schema.names
    columns: dict[str, list[Any]] = {name: _cells(record[name]) for name in _OF_TOKENS if name in names}
    columns["messages"] = [None] * record.num_rows
    if "arrays" in names:
        columns["arrays"] = [array_entries(cell.values) for cell in record["arrays"]]
    columns |= {name: record[name].to_pylist() for name in names if name not in columns}
    rows = (dict(zip(columns, cells, strict=True)) for cells in zip(*columns.values(), strict=True))
    tasks = tasks or Tasks()
    return [row | {"info": tasks.attached(row["info"])} for row in _with_added_keys(rows, record.schema, tasks)]


def array_entries(entries: pa.StructArray) -> list[dict[str, Any]]:
    """Returns a cell of the column `arrays`, with views as the `data` and the `offsets` of each entry."""
    if not len(entries):
        return []
    data = entries.field("data")
    _, ends, content = data.buffers()  # a scalar would be a copy
    bounds = np.frombuffer(ends, np.int32, len(data) + 1, 4 * data.offset).tolist()
    return [
        {
            **{key: entries.field(key)[at].as_py() for key in ("name", "dtype", "shape")},
            "data": memoryview(content[start:end]).toreadonly(),
            "offsets": entries.field("offsets")[at].values.to_numpy(),
        }
        for at, (start, end) in enumerate(itertools.pairwise(bounds))
    ]


def _cells(column: pa.ListArray) -> list[memoryview | None]:
    values = memoryview(column.values.to_numpy())
    bounds = itertools.pairwise(column.offsets.to_pylist())
    nulls = column.is_null().to_pylist()
    return [None if is_null else values[start:end] for (start, end), is_null in zip(bounds, nulls, strict=True)]
