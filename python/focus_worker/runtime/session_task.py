"""Runs the async calls of a session in one task. A client of MCP or anyio must be closed by the task that opened it."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Coroutine
from typing import Any


class Result(asyncio.Future[Any]):
    """The result of one call. As with a task, a cancelled call is done only when its code has ended."""

    runs_in: asyncio.Task[Any] | None = None

    def cancel(self, msg: object = None) -> bool:
        if self.runs_in and not self.done():
            return self.runs_in.cancel(msg)
        return super().cancel(msg)


class SessionTask:
    """A task that awaits one call after the other."""

    def __init__(self) -> None:
        self.call: tuple[Any, Result] | None = None
        self.has_ended = False
        self.has_news = asyncio.Event()
        self.task: Any = asyncio.Task(self.serve())
        setattr(self.task, "_log_destroy_pending", False)  # noqa: B010 (the loop need not run again after the session)
        self.task.add_done_callback(self.give_up)

    def is_usable(self) -> bool:
        """Says whether the task is alive in the loop that runs now."""
        return not self.task.done() and self.task.get_loop() is asyncio.get_running_loop()

    def submit(self, work: Awaitable[object]) -> asyncio.Future[Any]:
        """Runs a coroutine in the session's task, and returns its future. The coroutine must not raise."""
        if self.call:
            # The last call has ignored its cancellation, and must not use up the time of this one.
            return asyncio.ensure_future(work)
        result = Result()
        self.call = work, result
        self.has_news.set()
        return result

    def end(self) -> None:
        """Lets the task end after its present call."""
        self.has_ended = True
        with contextlib.suppress(RuntimeError):  # the caller has closed its loop
            self.has_news.set()

    async def serve(self) -> None:
        while self.call or not self.has_ended:
            await self.has_news.wait()
            self.has_news.clear()
            if self.call:
                await self.run(*self.call)
                self.call = None

    async def run(self, work: Coroutine[object, object, object], result: Result) -> None:
        if result.cancelled():
            work.close()
            return
        result.runs_in = self.task
        result.set_result(await work)
        # Timeouts and task groups of the next call would still see a cancellation of this one.
        while self.task.cancelling():
            self.task.uncancel()

    def give_up(self, _: object) -> None:
        """Cancels a call that has not begun, because someone else has cancelled the task."""
        if self.call:
            work, result = self.call
            work.close()
            result.cancel()
