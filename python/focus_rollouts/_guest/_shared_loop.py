"""Runs the worker of a connection in the caller's event loop, to which the caller's clients belong."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import threading
import time
from collections.abc import Callable, Iterator

from ._guests import Connection

_BEAT = 0.1  # the seconds between two looks at whether the loop was blocked
_STALL = 1.0  # the seconds of blocking after which the timeouts of open calls are not trusted
_CLOSING = 1.0  # the seconds that the end of a wait gives to environments that are being closed

in_object = threading.local()
"""Its `depth` is above 0 while this thread runs an object in the caller's loop."""


class SharedLoop:
    """Reads frames while the caller awaits the job. Calls that have begun go on whenever the loop runs.

    Any thread may make it, and ask `closes_itself`. The other methods run in the loop, or while that stands.
    """

    def __init__(
        self,
        connection: Connection,
        loop: asyncio.AbstractEventLoop,
        is_awaited: Callable[[], bool],
        may_repeat: Callable[[], bool],
        interrupt: Callable[[BaseException], None],
    ) -> None:
        self.connection = connection
        self.loop = loop
        self.thread: int | None = None
        self.task: asyncio.Task[None] | None = None
        self._worker = connection.worker
        self._fd = connection.socket.fileno()
        self._is_awaited = is_awaited
        self._may_repeat = may_repeat
        self._interrupt = interrupt
        self._in_objects = 0.0  # the seconds for which objects have run since the last look
        self._reads = False
        self._looked = time.monotonic()
        self._dropped = asyncio.Event()
        connection.on_drop = self._wake
        loop.call_soon_threadsafe(self._begin)

    def _begin(self) -> None:
        if self.connection.closed:
            return
        self.thread = threading.get_ident()
        task = self.task = asyncio.Task(self._close_at_end())
        setattr(task, "_log_destroy_pending", False)  # noqa: B010 (the loop need not run again after the job)
        # At its end, asyncio.run cancels all tasks. What a call answers then is no result.
        self.connection.is_cancelled = lambda: bool(task.cancelling())
        self._worker.guard.interrupt = self._interrupt
        self._worker.guard.around = self._in_object
        self._serve(lambda: self._worker.settle(self.loop))
        self._looked = time.monotonic()
        self._beat()

    def _wake(self) -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self.loop.call_soon_threadsafe(self._dropped.set)

    def _beat(self) -> None:
        self.look()
        if not self.connection.dropped:
            self.loop.call_later(_BEAT, self._beat)

    def look(self) -> None:
        """Accounts for the time in which the loop was blocked, and begins or ends the reading of frames."""
        if not self.task:
            return
        now = time.monotonic()
        blocked = max(0.0, now - self._looked - _BEAT)
        self._looked = now
        self._worker.excuse(blocked)
        stalled = blocked - self._in_objects > _STALL and set(self._worker.waiting.values()) - {"close"}
        self._in_objects = 0.0
        if stalled and not self.connection.dropped and (not self._reads or self._may_repeat()):
            # A step of the trainer may have used up the timeout of a tool, and the model would be blamed.
            self.connection.drop()
        if self.connection.dropped or not self._is_awaited():
            self.stop_reading()
        elif not self._reads:
            self._reads = True
            self.loop.add_reader(self._fd, self._serve, lambda: self.connection.read(self.loop, self._interrupt))

    def stop_reading(self) -> None:
        if self._reads and not self.loop.is_closed():
            self.loop.remove_reader(self._fd)
        self._reads = False

    def closes_itself(self, free: asyncio.AbstractEventLoop | None) -> bool:
        """Says whether the loop will still close a dropped connection. This thread blocks its loops, except free."""
        if self.connection.closed or not self.loop.is_running() or self.task and self.task.done():
            return False
        return self.loop is free or self.thread != threading.get_ident()

    async def finish(self) -> None:
        """Waits for the environments that are being closed, because the caller may end its loop next."""
        if self.task and self.connection.dropped:
            await asyncio.wait([self.task])
        elif closing := self._worker.tasks_of("close"):
            await asyncio.wait(closing, timeout=_CLOSING)

    @contextlib.contextmanager
    def _in_object(self) -> Iterator[None]:
        depth = getattr(in_object, "depth", 0)
        began = time.monotonic()
        try:
            in_object.depth = depth + 1
            yield
        finally:
            in_object.depth = depth
            if not depth:
                self._in_objects += time.monotonic() - began
                self._worker.leave()

    def _serve(self, work: Callable[[], None]) -> None:
        try:
            with self._in_object(), outside_of_loop():
                contextvars.copy_context().run(work)
        except BaseException as error:  # noqa: BLE001 (the wait raises it, and the loop would only log it)
            self._interrupt(error)

    async def _close_at_end(self) -> None:
        with contextlib.suppress(asyncio.CancelledError):
            if not self.connection.dropped:
                await self._dropped.wait()
        self.connection.drop()
        self.stop_reading()
        steps = self._worker.closing()
        while not self.connection.closed:  # a blocking call of the caller can close it meanwhile
            with self._in_object(), outside_of_loop():
                tasks, seconds = next(steps, (None, None))
            if tasks is None:
                self.connection.release()
            elif tasks:
                await asyncio.wait(tasks, timeout=seconds)


@contextlib.contextmanager
def outside_of_loop() -> Iterator[None]:
    """Hides the event loop of this thread, so that ours can run, and a plain function can call asyncio.run."""
    loop = asyncio._get_running_loop()
    task = asyncio.current_task() if loop else None
    if loop and task:
        asyncio._leave_task(loop, task)
    asyncio._set_running_loop(None)
    try:
        yield
    finally:
        asyncio._set_running_loop(loop)
        if loop and task:
            asyncio._enter_task(loop, task)
