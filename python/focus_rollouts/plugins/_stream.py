"""Plays the tasks of an asynchronous trainer, each in a call that pauses and updates do not wait for.

Each token gets the version of the weights that sampled it, if the plug-in keeps the first two of these rules:

1. It calls `hold` before the trainer touches its servers. A request that waited in a paused server would get the
   version from before that pause.
2. It calls `release` only when all servers have the weights, and takes the version from the trainer's step. After an
   error it does not call it, so no token comes from half of an update.
3. It calls `check` whenever the trainer waits for groups. After an error no more come, and the open ones stay open in
   the trainer's queue, so that a restart begins them again.

The trainer decides which group is too stale.
"""

from __future__ import annotations

import functools
import math
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from typing import NamedTuple

from .._protocol._wire import JobError
from ..job import Job
from ..row import Row
from ._jobfile import JobFile
from ._player import Player

# An asynchronous trainer replaces each group without a reward, so it would wait forever for a job that scores nothing.
MAX_UNSCORED = 256
INTERRUPT_SECONDS = 0.1

type Task = Mapping[str, object]


class Group(NamedTuple):
    """The rollouts of one task.

    versions: the oldest and the newest weights that have sampled a token of it.
    figures: what `Stream.step_metrics` needs of it. It travels in the trainer's queue, and so survives a restart.
    """

    rows: list[Row]
    versions: tuple[int, int]
    figures: str


class Stream:
    """The training job under an asynchronous trainer. Its methods belong to the thread that moves the weights.

    keys: returns the job keys for the trainer's servers and sampling parameters.
    """

    def __init__(self, player: Player, keys: Callable[[], Mapping[str, object]]) -> None:
        self._player = player
        self._find_keys = keys
        self._keys: Mapping[str, object] = {}
        self._job: Job | None = None
        self._version = 0
        self._checked_sources: set[str] = set()
        # This lock guards the fields below.
        self._lock = threading.Lock()
        self._submitted = 0
        self._threads: dict[int, threading.Thread] = {}  # by their numbers, the oldest first
        self._error: BaseException | None = None
        self._unscored = 0  # the groups in a row that had no reward
        self._submitted_before_unscored = 0  # the value of `_submitted` when the first of them ended
        self._failed: list[str] = []  # the figures of such groups since the last step

    def release(self, version: int) -> None:
        """Starts the job, or ends its pause. version: the number of steps that the trainer has finished."""
        self.check()
        keys = self._find_keys()
        # `Player.job` would start a new job for other keys, and so end the groups that play.
        if self._job and keys != self._keys:
            raise JobError("the trainer's servers or sampling parameters have changed while groups play")
        self._keys = keys
        self._version = version
        self._job = self._player.job("train", keys, version)

    def hold(self, interrupt: Callable[[], object]) -> None:
        """Returns when no server has a request of the job. The replies so far keep their versions.

        interrupt: aborts all requests, for servers that have no route for that. It must not pause the servers: a request
        that arrives just afterwards would wait there, and this call would wait for it.
        """
        if not self._job:
            return
        with ThreadPoolExecutor(1) as thread:
            pause = thread.submit(self._player.rest, self._job)
            while wait([pause], INTERRUPT_SECONDS).not_done:
                interrupt()
            pause.result()

    def submit(
        self,
        tasks: Sequence[Task],
        deliver: Callable[[int, Group], bool],
        fail: Callable[[BaseException], object] = lambda _: None,
    ) -> None:
        """Begins to play tasks, and does not wait for them. The first tasks of a source must not come during a `hold`.

        deliver: gives the group of the task with an index to the trainer, and says whether it had a reward. Many
        threads call it.
        fail: gets the error of a task, for a trainer that waits for each group and so cannot call `check`.
        """
        self.check()
        assert self._job
        sources = self._player.sources_of(tasks)
        for name in sorted(set(sources) - self._checked_sources):
            self._job._check_rows([task for task, source in zip(tasks, sources) if source == name], name)
            self._checked_sources.add(name)
        for index, (task, source) in enumerate(zip(tasks, sources)):
            with self._lock:
                self._submitted += 1
                arguments = (self._submitted, task, source, functools.partial(deliver, index), fail)
                # A pool of threads would be a hidden limit of the open groups.
                thread = self._threads[self._submitted] = threading.Thread(
                    target=self._play, args=arguments, daemon=True
                )
                thread.start()

    def check(self) -> None:
        """Raises the first error of any task."""
        if self._error:
            raise self._error

    def step_metrics(self, trained: list[str], stale: list[str], filtered: list[str], version: int) -> dict[str, float]:
        """Records one step of the trainer in the run, and returns its metrics for the trainer's log.

        trained, stale, filtered: the `figures` of the groups that it has trained, of those that were too stale, and of
        those that it has dropped for equal rewards.
        version: the number of steps before it.
        """
        assert self._job
        with self._lock:
            failed, self._failed = self._failed, []
        metrics = self._job.record_step(trained, stale=stale, filtered=filtered, failed=failed, version=int(version))
        self.store()
        return {f"focus/{name}": value for name, value in metrics.items()}

    def store(self) -> None:
        """Waits until the run has stored the groups so far, because the trainer's next checkpoint counts them."""
        if self._job:
            self._job.state_dict()

    def close(self) -> None:
        """Ends the jobs. The open groups do not reach the trainer, so a restart repeats them."""
        self._player.close()
        with self._lock:
            threads = list(self._threads.values())
        for thread in threads:
            thread.join()

    def _play(
        self,
        number: int,
        task: Task,
        source: str,
        deliver: Callable[[Group], bool],
        fail: Callable[[BaseException], object],
    ) -> None:
        assert self._job
        try:
            (played,) = self._job.play([task], source=source, across_updates=True)
            rows = played.views()
            group = Group(rows, versions_of(rows) or (self._version, self._version), played.figures)
            self._count(number, group, is_scored=deliver(group))
        except BaseException as error:  # noqa: BLE001 (`check` raises it in the trainer's thread)
            self._error = self._error or error
            fail(self._error)
        finally:
            with self._lock:
                self._threads.pop(number, None)

    def _count(self, number: int, group: Group, *, is_scored: bool) -> None:
        """Raises if the job seems to score nothing."""
        with self._lock:
            if is_scored:
                self._unscored = 0
                return
            if not self._unscored:
                self._submitted_before_unscored = self._submitted
            self._unscored += 1
            self._failed.append(group.figures)
            # Groups that fail end first, so those that were open at the first failure must have had their chance.
            oldest_open = next((other for other in self._threads if other != number), math.inf)
            if self._unscored >= MAX_UNSCORED and oldest_open > self._submitted_before_unscored:
                raise JobError(f"{self._unscored} groups in a row lack rewards: `focus inspect` on the run says why")


def versions_of(rows: Iterable[Row]) -> tuple[int, int] | None:
    """Returns the oldest and the newest version that has sampled a token of these rows, or None if they have no token."""
    names = {name for row in rows for name in row["span_version"] if name}
    if not all(name.isdecimal() for name in names):
        raise JobError(f"nobody knows which weights have sampled a group: its versions are {sorted(names)}")
    return (min(map(int, names)), max(map(int, names))) if names else None


def job_problems(file: JobFile) -> dict[str, object]:
    """Returns what no asynchronous trainer can do with a job, for `refuse`."""
    return {
        "the starts of a reverse curriculum are not in the checkpoints of an asynchronous trainer: "
        "remove tasks.start, or train synchronously": any(not start.get("root") for start in file.starts)
    }
