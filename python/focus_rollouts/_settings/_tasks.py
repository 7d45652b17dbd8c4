"""Reads tasks that are Python objects: into a file for `tasks.path`, or into the rows of one call.

The file is named by its content, and is in a temporary folder that only this user can read. A process holds a shared
lock on its files until it ends. Files without a lock are deleted, so the files of a killed process do not pile up.
"""

from __future__ import annotations

import atexit
import contextlib
import glob
import hashlib
import itertools
import json
import math
import os
import pathlib
import re
import stat
import sys
import tempfile
from collections.abc import Iterable, Iterator, Mapping, Sized
from typing import IO, TYPE_CHECKING, Any

import pyarrow as pa

from .._protocol._wire import JobError
from ._values import SCALARS, Column

if TYPE_CHECKING:
    from datasets import Dataset

_DATA_ENDING = r"\.(jsonl?|ndjson|csv|tsv|parquet|arrow)(\.gz|\.zst)?"

_held: dict[pathlib.Path, IO[bytes]] = {}


class BadRows(JobError, TypeError):
    """Rows cannot be read. Callers of `Job.play` catch a TypeError, and callers of `Job` catch a JobError."""


class Table:
    """Reads one set of rows, and keeps the values that differ from their JSON."""

    def __init__(self) -> None:
        self.own: dict[int, dict[str, Any]] = {}  # by the line, from 1
        self._columns: dict[str, Column] = {}
        self._index: list[str] = []
        self.has_empty_cells = False  # the rows come from a table, and one has a null that may be a missing value

    def read(self, rows: Any) -> Iterator[dict[str, Any]]:
        """Yields each row for `json.dumps`."""
        _check_form(rows)
        if _is(rows, "pandas", "DataFrame"):
            self._index = [str(name) for name in rows.index.names if name is not None and name not in rows.columns]
        is_table = _is_table(rows)
        for index, record in enumerate(_of_table(rows)):
            row = _as_dict(record, index)
            for name, value in row.items():
                if type(value) not in SCALARS:
                    row[name] = self._convert(index, str(name), value)
            if is_table and not self.has_empty_cells:
                self.has_empty_cells = any(map(_is_null, row.values()))
            yield row

    def _convert(self, index: int, name: str, value: object) -> Any:
        if name not in self._columns:
            self._columns[name] = Column(name)
        column = self._columns[name]
        column.differs = False
        try:
            sent, own = column.split(value)
        except (TypeError, ValueError) as error:
            raise BadRows(f"tasks[{index}]: column {name}: {error}") from None
        except RecursionError:
            raise BadRows(f"tasks[{index}]: column {name}: the value contains itself: remove that reference") from None
        if column.differs:
            self.own.setdefault(index + 1, {})[name] = own
        return sent

    def warnings(self, *, has_objects: bool, has_files: bool) -> list[str]:
        """Names the columns that the job's Python code gets in another form."""
        texts = [f"tasks: the index {name} is no column. To use it, pass frame.reset_index()" for name in self._index]
        for name, column in self._columns.items():
            if column.for_all and (has_objects or has_files):
                texts.append(f"tasks: in the column {name}, {' and '.join(sorted(column.for_all))}")
            if column.for_files and has_files:
                kinds = ", ".join(sorted(column.for_files))
                texts.append(f"tasks: code in a file gets the column {name} as JSON. Only objects get: {kinds}")
        return texts


class Tables(dict[str, Table]):
    """The tables of one job, by the names that focus has for their files."""

    _calls = itertools.count(1)

    def values_at(self, origin: str) -> Mapping[str, Any]:
        """Returns the values that differ from their JSON, for an origin such as `call-3/rows.jsonl:7`."""
        file, _, line = origin.rpartition(":")
        # Thousands of calls can be open, so the table of a call is not searched for.
        if of_call := self.get("/".join(file.split("/")[-2:])):
            return of_call.own.get(int(line), {})
        for name, table in list(self.items()):
            if file.endswith(name):
                return table.own.get(int(line), {})
        return {}

    @contextlib.contextmanager
    def during_call(self, table: Table) -> Iterator[int]:
        """Keeps a table for one request, and yields the `call` of that request."""
        number = next(self._calls)
        name = f"call-{number}/rows.jsonl"
        self[name] = table
        try:
            yield number
        finally:
            del self[name]


def are_rows(value: object) -> bool:
    """Says whether a value of `tasks` is meant as the tasks themselves, and not as their paths or keys. `store` may still refuse it."""
    if _is(value, "datasets", "DatasetDict", "IterableDatasetDict") or _is(value, "polars", "LazyFrame"):
        return True
    if isinstance(value, Mapping):  # such as dataset[:2]
        return any(isinstance(value.get(name), list) for name in ("prompt", "messages", "question", "problem"))
    if isinstance(value, (str, bytes, os.PathLike)):
        return False
    if isinstance(value, (list, tuple)):
        return not _are_paths(value)
    return isinstance(value, Iterable) or isinstance(value, Sized) and hasattr(value, "__getitem__")


def store(rows: object, table: Table | None = None) -> str:
    """Returns the path of a file with the rows, which exists until this process ends. The same rows give the same path."""
    import fcntl

    _check_form(rows)
    if not isinstance(rows, Sized):
        raise BadRows(
            f"tasks: this {type(rows).__name__} has no length, so it may never end: pass a list, such as list(itertools.islice(tasks, 1000))"
        )
    table = table or Table()
    records = table.read(rows)
    folder = _private_folder()
    with _locked(folder):
        _delete_unused(folder)
        draft = folder / "draft"
        try:
            digest = _write(records, draft)
            ending = ".table.jsonl" if table.has_empty_cells else ".jsonl"
            path = folder / f"python-rows-{digest}{ending}"  # focus knows this form of name
            if not path.exists():
                draft.rename(path)
        finally:
            draft.unlink(missing_ok=True)
        if path in _held:
            _held[path].close()  # a cleaner of temporary files may have deleted that one
        _held[path] = path.open("rb")
        fcntl.flock(_held[path], fcntl.LOCK_SH)
    return str(path)


def by_position(message: str) -> str:
    """Replaces the files of `store` in a message of focus by what the user has passed, such as `tasks[3]`."""
    for path in list(_held):
        message = re.sub(
            rf"{re.escape(str(path))}(?::(\d+))?",
            lambda found: f"tasks[{int(found[1]) - 1}]" if found[1] else "`tasks`",
            message,
        )
    # `_are_paths` takes a lone word for a path.
    return re.sub(
        r"(?m)read tasks: stat ([\w-]+\.?): no such file or directory$",
        r'\g<0>. If it is a prompt, write tasks=[{"prompt": "\1"}]',
        message,
    )


def _is(value: object, module: str, *classes: str) -> bool:
    """Says whether a value has one of these classes, without importing their module: whoever has such a value has imported its module."""
    return any(isinstance(value, getattr(sys.modules.get(module), name, ())) for name in classes)


def _are_paths(entries: list[Any] | tuple[Any, ...]) -> bool:
    """In doubt they are paths: a prompt that is taken for a path gives an error, but a misspelt path would be played as a prompt."""
    if not entries or not all(isinstance(entry, (str, os.PathLike)) for entry in entries):
        return False
    if any(isinstance(entry, os.PathLike) or re.fullmatch(rf"hf://\S+|\S+{_DATA_ENDING}", entry) for entry in entries):
        return True
    return all(_may_be_path(entry) for entry in entries)


def _may_be_path(text: str) -> bool:
    if len(text) > 1024 or not text.isprintable():
        return False
    is_name = re.fullmatch(r"[\w.~*/-]+", text) and re.search("[A-Za-z]", text)
    is_pattern = re.fullmatch(r"\S*[A-Za-z]/\S*", text)
    return bool(
        is_name
        or is_pattern
        or re.fullmatch(f".+{_DATA_ENDING}", text)
        or os.path.exists(text)
        or next(glob.iglob(text), None)
    )


def _check_form(rows: Any) -> None:
    if _is(rows, "datasets", "DatasetDict", "IterableDatasetDict"):
        raise BadRows(
            f"tasks: the dataset has the splits {', '.join(map(str, rows))}: pass one of them, such as dataset[{str(next(iter(rows), 'train'))!r}]"
        )
    if _is(rows, "polars", "LazyFrame"):
        raise BadRows("tasks: a LazyFrame has no rows yet: pass frame.collect()")
    if isinstance(rows, (set, frozenset)):
        raise BadRows("tasks: a set has another order in each process: pass sorted(tasks)")
    if isinstance(rows, (Mapping, str, bytes)):
        raise BadRows(
            "tasks: each row must be a dictionary or a text: pass a list such as [{'prompt': '1+1?'}], a data frame, "
            "or a Dataset (dataset.select(…), not dataset[a:b])"
        )


def _is_table(rows: object) -> bool:
    """Says whether each row has a cell for each column, so that the rows cannot lack one."""
    is_arrow = isinstance(rows, (pa.Table, pa.RecordBatch, pa.Array, pa.ChunkedArray))
    return is_arrow or hasattr(rows, "iloc") or _is(rows, "datasets", "Dataset") or _is(rows, "polars", "DataFrame")


def _is_null(value: object) -> bool:
    return value is None or isinstance(value, float) and math.isnan(value)


def _of_table(rows: Any) -> Iterator[Any]:
    if _is(rows, "datasets", "Dataset"):
        yield from _undecoded(rows)
    elif all(hasattr(rows, name) for name in ("iloc", "to_dict", "columns")):  # pandas, or a frame that imitates it
        yield from rows.to_dict("records")
    elif _is(rows, "polars", "DataFrame"):
        yield from rows.iter_rows(named=True)
    elif isinstance(rows, (pa.Table, pa.RecordBatch, pa.Array, pa.ChunkedArray)):
        for start in range(0, len(rows), 256):
            yield from rows.slice(start, 256).to_pylist()
    elif isinstance(rows, Iterable):
        yield from rows
    else:  # a dataset of torch need not raise IndexError at its end
        yield from (rows[i] for i in range(len(rows)))


def _undecoded(dataset: Dataset) -> Any:
    """Returns a Dataset whose pictures keep their bytes, so that it gives the same tasks as its Parquet file."""
    if dataset.format["type"] == "custom":  # a transform expects decoded pictures
        return dataset
    copy = dataset.with_format(None)
    features = [copy.info.features]
    while features:
        feature = features.pop()
        if isinstance(feature, Mapping):
            features.extend(feature.values())
        elif isinstance(feature, list):
            features.extend(feature)
        elif hasattr(feature, "feature"):
            features.append(feature.feature)
        elif _is(feature, "datasets", "Image") and feature.mode is None:  # a mode changes the pixels
            feature.decode = False
    return copy


def _write(records: Iterable[object], path: pathlib.Path) -> str:
    """Writes JSONL, and returns its hash."""
    digest = hashlib.sha256()
    with path.open("wb") as file:
        for record in records:
            line = json.dumps(record).encode() + b"\n"
            digest.update(line)
            file.write(line)
        if not file.tell():
            raise JobError("tasks: has no rows")
    return digest.hexdigest()[:24]


def _as_dict(record: Any, index: int) -> dict[str, Any]:
    is_conversation = isinstance(record, list) and record and isinstance(record[0], Mapping) and "role" in record[0]
    if isinstance(record, str) or is_conversation:
        return {"prompt": record}
    if not hasattr(record, "keys"):
        raise BadRows(
            f"tasks[{index}]: has the type {type(record).__name__}: a task is a text, or a dict such as {{'prompt': '1+1?', 'answer': 2}}"
        )
    row = dict(record)
    for name in row:
        if not isinstance(name, (str, int, float, type(None))):
            raise BadRows(f"tasks[{index}]: the name of the column {name!r} is no text: rename it")
    return row


def _private_folder() -> pathlib.Path:
    folder = pathlib.Path(tempfile.gettempdir(), f"focus-rows-{os.getuid()}")
    with contextlib.suppress(FileExistsError):
        folder.mkdir(0o700)
    found = folder.lstat()
    if not stat.S_ISDIR(found.st_mode) or found.st_uid != os.getuid() or found.st_mode & 0o077:
        raise JobError(
            f"tasks: {folder} is not a folder that only you can read: delete it, or set TMPDIR to another place"
        )
    return folder


@contextlib.contextmanager
def _locked(folder: pathlib.Path) -> Iterator[None]:
    """Keeps other threads and processes from deleting a file that has no lock yet."""
    import fcntl

    with (folder / "LOCK").open("wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        try:
            yield
        finally:
            fcntl.flock(lock, fcntl.LOCK_UN)  # a fork may have the file open too


def _delete_unused(folder: pathlib.Path) -> None:
    import fcntl

    for path in folder.glob("python-rows-*"):
        with contextlib.suppress(BlockingIOError), path.open("r+b") as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            path.unlink()


@atexit.register
def _release() -> None:
    for file in _held.values():
        file.close()
    for folder in {path.parent for path in _held}:
        with contextlib.suppress(FileNotFoundError), _locked(folder):
            _delete_unused(folder)
