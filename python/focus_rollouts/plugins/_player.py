"""Keeps the jobs of a plug-in: one for training, and one for each kind of evaluation."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import itertools
import math
import os
import shutil
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from .._protocol import _warnings
from .._running import _caller
from .._settings._keys import Keys
from ..batch import Batch
from ..credit import CreditWarning
from ..job import Job, Path, _assignments
from ..row import Row
from . import _workers
from ._evaluations import Evaluated, EvaluationLog
from ._jobfile import JobFile
from ._metrics import HAND_OVER, handing_over
from ._origins import Origins
from ._starts import Starts

# A job gets more tasks than its trainer needs, because some are skipped or dropped. It does not get all that it could
# have, because a job that skips every row says so only after its last task.
_TASKS_PER_GROUP = 10
_MOST_TASKS = 50_000_000  # The program refuses a larger job.


class _TrainersJob(Job):
    def __init__(
        self,
        trainer: Mapping[str, object],
        variables: Mapping[str, str],
        step_offset: int,
        path: Path | Keys,
        out: str,
        **more: Any,
    ) -> None:
        self.trainer = dict(trainer)
        self._own_variables = variables
        self._step_offset = step_offset
        self.out = out
        super().__init__(path, out=out, **more)

    def _trainer(self) -> Mapping[str, Any]:
        return self.trainer | {"step_offset": self._step_offset}

    def _variables(self) -> Mapping[str, str]:
        return self._own_variables

    def _start_needs_loop(self) -> bool:
        return False  # A plug-in makes only blocking calls, so it needs no event loop.

    def _warn_of_values(self, tables: object) -> None:
        """Gives no warning about the values in the tasks, because they come from the trainer and not the user."""

    def resume_with(self, version: int, adapter: str) -> None:
        self._json("POST /v1/resume", {"version": str(version), "adapter": adapter})


@dataclasses.dataclass
class _Running:
    job: _TrainersJob
    keys: Mapping[str, Any]
    version: int | None = None
    borrowed: bool = False  # True if the job samples on the trainer's servers.
    paused: bool = False
    adapter: str | None = None


class Player:
    """Runs the jobs of a plug-in. A job starts when it is first needed, because the trainer's servers may sleep
    until then.

    A job on the trainer's servers is paused unless the trainer waits for it. At any other time, the servers are free
    to sleep or to load weights.
    """

    def __init__(
        self, file: JobFile, out: Path, program: Path | None = None, workers: _workers.Workers | None = None
    ) -> None:
        self._workers = dict(workers or {})
        _workers.check(self._workers)
        file.has_workers = bool(self._workers)
        self.file, self.out, self._program = file, os.path.abspath(os.path.expanduser(out)), program
        self._running: dict[str, _Running] = {}
        self.trainer: dict[str, Any] = {}  # Rewards get these facts about the training. python/wire.md lists the keys.
        self.variables: dict[str, str] = {}  # The jobs get these environment variables in place of the trainer's.
        self.reads_logprobs = False  # True if the trainer's loss reads the logprobs of the sampler.
        self._starts = Starts(self.out) if file.starts or file.credits_in_python else None
        self._warned: list[tuple[str, str]] = []  # The code and the text of each warning so far.
        self.evaluations = EvaluationLog()
        self.origins = Origins()
        self._evaluated: Evaluated | None = None  # The newest evaluation, to which more batches may be added.
        self._set_name: str | None = None  # The name of the tasks, within the block of `evaluating`.

    def warn(self, code: str, text: str, category: type[Warning] = UserWarning) -> None:
        """Gives a Python warning once, unless the user's job ignores its code. A code that stops the job raises `JobError`.

        The warning is also recorded in the run of each job, including the jobs that start later.
        """
        action = self.file.action_of(code)
        if action == "error" and code in _warnings.REFUSALS:
            text += f". To accept that, add `warnings: {{{code}: ignore}}` to the job"
        if (code, text) in self._warned and action != "error":
            return
        self._warned.append((code, text))
        for running in list(self._running.values()):  # another thread may start a job
            _warnings.record(running.job, code, text)
        log_format = self.file.section("run").get("log_format", "")
        _warnings.warn(code, text, category, stacklevel=3, action=action, log_format=log_format)

    def job(
        self,
        name: str,
        keys: Mapping[str, object],
        version: int,
        weights: str | None = None,
        state: Mapping[str, Any] | None = None,
        adapter: str | None = None,
        groups: int = 0,
    ) -> Job:
        """Returns the running job of this name, with these keys and weights.

        It starts or restarts the job if necessary.
        version: the number of steps that the trainer has finished.
        weights: the folder of the weights to load, or None if the trainer has sent them to its servers.
        state: the saved state from which the job resumes, if it has to start.
        adapter: the name of the LoRA adapter on the servers, if the weights are an adapter.
        groups: how many groups of the job's own tasks the training needs. The job gets more epochs if it needs them.
        """
        if name in self._running and (
            self._running[name].keys != keys or self._running[name].job.trainer != self.trainer
        ):
            self._make_way(name)
        # All evaluations share one queue of workers, so only one of their jobs can run at a time.
        if self._workers and name != "train":
            for other in self._running.keys() - {"train", name}:
                self._make_way(other)
        if name not in self._running:
            first_keys = {**keys, "policy.model": adapter} if adapter else keys
            self._running[name] = _Running(self._start(name, first_keys, version, state, groups), keys)
            self._warn_at_start(name)
        if name == "train":
            self.origins.reach(version)
        running = self._running[name]
        running.borrowed = not weights
        if running.version != version and weights:
            running.job.update_weights(weights, version)
        elif adapter and running.adapter != adapter:
            self.rest(running.job)
            running.paused = False
            running.job.resume_with(version, adapter)
            running.adapter = adapter
        elif running.version != version or running.paused:
            self.rest(running.job)
            running.paused = False
            # Within a step, the job resumes without a version. The trainer sends no weights then, so a server that has
            # restarted must not be labelled with the current version.
            running.job.resume(None if running.version == version else version)
        running.version = version
        return running.job

    def rest(self, job: Job) -> None:
        """Pauses a job that uses the trainer's servers, until `Player.job` is called for it again."""
        for running in self._running.values():
            if running.job is job and running.borrowed and not running.paused:
                job.pause()
                running.paused = True

    def play(self, job: Job, tasks: Sequence[Mapping[str, object]]) -> tuple[list[list[Row]], dict[str, float]]:
        """Generates a group for each task, and returns the groups and their metrics.

        Afterwards the job gives the servers back to the trainer. In a mixture, the column `data_source` names the
        source of each task.
        """
        groups, metrics = self._play(job, tasks)
        for name, running in list(self._running.items()):  # another thread may start a job
            if running.job is job and name != "train":
                self._add_to_evaluation(name, running, groups)
        return groups, metrics

    @contextlib.contextmanager
    def evaluating(self, name: str) -> Iterator[None]:
        """Records all batches of the block as one evaluation, unless the block raises an error.

        name: the trainer's name for the set of tasks.
        """
        self._set_name = name
        self._evaluated = None
        try:
            yield
            if self._evaluated:
                self.evaluations.append(self._evaluated)
        finally:
            self._set_name = None

    def _add_to_evaluation(self, name: str, running: _Running, groups: list[list[Row]]) -> None:
        assert running.version is not None
        folder = os.path.basename(running.job.out)
        evaluated = Evaluated(self._set_name or name, folder, running.version, self.file.solved_above)
        if self._evaluated is None or self._evaluated != evaluated:
            self._evaluated = evaluated
        self._evaluated.add(groups)
        # Without `evaluating`, any batch may be the last one. The viewer takes the last line of a step.
        if not self._set_name:
            self.evaluations.append(self._evaluated)

    def sources_of(self, tasks: Sequence[Mapping[str, object]]) -> list[str]:
        """Returns the source of each task, which is "" unless the job has a mixture."""
        sources = [str(task.get("data_source") or "") if self.file.mixed else "" for task in tasks]
        if self.file.mixed and not all(sources):
            raise ValueError(
                "the job has a mixture, so each row of the trainer needs the column data_source with the name of a source"
            )
        return sources

    def _play(self, job: Job, tasks: Sequence[Mapping[str, object]]) -> tuple[list[list[Row]], dict[str, float]]:
        sources = self.sources_of(tasks)
        if not self.file.mixed:
            batch = job.play(tasks)
            self._played(job)
            return received(batch)
        threads = ThreadPoolExecutor(len(set(sources)))
        with _caller.waiting():
            calls = {
                name: threads.submit(job.play, [t for t, s in zip(tasks, sources) if s == name], source=name)
                for name in dict.fromkeys(sources)
            }
            threads.shutdown(wait=False)
            _caller.wait_for(list(calls.values()))  # The job's Python objects run in this thread while it waits.
        batches = {name: call.result() for name, call in calls.items()}
        self._played(job)
        groups = {}
        metrics: dict[str, float] = {}
        for name, batch in batches.items():
            of_source, its_metrics = received(batch, f"focus/{name}/")
            groups[name] = iter(of_source)
            metrics |= its_metrics
        return [next(groups[name]) for name in sources], metrics

    def _played(self, job: Job) -> None:
        if (train := self._running.get("train")) and train.job is job:
            state = job.state_dict()  # this stores the groups, which the trainer's next checkpoint counts as trained
            if self._starts:
                self._starts.save(state, train.version or 0)
        self.rest(job)

    def close(self) -> None:
        while self._running:
            self._running.popitem()[1].job.close()

    def make_way(self) -> None:
        """Closes all jobs, and keeps their workers connected for the jobs that replace them."""
        for name in list(self._running):
            self._make_way(name)

    def _make_way(self, name: str) -> None:
        """Closes a job, and keeps its workers connected for the job that replaces it."""
        job = self._running.pop(name).job
        job._is_done = False
        job.close()

    def _start(
        self, name: str, keys: Mapping[str, object], version: int, state: Mapping[str, Any] | None, groups: int
    ) -> _TrainersJob:
        # Each job gets a new folder. Trainers reuse their output folder with other settings, and one run cannot hold
        # two sets of settings.
        out = next(
            path for n in itertools.count(1) if not os.path.exists(path := os.path.join(self.out, f"{name}-{n}"))
        )
        workers = _workers.for_training(self._workers) if name == "train" else _workers.for_evaluation(self._workers)
        settings = [] if self.file.keys else self.file.settings
        if name != "train" and self.file.section("run").get("metrics"):
            keys = {**keys, "run.metrics": ""}  # The training's job has that port.
        # The weights after five steps sample the batch of step 6, and the evaluation at step 5.
        step_offset = 1 if name == "train" else 0

        def start(more: Mapping[str, object], state: Mapping[str, Any] | None) -> _TrainersJob:
            start_job = functools.partial(
                _TrainersJob,
                self.trainer,
                self.variables,
                step_offset,
                self.file.keys or self.file.path,
                out=out,
                version=version,
                set=settings + _assignments({**keys, **more}),
                state=state,
                program=self._program,
                **workers,
            )
            return self.origins.start(out, version, start_job) if name == "train" else start_job()

        job = self._with_enough_tasks(start, state, groups) if groups else start({}, state)
        if name == "train":
            self.evaluations.use(out)
        # Only the job knows this, because it has loaded the search.
        if name == "train" and not self._starts and job.describe().get("search_remembers"):
            self._starts = Starts(self.out)
        if name == "train" and self._starts and state is None:
            self._starts.restore(job, version)
        return job

    def _with_enough_tasks(
        self,
        start: Callable[[Mapping[str, object], Mapping[str, Any] | None], _TrainersJob],
        state: Mapping[str, Any] | None,
        groups: int,
    ) -> _TrainersJob:
        """Starts a job that has tasks for so many groups after the state. Their order does not depend on that."""
        wanted = (state["position"] if state else 0) + _TASKS_PER_GROUP * groups
        if self.file.mixed:  # With a count, the sources of a mixture begin new epochs as they need them.
            return start({"tasks.count": min(wanted, _MOST_TASKS)}, state)
        tasks = self.file.section("tasks")
        # The job would warn of tasks.max_rest in a single epoch.
        epochs = max(int(tasks.get("epochs") or 1), 2 if tasks.get("max_rest") else 1)
        rows = int(tasks.get("count") or 0)
        if not rows:  # Only a running job knows the size of its dataset.
            job = start({"tasks.epochs": epochs}, None)
            rows = job.describe()["tasks"] // epochs
            if not rows or (not state and rows * epochs >= groups):
                return job
            job._is_done = False  # Its workers stay for the next job.
            job.close()
            shutil.rmtree(job.out)
        return start({"tasks.epochs": max(epochs, min(math.ceil(wanted / rows), _MOST_TASKS // rows))}, state)

    def _has_raw_logprobs(self, name: str) -> bool:
        """Says whether a running job stores the logprobs of temperature 1, although it samples at another one."""
        job, keys = self._running[name].job, self._running[name].keys
        return bool(keys["sampling"]["temperature"] != 1 and job.describe()["policy"]["logprob_mode"] == "raw")

    def _warn_at_start(self, name: str) -> None:
        for code, text in self._warned:
            _warnings.record(self._running[name].job, code, text)
        if name == "train" and self.reads_logprobs and self._has_raw_logprobs(name):
            self.warn(
                "logprobs-raw",
                "the loss reads the logprobs of the servers, but these are those of temperature 1: "
                "ask the servers for processed logprobs, or sample at temperature 1",
                CreditWarning,
            )


def received(batch: Batch, prefix: str = "focus/") -> tuple[list[list[Row]], dict[str, float]]:
    """Returns the groups of a batch, and its metrics under their names in the trainer's log.

    The lists in the training sequences are views of the batch, not copies.
    """
    metrics = {prefix + name: value for name, value in ({HAND_OVER: 0.0} | batch.metrics).items()}
    with handing_over(metrics):
        groups = [group.views() for group in batch]
    return groups, metrics
