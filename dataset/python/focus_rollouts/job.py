"""A job that stays: it plays while the trainer works."""

from __future__ import annotations

import contextlib
import contextvars
import json
import os
import uuid
import warnings
import weakref
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Self

import pyarrow as pa

from . import _program, _wire
from ._caches import warn_of_caches
from ._wire import JobError
from .batch import Batch
from .outside import Rollout

Path = str | os.PathLike[str]
Rows = Iterable[Mapping[str, Any]]
Settings = Mapping[str, Any] | Sequence[str]
"""Keys of the job file: `{"search.size": 4}`, or `["search.size=4"]` as for --set."""

_pausing: contextvars.ContextVar[Job | None] = contextvars.ContextVar("pausing", default=None)


class Job:
    """Starts `focus job`, which ends with `close()` or with this process. Several threads may use it.

    path: the job file.
    out: the folder of the run. A run of the same job in it is continued, or deleted with `replace`.
    max_staleness: the most weight updates between the start of a group and its delivery. 0 is on-policy.
    version: the name of the weights at the start.
    set: overrides keys of the job file.
    state: what `state_dict()` returned.
    addr: where the job listens, for `connect` from other machines.
    listen, queue: let `focus work` play on other machines, over a queue at this HOST:PORT or an existing one at this URL.
    program: your own build of focus. args: more flags for it.
    """

    def __init__(
        self,
        path: Path,
        *,
        out: Path | None = None,
        max_staleness: int = 0,
        version: int | str = 0,
        set: Settings = (),
        state: Mapping[str, Any] | None = None,
        replace: bool = False,
        addr: str = "127.0.0.1:0",
        listen: str = "",
        queue: str = "",
        program: Path | None = None,
        args: Sequence[str] = (),
    ) -> None:
        flags = {"out": os.fspath(out or ""), "max-staleness": max_staleness, "version": version, "replace": replace, "addr": addr}
        flags |= {"listen": listen} if listen else {}
        line = [f"--{name}={value}" for name, value in flags.items()]
        unseen = {"set": _assignments(set), "queue": queue}
        process, pid, self.url, self.key = _program.start(_program.find(program), [*line, *args, "--", os.fspath(path)], unseen)
        self.pid: int | None = pid
        self._end = weakref.finalize(self, _program.end, process, pid, os.getpid(), self.url, self.key)
        try:
            self.describe()
            if state is not None:
                self.load_state_dict(state)
        except BaseException:
            self.close()
            raise

    @classmethod
    def connect(cls, url: str, key: str) -> Self:
        """Uses the job that another rank has started, by its `url` and `key`. `close()` leaves that job running."""
        job = cls.__new__(cls)
        job.url, job.key, job.pid = url, key, None
        job.describe()
        return job

    def __reduce__(self) -> tuple[Any, ...]:
        return self.connect, (self.url, self.key)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Ends the program, if this object has started it. Groups that still play are not written."""
        if self.pid:
            self._end()

    def describe(self) -> dict[str, Any]:
        """Returns the folder of the run, the number of tasks, the version, the policy, and the kinds of search and credit."""
        return self._json("GET /v1/job")

    def batch(self, groups: int, *, timeout: float | None = None) -> Batch:
        """Waits for whole groups of the job's tasks. Each has a row to train on, and comes once. An error loses none."""
        with self._receipt() as route:
            return Batch(self._played(route, {"groups": groups}, timeout))

    def play(self, rows: Rows, *, source: str = "", timeout: float | None = None) -> Batch:
        """Plays rows like those of a task file with the present weights, and returns a group for each, in their order."""
        return Batch(self._played("POST /v1/play", {"rows": _wire.records(rows), "source": source}, timeout))

    def evaluate(
        self, tasks: Path | Rows | None = None, *, source: str = "", count: int = 0, rollouts: int = 4, above: float = 0.5, set: Settings = ()
    ) -> dict[str, Any]:
        """Plays held-out tasks on the job's servers, and returns a result of `focus eval --json`. They are not written to the run.

        tasks: a file or rows. Default: the held-out tasks of the environment.
        source: the one source of a mixture that is played. The tasks are read and scored as its own.
        count: the most tasks. Default: all given rows, or else 200.
        """
        body: dict[str, Any] = {"count": count, "rollouts": rollouts, "above": above, "set": _assignments(set)}
        if source:
            body["source"] = source
        if isinstance(tasks, (str, os.PathLike)):
            body["set"] = _assignments({"tasks": tasks}) + body["set"]
        elif tasks is not None:
            body["rows"] = _wire.records(tasks)
        report = json.loads(self._played("POST /v1/evaluate", body, None).to_pybytes())
        for text in report.get("warnings") or ():
            warnings.warn(text, stacklevel=2)
        return dict(report["results"][0])

    def open_rollout(self, *, timeout: float | None = None) -> Rollout:
        """Waits for a rollout that your own program plays, in a job with `player: program`.

        There are rollouts while another thread waits in `batch`, `play` or `evaluate`.
        """
        warn_of_caches()
        given = json.loads(_wire.request(self.url, self.key, "POST /v1/rollouts", None, timeout).to_pybytes())
        return Rollout(**given, _send=self._json)

    def update_weights(self, path: Path, version: int | str) -> None:
        """Loads a checkpoint folder into every server of the job. Rollouts that have begun go on with it."""
        self._json("POST /v1/weights", {"path": os.path.abspath(path), "version": str(version)})

    @contextlib.contextmanager
    def paused(self, version: int | str | None = None) -> Iterator[None]:
        """Keeps all requests away from the servers, while you move weights or let the servers sleep.

        version: the name of the weights that the servers have at the end. None: they have the same as before.
        """
        self.pause()
        before, failed = _pausing.set(self), True
        try:
            yield
            failed = False
        finally:
            _pausing.reset(before)
            self.resume(version, failed=failed)

    def pause(self) -> None:
        """Begins a pause, for code in which `paused` does not fit."""
        self._json("POST /v1/pause")

    def resume(self, version: int | str | None = None, *, failed: bool = False) -> None:
        """Ends a pause. After a move of weights that failed, nothing plays until another one has succeeded."""
        self._json("POST /v1/resume", {"version": "" if version is None else str(version), "failed": failed})

    def state_dict(self) -> dict[str, Any]:
        """Returns which tasks were delivered, as plain values for the trainer's checkpoint. It also answers after SIGTERM."""
        return self._json("GET /v1/state")

    def load_state_dict(self, state: Mapping[str, Any]) -> None:
        """Goes on from a checkpoint: all tasks that were not delivered by then come, with new samples."""
        self._json("PUT /v1/state", dict(state))

    @contextlib.contextmanager
    def _receipt(self) -> Iterator[str]:
        """Yields the route for a batch, and gives that batch back after an error: the job may have sent it already."""
        path = f"/v1/batch?id={uuid.uuid4()}"
        try:
            yield f"POST {path}"
        except BaseException:
            with contextlib.suppress(JobError, TimeoutError):  # the first error says more
                _wire.request(self.url, self.key, f"DELETE {path}", timeout=5)
            raise

    def _json(self, route: str, body: object = None) -> dict[str, Any]:
        return dict(json.loads(_wire.request(self.url, self.key, route, body).to_pybytes()))

    def _played(self, route: str, body: object, timeout: float | None) -> pa.Buffer:
        if _pausing.get() is self:
            raise JobError("nothing is played inside `paused`: ask after it")
        return _wire.request(self.url, self.key, route, body, timeout)


def _assignments(settings: Settings) -> list[str]:
    if isinstance(settings, Mapping):
        return [f"{key}={json.dumps(value, default=_wire.plain, ensure_ascii=False)}" for key, value in settings.items()]
    return [settings] if isinstance(settings, str) else list(settings)
