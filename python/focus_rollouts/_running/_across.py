"""Waits for the calls that let updates pass. Thousands of them can be open, each in a thread of its own.

Any other call runs the job's objects while it waits, and looks for them every few milliseconds. That would leave no
time for anything else here. So these calls only sleep, and one thread or one task runs the objects for all of them.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import functools
import resource
import socket
import threading
from collections.abc import Callable
from typing import Any

from .._protocol._wire import hangup
from . import _caller
from ._polling import readable_among

PLAY = "POST /v1/play/across-updates"

_OPEN_FILES = 1 << 16


def sleeps(route: str) -> bool:
    """Says whether this thread leaves the objects to others while it waits. Only the main thread can set signals."""
    return route == PLAY and threading.current_thread() is not threading.main_thread()


def wait_of(thread: ObjectThread | None) -> Callable[[socket.socket, float | None], bool] | None:
    """Returns how a call that `sleeps` waits. It just reads if there are no objects, or an `ObjectTask` runs them."""
    is_awaited = hangup.get(None) is not None
    return thread.wait if thread and not is_awaited else None


@functools.cache
def allow_many_connections() -> None:
    """Raises the soft limit of open files, which is often 1,024. At that limit, a pause would get no connection."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = _OPEN_FILES if hard == resource.RLIM_INFINITY else min(hard, _OPEN_FILES)
    if soft != resource.RLIM_INFINITY and soft < wanted:
        with contextlib.suppress(ValueError, OSError):  # macOS has a further limit
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))


class ObjectThread:
    """Runs the objects of a job in one thread, as long as any call waits in `wait`."""

    def __init__(self, link: _caller.Link) -> None:
        self._link = link
        self._lock = threading.Lock()
        self._open: set[socket.socket] = set()  # the connection of each call that waits
        self._errors: dict[socket.socket, BaseException] = {}  # for the calls that have not woken up yet
        self._runs = False

    def wait(self, connection: socket.socket, timeout: float | None) -> bool:
        """Sleeps until the connection can be read. Returns False if the timeout came first."""
        with self._lock:
            if not self._runs:
                threading.Thread(target=self._run, name="focus objects", daemon=True).start()
                self._runs = True
            self._open.add(connection)
        try:
            ready = readable_among([connection.fileno()], -1 if timeout is None else timeout)
        finally:
            with self._lock:
                self._open.discard(connection)
                error = self._errors.pop(connection, None)
        if error:
            raise error
        return bool(ready)

    def _run(self) -> None:
        while self._is_needed():
            try:
                with self._link.blocking():
                    _caller.wait_until(lambda: not self._open)
            except BaseException as error:  # noqa: BLE001 (each call that waits raises it)
                self._end_calls(error)

    def _is_needed(self) -> bool:
        with self._lock:
            self._runs = bool(self._open)
            return self._runs

    def _end_calls(self, error: BaseException) -> None:
        with self._lock:
            while self._open:
                connection = self._open.pop()
                self._errors[connection] = error
                with contextlib.suppress(OSError):  # the job has closed it
                    connection.shutdown(socket.SHUT_RDWR)


class ObjectTask:
    """Runs the objects of a job in one task of the running loop, until the last call has left `wait`."""

    def __init__(self, link: _caller.Link) -> None:
        self._open: set[asyncio.Future[Any]] = set()
        self._over: concurrent.futures.Future[None] = concurrent.futures.Future()
        self._task = asyncio.create_task(self._run(link))

    def takes_calls(self) -> bool:
        """Says whether a new call of the running loop may use this task."""
        return not self._over.done() and self._task.get_loop() is asyncio.get_running_loop()

    async def wait[T](self, start: Callable[[], concurrent.futures.Future[T]]) -> T:
        """Starts a call in another thread, and returns its result."""
        call: asyncio.Future[T] | None = None
        try:
            call = asyncio.wrap_future(start())
            self._open.add(call)
            return await call
        finally:
            self._open -= {call}
            if not self._open and not self._over.done():
                self._over.set_result(None)
                await asyncio.wait([self._task])  # it waits for the environments that are being closed

    async def _run(self, link: _caller.Link) -> None:
        try:
            await _caller.wait_in_loop(lambda: self._over, link)
        except BaseException as error:  # noqa: BLE001 (each call that waits raises it)
            self._over.cancel()
            for call in self._open:
                if not call.done():
                    call.set_exception(error)
