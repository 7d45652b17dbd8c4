"""Reads the files of a run, also while the job writes them."""

from __future__ import annotations

import functools
import hashlib
import importlib
import itertools
import json
import os
import pathlib
import subprocess
import sys
import time
import uuid
from collections.abc import Iterable, Iterator
from typing import Any, Literal, cast, get_args

import pyarrow as pa

from ._protocol import _large
from ._protocol._warnings import warn
from ._reading import _commands, _errors, _seconds, _summary
from ._reading._rollout_frame import frame_of
from ._reading._stored import episodes_of, episodes_with_rows
from ._rows._pictures import File, has_hash, is_hash, with_files
from .credit import _method
from .row import Row
from .scoring import Episode

_FORMATS = (1, 2, 3, 4, 5, 6)
"""The format versions that this package reads."""

_NEW_COLUMNS = {"anchor_logprobs": None, "trained_rollouts": None, "tools": None, "agent": "", "given_turns": 0, "teacher_logprobs": None, "arrays": (), "pictures": ()}
"""The columns that files of older formats do not have."""

_NEW_TYPES = {"anchor_logprobs": pa.list_(pa.float32()), "teacher_logprobs": pa.list_(pa.float32()), "trained_rollouts": pa.int32(), "given_turns": pa.int32(), "tools": pa.string()}

Table = Literal["samples", "nodes"]
"""The name of a table of a run."""


class RunError(Exception):
    """A folder that is no run, or whose files cannot be used. The text says what to do."""


class Run:
    """Reads the rollouts and training sequences of a run. It reads only the files that `manifest.json` lists, because others may be incomplete.

    path: The folder of the run.
    follow: Waits for new sequences until the job has ended. Each sequence comes once, also if you start before the job.
    timeout: With `follow`, the seconds without a new file after which `TimeoutError` is raised. None waits without a limit.
    verify: Compares the SHA-256 of each file before it is read.
    """

    def __init__(self, path: str | os.PathLike[str], *, follow: bool = False, timeout: float | None = None, verify: bool = False) -> None:
        self.path = pathlib.Path(path)
        self.follow, self.timeout, self.verify = follow, timeout, verify
        folder = self.path.absolute()
        self._resolve = functools.partial(_large.resolved, read=functools.partial(_read_value, folder))
        _large.OPENED[folder] = self._resolve

    def __repr__(self) -> str:
        try:
            return f"<Run {self.path}: {_summary.headline(self.manifest())}>"
        except (RunError, OSError) as error:
            return f"<Run: {error}>"

    def _repr_html_(self) -> str | None:
        try:
            return _summary.as_html(self.path, self.manifest())
        except (RunError, OSError):
            return None  # the notebook shows the repr, which has the reason

    @property
    def state(self) -> str:
        """`open` while the job runs or after it was killed, `stopped_early`, or `complete`."""
        return str(self.manifest()["state"])

    def manifest(self) -> dict[str, Any]:
        """Returns `manifest.json`: the state of the run and its files."""
        try:
            found: dict[str, Any] = json.loads((self.path / "manifest.json").read_bytes())
        except (FileNotFoundError, NotADirectoryError):
            raise RunError(f"{self.path} is not the folder of a run: it has no manifest.json. Pass the folder that focus run wrote, for example runs/quickstart") from None
        except ValueError as err:
            raise RunError(f"{self.path}/manifest.json is damaged: {err}") from None
        found.setdefault("state", "complete" if found.get("finished") else "open")  # older manifests have no state
        if found.get("format") not in _FORMATS:
            raise RunError(f"{self.path} has format {found.get('format')}, and this package reads {_FORMATS[0]} to {_FORMATS[-1]}: install the focus_rollouts of the focus that wrote the run")
        return found

    def batches(self, table: Table = "samples", columns: list[str] | None = None) -> Iterator[pa.RecordBatch]:
        """Yields the record batches of a table, by default at most 1,024 rows or 4 MiB each. Only one is in memory.

        table: `samples` or `nodes`.
        columns: The columns to read. None reads all.
        """
        for shard in self._shards(table):
            yield from self._read(shard, columns)

    def rows(self) -> Iterator[Row]:
        """Yields each training sequence. Train on those that are `trainable`."""
        for shard in self._shards("samples"):
            yield from self._rows(shard)

    def groups(self) -> Iterator[list[Row]]:
        """Yields the training sequences of each task, as soon as the task is in the files."""
        for shard in self._shards("samples"):
            for _, rows in itertools.groupby(self._rows(shard), key=lambda row: row["group_id"]):
                yield list(rows)

    def episodes(self) -> Iterator[Episode]:
        """Yields the `Episode` of each rollout that has training sequences, one at a time. It leaves out those that only estimate a value."""
        for shard in self._shards("samples"):
            yield from episodes_of(self._read(shard), self._resolve)

    def to_pandas(self, table: Table = "samples", columns: list[str] | None = None, *, by: Literal["row", "rollout"] = "row") -> Any:
        """Returns all rows of a table as a `pandas.DataFrame`. In `samples`, each row is a training sequence. A rollout with folds has several, and `is_last_row` is 1 in the last of them.

        table: `samples` or `nodes`.
        columns: The columns to read. None reads all.
        by: With `rollout`, the frame has one row for each rollout instead, with `prompt`, `answer`, `reward`, `reward/NAME`, `stop_reason`, `folds`, `error`, `error_detail`, `mistakes` and the task's columns. Rollouts that failed before their first turn come last. A task's column whose name is taken begins with `row/`. `tokens` counts as the metric `length/mean` does. Unlike `Episode.tokens`, it leaves out untrained replies to a context manager, and counts the replies that an agent program did not use.
        """
        pandas = _imported("pandas")
        if by == "row":
            return self._table(table, columns).to_pandas()
        if by != "rollout" or table != "samples":
            raise ValueError(f"by: {by!r} does not fit the table {table!r}: write by='row', or by='rollout' without a table")
        rollouts = (one for shard in self._shards("samples") for one in episodes_with_rows(self._read(shard), self._resolve))
        frame = frame_of(pandas, rollouts, self._unplayed())
        for name in columns or ():
            if name not in frame.columns:
                raise ValueError(f"columns: a rollout has no column {name!r}, but {', '.join(frame.columns)}")
        return frame[columns] if columns else frame

    def to_dataset(self, table: Table = "samples", columns: list[str] | None = None) -> Any:
        """Returns all rows of a table as a `datasets.Dataset`. It writes nothing to the cache of Hugging Face.

        table: `samples` or `nodes`.
        columns: The columns to read. None reads all.
        """
        return _imported("datasets").Dataset(self._table(table, columns), fingerprint=uuid.uuid4().hex)  # without one, it hashes all rows

    def summary(self) -> dict[str, Any]:
        """Returns the figures of `focus inspect --json`, such as `mean_reward`, `successes`, `tasks_solved`, `left_out` and `failures`."""
        found = json.loads(self._command("inspect", {"json": True, "limit": 1}).stdout)
        del found["first"], found["matching"]
        if not found["scored"]:
            found["mean_reward"] = None
        return {"left_out": {}, "hinted_successes": 0, "tasks_unfinished": 0, **found}

    def seconds(self) -> dict[str, Any]:
        """Says where the time went: `mean` and `slowest` have the seconds of a rollout by their parts, and `bound` says what bounded the job. It is empty until a group has ended, and for runs of releases before 0.7.0."""
        self.manifest()  # refuses a folder that is no run
        return _seconds.of_run(self.path)

    def tree(self, name: str) -> dict[str, Any]:
        """Returns a tree as `focus inspect --tree --json` does. The viewer shows the `expected_reward` of its `nodes`.

        name: The id of a task or of a tree.
        """
        return dict(json.loads(self._command("inspect", {"json": True, "tree": name}).stdout))

    def export(
        self,
        out: str | os.PathLike[str],
        *,
        reward: float | str | None = None,
        task: str | None = None,
        source: str | None = None,
        per_task: int = 0,
        steps: bool = False,
        pairs: bool = False,
        notes: bool = False,
        keep_columns: bool = False,
        keep_truncated: bool = False,
        keep_crashed: bool = False,
        keep_messages: bool = False,
        tokenizer: str | None = None,
    ) -> pathlib.Path:
        """Writes conversations as `focus export` does, prints their counts, and returns the file.

        out: The file, which ends with `.jsonl` or `.parquet`.
        reward: Takes only rollouts with this reward: a number, or a text such as `">0.5"`.
        task: Takes only rollouts of the task with this id. `*` stands for any text.
        source: Takes only rollouts of this source of a mixture.
        per_task: Takes at most this many rollouts of a task, those with the highest reward. 0 takes all.
        steps: Writes labels for a process reward model, with `prompt`, `completions`, `labels` and `values`.
        pairs: Writes preference pairs, with `prompt`, `chosen` and `rejected`.
        notes: Also writes the request and the reply of each accepted fold, to train note-taking. With `steps`, it adds the notes to the completions.
        keep_columns: Also writes the ground truth, as `answer`, and the other columns of each task.
        keep_truncated: Also takes rollouts that a limit ended, or that have a truncated reply.
        keep_crashed: Also takes rollouts whose agent program ended with an error.
        keep_messages: Writes the messages as they are stored, to train a model with another chat template.
        tokenizer: The model of the run, as a folder or a name, if focus does not find it.
        """
        file = pathlib.Path(out)
        flags: dict[str, object] = {"out": file, "reward": reward, "task": task, "source": source, "per-task": per_task or None}
        flags |= {"steps": steps, "pairs": pairs, "notes": notes, "tokenizer": tokenizer, "keep-messages": keep_messages}
        flags |= {"keep-columns": keep_columns, "keep-truncated": keep_truncated, "keep-crashed": keep_crashed}
        sys.stderr.write(self._command("export", flags).stderr)
        return file

    def view(self, *, port: int = 0, wait: bool | None = None) -> str:
        """Starts `focus view`, and prints and returns its address. The viewer ends with your process.

        port: The port on this machine. 0 is a free one.
        wait: Waits for Ctrl-C. By default, only a script in a terminal waits.
        """
        self.manifest()  # refuses a folder that is no run
        return _commands.view(self.path, port, wait)

    def _command(self, name: str, flags: dict[str, object]) -> subprocess.CompletedProcess[str]:
        self.manifest()  # refuses a folder that is no run
        return _commands.call(name, self.path, flags)

    def with_pictures(self, row: Row) -> Row:
        """Returns a `Row` that finds its images in this run. You need it only for a sequence that you have read in another way, such as from JSON or with `datasets`."""
        return with_files(row, self._picture)

    def _table(self, table: Table, columns: list[str] | None) -> pa.Table:
        if table not in get_args(Table):
            raise ValueError(f"table: {table!r} is neither 'samples' nor 'nodes'. To choose columns, write columns=[…]")
        parts = []
        for batch in self.batches(table):
            part = pa.Table.from_batches([batch])
            if table == "samples":
                part = _with_added_columns(part)
            for name in columns or ():
                if name not in part.column_names:
                    raise ValueError(f"columns: {table} has no column {name!r}, but {', '.join(part.column_names)}")
            parts.append(part.select(columns) if columns else part)
        return pa.concat_tables(parts, promote_options="default")

    def _unplayed(self) -> Iterator[_errors.Unplayed]:
        """Yields the rollouts that failed before their first turn."""
        for shard in self.manifest()["shards"]:
            if not shard["name"].startswith("shards/nodes-"):
                continue
            batches = self._read(shard, ["tree", "node", "parent", "turns", "status"])
            nodes = [node for batch in batches for node in batch.to_pylist()]
            yield from _errors.unplayed_of(self.path, shard["name"], nodes)

    def _picture(self, sha256: str) -> File:
        return File(functools.partial(_read_picture, self.path.absolute(), sha256))

    def _rows(self, shard: dict[str, Any]) -> Iterator[Row]:
        file_of = functools.cache(self._picture)
        tasks = _large.Tasks(self._resolve)
        for batch in self._read(shard):
            for row in _rows_of(batch, tasks):
                yield with_files(row, file_of)

    def _read(self, shard: dict[str, Any], columns: list[str] | None = None) -> Iterator[pa.RecordBatch]:
        path, count = self.path / shard["name"], 0
        wrong = RunError(f"{path} is missing or does not have the {shard['bytes']} bytes of the manifest: copy the run again, or look at it with focus verify")
        try:
            source = pa.memory_map(str(path))
        except FileNotFoundError:
            now = self.manifest()
            if not now.get("deleted_shards") or shard in now["shards"]:
                raise RunError(f"{wrong}. A training takes a deleted shard out of its manifest when it goes on") from None
            self._warn_of_gap()
            return
        with source:
            if source.size() != shard["bytes"]:
                raise wrong
            content = source.read_buffer()
            if self.verify and hashlib.sha256(content).hexdigest() != shard["sha256"]:
                raise RunError(f"{path} is damaged: its SHA-256 is not that of the manifest")
            for batch in pa.ipc.open_stream(content):
                count += batch.num_rows
                yield batch.select(columns) if columns else batch
        if count != shard["rows"]:
            raise RunError(f"{path} has {count} rows, and the manifest says {shard['rows']}: it is damaged")

    def _shards(self, table: Table) -> Iterator[dict[str, Any]]:
        """Yields each file of a table once, in the order of the manifest."""
        seen: list[dict[str, Any]] = []
        found, deleted, since = False, 0, time.monotonic()
        while True:
            if self.follow:
                self._wait_for_start()
            running = _running(self.path)  # before the manifest: after the end of the process it is the last one
            manifest = self.manifest()
            shards = manifest["shards"]
            gone = manifest.get("deleted_shards", 0) - deleted
            listed = {shard["name"] for shard in shards}
            # Somebody can delete any shard of a training, not only the oldest.
            kept = [shard for shard in seen if shard["name"] in listed]
            gone_unseen = gone - (len(seen) - len(kept))
            if gone_unseen > 0:
                self._warn_of_gap()
            seen, deleted = kept, deleted + gone
            if gone_unseen < 0 or shards[: len(seen)] != seen:
                raise RunError(f"{self.path} now has another run: start to read it again")
            for shard in shards[len(seen) :]:
                if shard["name"].startswith(f"shards/{table}-"):
                    found = True
                    yield shard
                since = time.monotonic()
            seen = shards
            if not self.follow or manifest["state"] != "open":
                break
            if not running:
                warn("run-incomplete", f"no process writes {self.path}, and it is not complete: continue it with focus run JOB.yaml --resume", stacklevel=3)
            self._pause(since)
        if not found:
            raise RunError(f"{self.path} has no {table}: its state is {manifest['state']}. See what happened with focus inspect {self.path}")
        if manifest["state"] != "complete":
            warn("run-incomplete", f"{self.path} is not complete, its state is {manifest['state']}: these were the training sequences until now", stacklevel=3)

    def _warn_of_gap(self) -> None:
        warn("rows-deleted", f"training sequences of {self.path} are left out: their files were deleted, by hand or to stay below output.max_mib", stacklevel=4)

    def _wait_for_start(self) -> None:
        since = time.monotonic()
        while not (self.path / "manifest.json").exists():
            warn("run-incomplete", f"{self.path} has no manifest.json yet: waiting for the job to start", stacklevel=4)
            self._pause(since)

    def _pause(self, since: float) -> None:
        if self.timeout is not None and time.monotonic() - since > self.timeout:
            raise TimeoutError(f"{self.path} got no new file in {self.timeout} seconds")
        time.sleep(1)


def _rows_of(batch: pa.RecordBatch, tasks: _large.Tasks) -> Iterator[Row]:
    # One by one, because Python objects are larger than the batch.
    rows = (batch.slice(i, 1).to_pylist()[0] for i in range(batch.num_rows))
    for row in _with_added_keys(rows, batch.schema, tasks):
        row["info"] = tasks.repeated(row["info"])
        yield row


def _with_added_keys(rows: Iterable[dict[str, Any]], schema: pa.Schema, tasks: _large.Tasks) -> Iterator[Row]:
    added = {**_NEW_COLUMNS, "method": _method(schema.metadata or {})}
    for row in rows:
        task = tasks.head(row["info"]).stored
        yield cast(Row, {**added, "source": task.get("source", ""), "draw": task.get("draw", 0), **row})


def _with_added_columns(samples: pa.Table) -> pa.Table:
    """Adds the columns that `_rows_of` adds, except the method, which is the same in all rows."""
    for name, value in _NEW_COLUMNS.items():
        if name not in samples.column_names:
            samples = samples.append_column(name, pa.array([value] * len(samples), _NEW_TYPES.get(name)))
    tasks = [json.loads(info).get("task", {}) for info in samples["info"].to_pylist()]
    samples = samples.append_column("source", pa.array([task.get("source", "") for task in tasks]))
    return samples.append_column("draw", pa.array([task.get("draw", 0) for task in tasks]))


def _imported(package: str) -> Any:
    try:
        return importlib.import_module(package)
    except ModuleNotFoundError as error:
        raise ImportError(f"this method needs {package}: pip install {package}") from error


def _read_picture(run: pathlib.Path, sha256: str) -> bytes:
    return _read_by_hash(run, "pictures", "image", sha256)


def _read_value(run: pathlib.Path, sha256: str) -> bytes:
    return _read_by_hash(run, "columns", "large column", sha256)


def _read_by_hash(run: pathlib.Path, folder: str, noun: str, sha256: str) -> bytes:
    if not is_hash(sha256):
        raise RunError(f"a training sequence of {run} names the {noun} {sha256!r}, which is no SHA-256: look at the run with focus verify")
    path = run / folder / sha256
    try:
        content = path.read_bytes()
    except FileNotFoundError:
        raise RunError(f"{path} is missing: copy the run again with its folder {folder}/, or look at it with focus verify. With output.max_mib, those of old batches are deleted") from None
    if not has_hash(content, sha256):
        raise RunError(f"{path} is damaged: its name is not its SHA-256")
    return content


def _running(path: pathlib.Path) -> bool:
    """Says whether a process writes the run: it holds a lock on the file LOCK."""
    try:
        import fcntl
    except ImportError:  # Windows
        return True
    try:
        with (path / "LOCK").open() as lock:
            fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    except OSError:
        return False
    return False
