"""`Job` for asyncio."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
from collections.abc import AsyncIterator, Callable, Coroutine
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, Self

from ._protocol._wire import Hangup, JobError, hangup
from ._running import _caller, _program
from ._running._across import ObjectTask
from .batch import Batch
from .job import Job, _pausing


class AsyncJob:
    """Has the methods of a `Job` as coroutines. Cancelling a call also ends it in the job.

        async with AsyncJob(Job("job.yaml")) as job:
            batch = await job.batch(groups=8)

    `batch`, `play`, `record_step`, `evaluate`, `update_weights`, `open_rollout`, `state_dict`, `load_state_dict`, `describe` and `warnings` take the same arguments as in `Job`.
    So does `paused`, which needs `async with`.

    job: The job. If you make it within your coroutine, its async objects run in your event loop.
    """

    def __init__(self, job: Job) -> None:
        self.job = job
        self._object_task: ObjectTask | None = None
        self._pausing_task: asyncio.Task[Any] | None = None  # the task that is inside `paused`
        self.play, self.evaluate = self._awaited(job.play), self._awaited(job.evaluate)
        self.update_weights, self.describe = self._awaited(job.update_weights), self._awaited(job.describe)
        self.open_rollout = self._awaited(job.open_rollout)
        self.record_step = self._awaited(job.record_step)
        self.warnings = self._awaited(job.warnings)
        self.state_dict, self.load_state_dict = self._awaited(job.state_dict), self._awaited(job.load_state_dict)

    def __repr__(self) -> str:
        return f"AsyncJob({self.job!r})"

    async def __aenter__(self) -> Self:
        try:
            await self._awaited(self.job._get_ready)()
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, _kind: object = None, error: BaseException | None = None, *_: object) -> None:
        self.job._is_done = _program.ends_well(error)
        await self.close()

    async def close(self) -> None:
        """Ends the job as `Job.close` does."""
        if self.job._is_done is None:  # the thread that closes the job does not see this task's exception
            self.job._is_done = _program.is_done_now(self.job._error_at_start)
        await self._awaited(self.job.close)()

    async def batch(self, groups: int, *, timeout: float | None = None) -> Batch:
        """Waits for groups as `Job.batch` does, with the same `groups` and `timeout`."""
        with self.job._receipt() as route:  # a call can be cancelled after its thread has got the answer
            return await self._awaited(self.job._batch)(route, {"groups": groups}, timeout)

    @contextlib.asynccontextmanager
    async def paused(self, version: int | str | None = None) -> AsyncIterator[None]:
        """Pauses as `Job.paused` does, with the same `version`. Use it with `async with`."""
        await self._awaited(self.job.pause)()
        before = _pausing.set(self.job)
        failed = version is not None  # without a version the block moves no weights, so its error leaves them known
        self._pausing_task = asyncio.current_task()
        try:
            yield
            failed = False
        finally:
            self._pausing_task = None
            _pausing.reset(before)
            await asyncio.shield(self._awaited(self.job.resume)(version, failed=failed))

    def _awaited[**P, T](self, call: Callable[P, T]) -> Callable[P, Coroutine[Any, Any, T]]:
        async def run(*args: P.args, **kwargs: P.kwargs) -> T:
            context, line = contextvars.copy_context(), Hangup()
            context.run(hangup.set, line)
            # In the loop's small pool, calls that wait would block the one that frees them.
            thread = ThreadPoolExecutor(1)
            wait = self._wait_across_updates if kwargs.get("across_updates") else self._wait
            try:
                return await wait(lambda: thread.submit(lambda: context.run(call, *args, **kwargs)))
            finally:
                line()
                thread.shutdown(wait=False)

        return run

    async def _wait[T](self, start: Callable[[], Future[T]]) -> T:
        return await _caller.wait_in_loop(start, self.job._link)

    async def _wait_across_updates[T](self, start: Callable[[], Future[T]]) -> T:
        # The call would wait for the end of the pause, which this task would then never reach.
        if asyncio.current_task() is self._pausing_task:
            raise JobError("nothing is generated inside `paused`: ask after it, or in another task")
        if not self.job._link:
            return await asyncio.wrap_future(start())
        if not self._object_task or not self._object_task.takes_calls():
            self._object_task = ObjectTask(self.job._link)
        return await self._object_task.wait(start)
