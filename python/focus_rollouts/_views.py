"""Rows whose values for each token stay in the Arrow batch. As Python objects, they would take ten times the memory."""

from __future__ import annotations

import itertools
from typing import Any

import numpy as np
import pyarrow as pa

from ._protocol._large import Tasks
from .row import Row
from .run import _with_added_keys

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


def viewed_rows(record: pa.RecordBatch, tasks: Tasks | None = None) -> list[Row]:
    """Returns the rows of a record batch of `samples`, without their `messages`.

    A read-only `memoryview` stands for each list of T entries. The functions of `row` read it as they read a list, and
    `numpy.asarray` takes it without a copy. But it never equals a list, and it cannot be pickled.
    """
    names = record.schema.names
    columns: dict[str, list[Any]] = {name: _cells(record[name]) for name in _OF_TOKENS if name in names}
    columns["messages"] = [None] * record.num_rows
    if "arrays" in names:
        columns["arrays"] = [array_entries(cell.values) for cell in record["arrays"]]
    columns |= {name: record[name].to_pylist() for name in names if name not in columns}
    rows = (dict(zip(columns, cells, strict=True)) for cells in zip(*columns.values(), strict=True))
    return list(_with_added_keys(rows, record.schema, tasks or Tasks()))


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
