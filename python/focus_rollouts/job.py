"""A job that keeps running, and generates rollouts while the trainer works."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import copy
import functools
import json
import operator
import os
import sys
import threading
import time
import uuid
import weakref
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Self, Unpack

import pyarrow as pa

from . import _steps
from ._protocol import _warnings, _wire
from ._protocol._wire import JobError
from ._rows._pictures import File, fetch_picture
from ._running import _across, _caches, _caller, _interrupts, _program, _version
from ._settings import _folders, _guesses, _tasks
from ._settings._keys import JobKeys, Keys
from ._steps import Reported
from .batch import Batch
from .evaluation import Evaluation
from .outside import Rollout
from .run import Run

if TYPE_CHECKING:
    from ._protocol import _messages

Path = str | os.PathLike[str]
"""The path of a file or folder."""
Rows = Iterable[object]
"""Dataset rows, such as a list of dicts."""
Settings = Mapping[str, object] | Sequence[str]
"""Keys of the job file: `{"search.size": 4}`, or `["search.size=4"]` as for `--set`."""

_pausing: contextvars.ContextVar[Job | None] = contextvars.ContextVar("pausing", default=None)
# By what decides the folder.
_started: weakref.WeakValueDictionary[tuple[str, ...], Job] = weakref.WeakValueDictionary()


class Job:
    """Starts a job that generates rollouts for your training loop. Several threads may use it.

        with Job("job.yaml", out="runs/loop") as job:
            batch = job.batch(groups=8)

    The job runs in a process of its own, `focus job`. That process ends with `close()`, with the `with` block, or with your process.

    path: The job file, or a dict with its keys.
    keys: Top-level keys of the job. Each replaces the whole section with that name in `path`. Tasks can be dataset rows, and code can be objects: `tasks=rows, reward=score, tools=[search]`.
    out: The folder of the run. If it has a run of the same job, the new groups are added to that run. Without `state`, the job then starts again at its first task. A `Job` of this process that still uses the folder is closed first. Default: the job's `output.dir`, or a new folder in `runs` for a job without a file.
    max_staleness: The most weight updates between the start of a group and its delivery. With 0, training is on-policy.
    version: The name of the weights at the start. Rewards get the number in a version, such as 120 or "step-120", as `trainer_state.global_step`.
    max_steps: The number of steps of the whole training, which rewards get as `trainer_state.max_steps`. The limit of turns in a rollout is `agent={"max_steps": 8}`.
    set: Overrides single keys, such as `{"search.size": 4}`. The other keys of their section stay.
    state: The result of an earlier `state_dict()`, to continue from a checkpoint.
    replace: Deletes the run in `out`, and starts a new one.
    addr: Where the job listens, as HOST:PORT. Port 0 is a free port. Change the host to `connect` from other machines.
    listen: Starts a queue at this HOST:PORT, from which `focus work` on other machines takes tasks.
    queue: The URL of an existing NATS server, in place of `listen`.
    program: The path of your own build of focus. Default: the variable `FOCUS`, or else the installed `focus`.
    args: More flags for `focus job`, such as `["--tls-cert", "cert.pem"]`.
    url, key: The address of the running job and its secret, for `connect`.
    pid: The id of the job's process. It is None after `connect`.
    """

    _is_done: bool | None = None  # Whether the training is done. None until a caller has said so.
    _error_at_start: BaseException | None = None

    def __init__(
        self,
        path: Path | Mapping[str, Any] | Keys | None = None,
        *,
        out: Path | None = None,
        max_staleness: int = 0,
        version: int | str = 0,
        max_steps: int | None = None,
        set: Settings = (),
        state: Mapping[str, Any] | None = None,
        replace: bool = False,
        addr: str = "127.0.0.1:0",
        listen: str = "",
        queue: str = "",
        program: Path | None = None,
        args: Sequence[str] = (),
        **keys: Unpack[JobKeys],
    ) -> None:
        _program.refuse_in_worker()
        if max_steps is not None and operator.index(max_steps) < 1:
            raise ValueError(f"max_steps: {max_steps} is less than 1")
        self._keys = Keys(path, keys, set)
        self._objects_are_elsewhere = False
        made = "" if out else _folders.new_folder(self._keys)
        out = out or made
        place = (os.path.realpath(out),) if out else (os.getcwd(), self._keys.file, *self._keys.settings, *args)
        if earlier := _started.get(place):  # a cell of a notebook runs again
            earlier._is_done = False
            earlier.close()
        self._error_at_start = sys.exception()
        out = os.fspath(out or "")
        version = version or self._keys.version or version
        line = _program.visible_flags(
            out=out, max_staleness=max_staleness, version=version, replace=replace, addr=addr, listen=listen
        )
        trainer = {"max_steps": int(max_steps)} if max_steps else dict(self._trainer())
        if self._keys.lines:
            trainer["ranks"] = 1 + len(self._keys.lines)
        unseen: _messages.JobFlags = {"set": self._keys.settings, "queue": queue, "trainer": trainer}
        self._link = _caller.Link(self._keys) if self._keys.objects else None
        self._object_thread = _across.ObjectThread(self._link) if self._link else None
        self._pausing_thread: int | None = None  # the thread that is inside `paused`
        self.pid: int | None = None
        self._run: Run | None = None
        self._warned: list[str] = []
        self._first_state = None if state is None else copy.deepcopy(dict(state))
        self._folder = os.getcwd()
        self._is_ready = False
        self._getting_ready = threading.Lock()
        try:
            process, pid, self.url, self.key = _program.start(
                _program.find(program), [*line, *args, "--", self._keys.file], unseen, self._link, self._variables()
            )
            self._end = weakref.finalize(self, _program.end, process, pid, os.getpid(), self.url, self.key, self._link)
            self.pid = pid
            _started[place] = self
            if not self._start_needs_loop():
                self._get_ready()
        except BaseException:
            self.close()
            with contextlib.suppress(OSError):  # there is none, or it has a run
                os.rmdir(made)
            raise

    def _start_needs_loop(self) -> bool:
        """Says whether the start has come to a coroutine, such as an async `reset`, while it blocks the caller's loop.

        Only the first call shows whether that loop will run the coroutine, so the start goes on then.
        """
        if not self._link or not asyncio._get_running_loop() or _caller.is_in_object():
            return False
        try:
            with contextlib.suppress(JobError):  # `_get_ready` raises it
                wait = functools.partial(_caller.wait_without_loop, self._link)
                _wire.request(self.url, self.key, "GET /v1/job", wait=wait)
        except TimeoutError:
            return True
        return False

    def _get_ready(self) -> None:
        """Waits for the end of the start."""
        if self._is_ready:
            return
        with self._blocking():
            _caller.wait_until(lambda: not self._getting_ready.locked())  # another call may need this thread
            with self._getting_ready:
                if self._is_ready:
                    return
                described: _messages.JobReply = json.loads(self._send("GET /v1/job", None, None).to_pybytes())
                self._run = Run(os.path.normpath(os.path.join(self._folder, described["dir"])))
                if self._first_state is not None:
                    self._send("PUT /v1/state", self._first_state, None)
                if self._keys.version:  # such a policy knows its weights, also after a training was rolled back
                    self._send("POST /v1/pause", None, None)
                    self._send("POST /v1/resume", {"version": described["version"], "failed": False}, None)
                self._is_ready = True
        self._warn_of_values(list(self._keys.tables.values()))

    def _blocking(self) -> contextlib.AbstractContextManager[None]:
        """Marks a wait for the objects, unless an AsyncJob makes this call."""
        is_awaited = _wire.hangup.get(None) is not None
        if not self._link or is_awaited or _caller.is_in_object():  # `_send` refuses the last
            return contextlib.nullcontext()
        return self._link.blocking()

    @classmethod
    def connect(cls, url: str, key: str) -> Self:
        """Uses a job that another process has started, such as rank 0. `close()` leaves that job running.

        url, key: The attributes `url` and `key` of that `Job`.
        """
        job = cls.__new__(cls)
        job.url, job.key, job.pid = url, key, None
        job._run = None  # its folder may be on another machine
        job._keys, job._link = Keys(), None
        job._object_thread = job._pausing_thread = None
        job._is_ready = True
        job._warned = []
        described = job.describe()
        _version.require(f"the job at {url}", described.get("release", "an older one"))
        job._objects_are_elsewhere = described.get("objects", False)
        return job

    def __repr__(self) -> str:
        # It asks the job nothing, because a debugger calls it while the job waits. It never shows the secret key.
        if not hasattr(self, "url"):
            return "<Job: not started>"
        if not self.pid:
            return f"<Job: connected to {self.url}>"
        folder = f" {self._run.path}" if self._run else ""
        return f"<Job{folder}: {f'started at {self.url}' if self._end.alive else 'closed'}>"

    def __reduce__(self) -> tuple[Any, ...]:
        return self.connect, (self.url, self.key)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _kind: object = None, error: BaseException | None = None, *_: object) -> None:
        self._is_done = _program.ends_well(error)
        self.close()

    def close(self) -> None:
        """Ends the job, if this object has started it. Unfinished groups are not written.

        Its workers end too. They wait for a restart instead if an exception is on its way, if the job got a signal, or if you never close it.
        """
        done = _program.is_done_now(self._error_at_start) if self._is_done is None else self._is_done
        if self.pid and (pending := self._end.detach()):
            _program.end(*pending[2], done=done)
        elif not self.pid and self._link:  # the program has not started
            self._link.close()

    def describe(self) -> dict[str, Any]:
        """Returns the folder of the run, the number of tasks, the policy and its version, the search strategy and the advantage estimator."""
        return self._json("GET /v1/job")

    def warnings(self) -> list[dict[str, str]]:
        """Returns the warnings of the run so far, also those from before a restart. Each has a `code` and a `text`."""
        return list(self._json("GET /v1/warnings")["notices"])

    @_interrupts.explained(_interrupts.after_job)
    def batch(self, groups: int, *, timeout: float | None = None) -> Batch:
        """Waits for whole groups of the job's own tasks, and returns them.

        Each group has something to train on, and is delivered once. A call that raises an error loses no group.
        After the last epoch, the call raises `NoTasksLeft`.

        groups: The number of groups.
        timeout: The seconds after which the call raises `TimeoutError`. None waits without a limit.
        """
        body: _messages.BatchRequest = {"groups": groups}
        with self._receipt() as route:
            return self._batch(route, body, timeout)

    @_interrupts.explained(_interrupts.after_job)
    def play(
        self, rows: Rows, *, source: str = "", timeout: float | None = None, across_updates: bool = False
    ) -> Batch:
        """Generates a group for each of your dataset rows with the current weights, and returns the groups in the same order.

        rows: Dicts with the same columns as a file of tasks, or any other rows that `tasks=` takes. An image can also be a PIL image or bytes.
        source: In a mixture, the name of the source whose environment and reward the rows get.
        timeout: The seconds after which the call raises `TimeoutError`. None waits without a limit.
        across_updates: Lets pauses and updates happen while the groups are generated. Their replies go on with the new weights. The run does not count such a call as a batch, so report its groups with `record_step`.
        """
        with self._rows(rows) as given:
            body: _messages.PlayRequest = {**given, "source": source}
            return self._batch(_across.PLAY if across_updates else "POST /v1/play", body, timeout)

    def _check_rows(self, rows: Rows, source: str) -> None:
        """Checks rows, and plays none. The first rows of a source decide whether it has tools."""
        with self._rows(rows) as given:
            body: _messages.PlayRequest = {**given, "source": source}
            self._json("POST /v1/play/check", body)

    def record_step(
        self,
        trained: Reported,
        *,
        stale: Reported = (),
        filtered: Reported = (),
        failed: Reported = (),
        version: int | None = None,
    ) -> dict[str, float]:
        """Records one batch of your asynchronous loop for `/metrics` and the viewer, and returns its metrics.

        Call it before you update the weights. It takes what `play` has returned across updates: batches, groups or their `figures`.

        trained: The groups of the batch.
        stale: The groups that you have dropped since the last batch because they were too old.
        filtered: Those that you have dropped for their equal rewards.
        failed: Those that had nothing to train on.
        version: The number of the present weights, if versions are numbers. Staleness is then a difference of versions, which also holds for groups of an earlier job. By default, it counts this job's updates.
        """
        body: _messages.StepRequest = {
            "trained": _steps.figures_of("trained", trained) + _steps.figures_of_failed(failed),
            "dropped": _steps.figures_of("stale", stale),
            "filtered": _steps.figures_of("filtered", filtered),
            "version": None if version is None else operator.index(version),
        }
        return dict(self._json("POST /v1/steps", body)["metrics"])

    @_interrupts.explained(_interrupts.after_job)
    def evaluate(
        self,
        tasks: Path | Rows | None = None,
        *,
        source: str = "",
        count: int = 0,
        rollouts: int = 4,
        above: float | None = None,
        set: Settings = (),
    ) -> Evaluation:
        """Runs tasks with the job's current weights, and returns their success, metrics and rollouts.

        The rollouts are a run of their own, and never reach a batch.

        tasks: A file of tasks, or dataset rows. Default: the held-out tasks of a built-in environment, or else the job's own.
        source: Evaluates only this source of a mixture. `tasks` are then read and scored as tasks of that source.
        count: The maximum number of tasks. With 0, it is all rows that you pass, or else 200.
        rollouts: The number of rollouts for each task.
        above: A rollout has solved its task if its reward is above this number. Default: `search.solved_above` of the job, or 0.5.
        set: Overrides keys of the job file for this evaluation. A change of `policy` raises `JobError`. Keys of `search`, `credit`, `value` and `teacher` have no effect and give a warning, except `search.solved_above`.
        """
        settings = self._keys.assignments(set) if self._link else _assignments(set)
        body: _messages.EvaluateRequest = {"count": count, "rollouts": rollouts, "above": above, "set": settings}
        if source:
            body["source"] = source
        if isinstance(tasks, (str, os.PathLike)):
            body["set"] = _assignments({"tasks": tasks}) + settings
            tasks = None
        with contextlib.ExitStack() as held:
            if tasks is not None:
                body = {**body, **held.enter_context(self._rows(tasks))}
            report: _messages.EvaluateReply = json.loads(self._played("POST /v1/evaluate", body, None).to_pybytes())
        _warnings.warn_of_evaluation(self, report)
        return Evaluation._of(report)

    def open_rollout(self, *, timeout: float | None = None) -> Rollout:
        """Waits for a rollout that your own agent program will run. The job needs `player: program`.

        The job hands out rollouts only while another thread waits in `batch`, `play` or `evaluate`.

        timeout: The seconds after which the call raises `TimeoutError`. None waits without a limit.
        """
        if text := _caches.cache_warning():
            _warnings.warn_and_record(self, "program-cache", text)
        given = json.loads(self._request("POST /v1/rollouts", None, timeout).to_pybytes())
        return Rollout(**given, _send=self._json)

    def update_weights(self, path: Path, version: int | str) -> None:
        """Loads a checkpoint into every server of the job. Rollouts that have begun go on with the new weights.

        It waits for servers that are down, up to `run.outage_wait`. One that restarts later gets the weights again, if the folder is unchanged.

        path: The folder that `save_pretrained` wrote.
        version: The name of the new weights, such as the number of the step.
        """
        _guesses.check_checkpoint(path)
        body: _messages.WeightsRequest = {"path": os.path.abspath(path), "version": str(version)}
        self._json("POST /v1/weights", body)

    @contextlib.contextmanager
    def paused(self, version: int | str | None = None) -> Iterator[None]:
        """Keeps all requests away from the servers, while you move weights or let the servers sleep.

            with job.paused(version=step):
                send_weights()

        version: The name of the weights that the servers have at the end of the block. None says that the weights stay the same.
        """
        self.pause()
        before = _pausing.set(self)
        failed = version is not None  # without a version the block moves no weights, so its error leaves them known
        self._pausing_thread = threading.get_ident()
        try:
            yield
            failed = False
        finally:
            self._pausing_thread = None
            _pausing.reset(before)
            self.resume(version, failed=failed)

    def pause(self) -> None:
        """Begins a pause that `resume` ends. Use it where the `with` block of `paused` does not fit."""
        self._json("POST /v1/pause")

    def resume(self, version: int | str | None = None, *, failed: bool = False) -> None:
        """Ends a pause.

        version: The name of the weights that the servers now have. None says that the weights are the same as before.
        failed: Says that moving the weights failed. The job then generates nothing until another move has succeeded, or until it has loaded its last folder of weights again.
        """
        body: _messages.ResumeRequest = {"version": "" if version is None else str(version), "failed": failed}
        self._json("POST /v1/resume", body)

    def state_dict(self) -> dict[str, Any]:
        """Returns which tasks were delivered, as plain values for the trainer's checkpoint. It waits until the run has stored their groups, and raises `JobError` if they are lost. It also works after the job got SIGTERM."""
        return self._json("GET /v1/state")

    def load_state_dict(self, state: Mapping[str, Any]) -> None:
        """Continues from a checkpoint. The job then delivers each task that it had not delivered before the checkpoint, with new samples.

        state: The result of `state_dict()` at that checkpoint.
        """
        self._json("PUT /v1/state", dict(state))

    def _variables(self) -> Mapping[str, str]:
        """Returns the environment variables that the program does not inherit. A plug-in overrides it."""
        return {}

    def _trainer(self) -> Mapping[str, Any]:
        """Returns what rewards get from the trainer. A plug-in overrides it."""
        return {}

    @contextlib.contextmanager
    def _rows(self, rows: Rows) -> Iterator[_messages.PlayRequest]:
        """Yields the fields of a request with these rows. Objects get their values until the block ends."""
        table = _tasks.Table()
        records = list(table.read(rows))
        self._get_ready()
        self._warn_of_values([table])
        if table.own and self._link:
            with self._keys.tables.during_call(table) as number:
                for line in self._keys.lines:
                    line.pass_values({name: one.own for name, one in self._keys.tables.copy().items() if one is table})
                yield {"rows": records, "call": number}
        else:
            yield {"rows": records}

    def _warn_of_values(self, tables: list[_tasks.Table]) -> None:
        _warnings.warn_of_new(self, "task-values", self._keys.converted(tables), self._warned)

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

    def _batch(self, route: str, body: object, timeout: float | None) -> Batch:
        self._get_ready()  # the start of the job is no part of the hand-over
        began = time.monotonic()
        batch = Batch(self._played(route, body, timeout))
        batch._find_pictures(self._picture)
        on_the_way = time.monotonic() - began - batch.metrics["wait_s"]
        batch.metrics["seconds/hand_over"] += max(0.0, on_the_way)
        return batch

    def _picture(self, sha256: str) -> File:
        if self._run:  # the folder is still there after the job has ended
            return self._run._picture(sha256)
        return File(functools.cache(functools.partial(fetch_picture, self.url, self.key, sha256)))

    def _json(self, route: str, body: object = None) -> dict[str, Any]:
        return dict(json.loads(self._request(route, body, None).to_pybytes()))

    def _played(self, route: str, body: object, timeout: float | None) -> pa.Buffer:
        is_across = route == _across.PLAY
        # A call across updates waits for the end of the pause, which only the pause's own thread would never reach.
        if self._pausing_thread == threading.get_ident() or _pausing.get() is self and not is_across:
            raise JobError("nothing is generated inside `paused`: ask after it")
        if self._objects_are_elsewhere:
            raise JobError(
                "this job has objects, which run only while the `Job` that has started it waits: ask that one, or put the code into files"
            )
        if is_across:
            _across.allow_many_connections()
        with contextlib.nullcontext() if _across.sleeps(route) else self._blocking():
            return self._request(route, body, timeout)

    def _request(self, route: str, body: object, timeout: float | None) -> pa.Buffer:
        self._get_ready()
        # These wait for a `play` or an `evaluate`, whose objects cannot run in a loop that this call blocks.
        waits_for_calls = route in ("POST /v1/weights", "POST /v1/pause", "PUT /v1/state")
        blocks_calls = self._link and asyncio._get_running_loop() in self._link.awaited_in
        with self._blocking() if waits_for_calls and blocks_calls else contextlib.nullcontext():
            return self._send(route, body, timeout)

    def _send(self, route: str, body: object, timeout: float | None) -> pa.Buffer:
        # After Ctrl-C, a script that saves its state must not wait for the reward that was interrupted.
        needs_objects = self._link and route not in ("GET /v1/state", "GET /v1/warnings")
        if needs_objects and _caller.is_in_object():
            raise JobError(
                "an object of a job cannot wait for a job with objects, because they run one at a time: put the code of the second job into files"
            )
        wait = _caller.wait if needs_objects or _caller.has_chores() else None
        try:
            if _across.sleeps(route):
                return _wire.request(self.url, self.key, route, body, timeout, _across.wait_of(self._object_thread))
            return _wire.request(self.url, self.key, route, body, timeout, wait)
        except JobError as error:
            error.args = (_tasks.by_position(str(error)),)
            raise
        except TimeoutError as error:
            if self._link and (oldest := self._link.oldest_call()):
                error.args = (f"{error}. {oldest}",)
            raise


def _assignments(settings: Settings) -> list[str]:
    """Returns settings for a job that cannot run objects."""
    keys = Keys(settings=settings)
    if keys.objects:
        raise TypeError(
            f"{', '.join(keys.objects)} cannot be sent to a job that was started without objects: put the code into a file"
        )
    return keys.settings
