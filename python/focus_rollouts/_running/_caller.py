"""Runs the objects of all jobs of this process, in a thread that waits for a job.

They run at no other time, so they meet the trainer's own code only during a call across updates; see `_across`.
The main thread comes first, because only it can set signals.
Once an `AsyncJob` has a coroutine to run, its connection moves into the caller's loop; see `_shared_loop`.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import contextvars
import functools
import math
import os
import socket
import sys
import threading
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any, Protocol

from .._guest._guests import HEADER_DIGITS, Connection
from .._guest._shared_loop import SharedLoop, in_object, outside_of_loop
from .._guest._signals import Handlers
from .._settings._keys import Keys
from ._polling import PausedLoop, readable_among

type Chore = Callable[[float], bool | None]

_TURN = 0.05  # the seconds after which a thread looks for new jobs, and for whether it may run objects
_GLANCE = 0.005  # the same, where the end of the wait wakes no poll
_MAX_REPEATS = 3
_RANK_DIGITS = 4


class _HasFileno(Protocol):
    def fileno(self) -> int: ...


class Link:
    """The socket over which one process of focus opens connections. That process inherits `fd`."""

    def __init__(self, keys: Keys) -> None:
        self.objects = keys.objects
        self.tables = keys.tables
        self.arguments = keys.arguments
        self._lines = keys.lines
        # Coroutines that have run in our loop stay there, because their clients now belong to it.
        self.uses_our_loop = False
        self.awaited_in: list[asyncio.AbstractEventLoop] = []  # one entry for each call of AsyncJob
        self.shared: dict[Connection, SharedLoop] = {}
        self.interruption: BaseException | None = None  # for such a call to raise
        self._repeats = 0  # since the last call of AsyncJob has begun
        self._blocked: list[int] = []  # the threads within `blocking`
        self.socket, self._theirs = socket.socketpair()
        self.fd = self._theirs.fileno()
        self.connections: list[Connection] = []
        self.dropped = False
        self._server = _server
        _server.links.append(self)

    def started(self) -> None:
        """Says that the process has got its end of the socket."""
        self._theirs.close()

    def close(self) -> None:
        """Lets no object run any more, and closes the environments that are open."""
        if self._server is not _server:  # in a fork, all this belongs to the parent
            return
        self._theirs.close()
        self.drop()
        _server.serve(_server.tidy)  # or else the thread that serves does it

    def drop(self) -> None:
        self.dropped = True
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        for connection in list(self.connections):
            connection.drop()

    def accept(self) -> None:
        header, fds, _, _ = socket.recv_fds(self.socket, HEADER_DIGITS, 1)
        self._take(header, fds)

    def _take(self, header: bytes, fds: list[int]) -> None:
        if not header:
            self.drop()
            return
        if not fds:
            raise OSError("the job cannot reach your objects, because this process has too many open files")
        rank = int(header[:_RANK_DIGITS]) - 1
        if self._lines and rank > 0:
            self._lines[rank - 1].pass_connection(header, fds[0])
        else:
            self.connections.append(Connection(fds[0], int(header[_RANK_DIGITS:]), self.objects, self._prepare))

    def _values_at(self, origin: str) -> Mapping[str, Any]:
        return self.tables.values_at(origin)

    def _prepare(self, worker: Any) -> None:
        worker.values_at = self._values_at
        worker.knows_loop = self.uses_our_loop
        worker.arguments = self.arguments

    @contextlib.contextmanager
    def blocking(self) -> Iterator[None]:
        """Marks a wait that needs the objects, and that no loop of the caller serves."""
        try:
            self._blocked.append(threading.get_ident())
            yield
        finally:
            self._blocked.remove(threading.get_ident())

    def without_loop(self) -> list[Connection]:
        """Returns the connections whose first coroutine waits to be given a loop."""
        return [
            connection
            for connection in list(self.connections)
            if connection.worker and connection.worker.held and not connection.dropped and connection not in self.shared
        ]

    def give_loops(self) -> None:
        """Gives each connection whose coroutines wait for an event loop the loop of whoever waits for this job."""
        if self._blocked:  # the caller's loop may stand, so focus must make the calls there again
            for connection in list(self.shared):
                connection.drop()
        for connection in self.without_loop():
            loops = set(self.awaited_in)
            if self.uses_our_loop or self._blocked or len(loops) > 1:
                self.uses_our_loop = True
                contextvars.copy_context().run(connection.worker.settle, self._server.loop)
            elif loops:
                self.shared[connection] = SharedLoop(
                    connection, loops.pop(), lambda: bool(self.awaited_in), self._may_repeat, self.interrupt
                )

    def _may_repeat(self) -> bool:
        """Counts a blocked loop during a wait. A task that an object has started could block it in each new try."""
        self._repeats += 1
        return self._repeats <= _MAX_REPEATS

    def shared_with(self, loop: asyncio.AbstractEventLoop) -> list[SharedLoop]:
        return [shared for shared in list(self.shared.values()) if shared.loop is loop]

    @contextlib.contextmanager
    def awaited(self, loop: asyncio.AbstractEventLoop) -> Iterator[None]:
        """Marks a call of AsyncJob."""
        try:
            self.awaited_in.append(loop)
            self._repeats = 0
            for connection, shared in list(self.shared.items()):
                if shared.loop is loop:
                    shared.look()
                else:  # that loop may never run again
                    connection.drop()
            yield
        finally:
            self.awaited_in.remove(loop)
            self.interruption = None
            for shared in self.shared_with(loop):
                shared.look()

    def interrupt(self, error: BaseException) -> None:
        """Drops the connections in the caller's loop, so that focus repeats their calls, and has the error raised there."""
        for connection in list(self.shared):
            connection.drop()
        if self.awaited_in:
            self.interruption = self.interruption or error
        elif loop := asyncio._get_running_loop():
            loop.call_soon(_raise, error)

    def oldest_call(self) -> str:
        """Returns a sentence about the call that has waited longest, or an empty text."""
        workers = [one.worker for one in list(self.connections) if one.worker]
        seconds, name = max((call for worker in workers for call in worker.open_calls()), default=(0, ""))
        return name and f"The oldest open call is {name}, which has waited for {max(seconds, 0):.0f} s"


def _raise(error: BaseException) -> None:
    raise error


class _Server:
    def __init__(self) -> None:
        self.links: list[Link] = []
        self.chores: list[Chore] = []
        self._hurries = False  # a chore has more work at once
        self._last_call = 0.0
        self.thread: int | None = None  # that runs objects now
        self._serving = threading.Lock()
        self._waiting: list[threading.Thread] = []
        self._idle_since = time.monotonic()
        self._interruption: BaseException | None = None
        self._handlers = Handlers()
        self._watched: list[Link] = []
        self._watch = contextlib.ExitStack()

    @functools.cached_property
    def loop(self) -> PausedLoop:
        """The one loop of all blocking calls, because a client or a semaphore belongs to the loop in which it was first used."""
        return PausedLoop()

    def connections(self) -> list[Connection]:
        """Returns the connections that do not run in an event loop of the caller."""
        return [one for link in list(self.links) for one in list(link.connections) if one not in link.shared]

    def workers(self) -> list[Any]:
        return [connection.worker for connection in self.connections() if connection.worker]

    @contextlib.contextmanager
    def waiting(self) -> Iterator[None]:
        try:
            self._waiting.append(threading.current_thread())
            yield
        finally:
            self._waiting.remove(threading.current_thread())

    @contextlib.contextmanager
    def watching_signals(self, link: Link) -> Iterator[None]:
        """Tells a link what a signal handler raises in the caller's loop. These blocks can end in any order."""
        if threading.current_thread() is not threading.main_thread():
            yield
            return
        try:
            self._watched.append(link)
            if len(self._watched) == 1:
                handlers = Handlers()
                handlers.note = self._interrupt_watched
                self._watch.enter_context(handlers.installed())
            yield
        finally:
            self._watched.remove(link)
            if not self._watched:
                self._watch.close()

    def _interrupt_watched(self, error: BaseException) -> None:
        for link in self._watched:
            if link.shared:
                link.interrupt(error)

    def _excuse(self, seconds: float) -> None:
        self.loop.stood += seconds
        for worker in self.workers():
            worker.excuse(seconds)

    def has_priority(self) -> bool:
        main = threading.main_thread()
        return threading.current_thread() is main or main not in self._waiting

    def serve[T](self, work: Callable[[], T]) -> T | None:
        """Calls work if this thread may run objects now."""
        if not self.has_priority() or self._serving.locked():
            return None
        handlers = Handlers()
        with handlers.installed():
            if not self._serving.acquire(blocking=False):
                return None
            try:
                self._begin(handlers)
                with outside_of_loop():
                    return self._interruptibly(work)
            finally:
                self._end()
                self._idle_since = time.monotonic()
                self.thread = self._interruption = None
                self._serving.release()

    def _begin(self, handlers: Handlers) -> None:
        self.thread = threading.get_ident()
        self._handlers = handlers
        # The short sleeps of `wait_in_loop` must count, or no timer would ever be due.
        self._excuse(max(0.0, time.monotonic() - self._idle_since - 2 * _GLANCE))
        if (handled := sys.exception()) is not None:  # Python makes it the context of each error of an object
            vars(handled)["is_of_caller"] = True
        for worker in self.workers():
            worker.begin()

    def _end(self) -> None:
        self._leave()
        for worker in self.workers():
            worker.end()

    def _interruptibly[T](self, work: Callable[[], T]) -> T:
        try:
            self._handlers.let_through(self.interrupt)
            result = work()
            self._handlers.note = None
        except BaseException as error:  # noqa: BLE001 (it is raised below, or the interruption that has led to it)
            self._handlers.note = None
            self.interrupt(error)
        self.check()
        return result

    def interrupt(self, error: BaseException) -> None:
        """Drops all connections, so that focus makes their calls again. A reward may catch Ctrl-C and return 0."""
        self._interruption = self._interruption or error
        for connection in self.connections():
            connection.drop()

    def check(self) -> None:
        if self._interruption:
            raise self._interruption

    def tidy(self, free: asyncio.AbstractEventLoop | None = None) -> None:
        """Closes the connections that were dropped. free is a loop of this thread that the wait does not block."""
        for link in list(self.links):
            has_ended = link.dropped
            for connection in [one for one in link.connections if one.dropped or has_ended]:
                if shared := link.shared.get(connection):
                    if shared.closes_itself(free):
                        continue
                    shared.stop_reading()
                    del link.shared[connection]
                link.connections.remove(connection)
                contextvars.copy_context().run(connection.close, self.loop)
                self.check()
            if has_ended and not link.connections:
                self.links.remove(link)
                link.socket.close()

    def turn(self, wake: list[int], seconds: float, free: asyncio.AbstractEventLoop | None = None) -> list[int]:
        """Runs async code until something can be read, answers what has come, and returns what could be read."""
        self.tidy(free)
        links = {link.socket.fileno(): link for link in list(self.links) if not link.dropped}
        for link in links.values():
            link.give_loops()
        connections = {connection.socket.fileno(): connection for connection in self.connections()}
        fds = [*wake, *links, *connections]
        if self.chores:
            seconds = 0 if self._hurries else min(seconds, _GLANCE)
        if any(worker.waiting for worker in self.workers()):
            self._run_loop(fds, seconds)
            seconds = 0
        ready = readable_among(fds, seconds)
        for fd in ready:
            self.check()
            if fd in links:
                self._accept(links[fd])
            elif fd in connections:
                contextvars.copy_context().run(connections[fd].read, self.loop, self.interrupt)
        self._leave()
        self.check()
        if ready:
            self._last_call = time.monotonic()
        else:
            self._do_chores()
        return ready

    def _leave(self) -> None:
        for worker in self.workers():
            worker.leave()

    def _do_chores(self) -> None:
        self._hurries = False
        for work in list(self.chores):
            began = time.monotonic()
            self._hurries |= bool(work(self._last_call))
            self._excuse(time.monotonic() - began)

    def _accept(self, link: Link) -> None:
        self._handlers.note = None  # a connection that is lost here would be neither served nor dropped
        link.accept()
        self._handlers.let_through(self.interrupt)

    def _run_loop(self, fds: list[int], seconds: float) -> None:
        timer = self.loop.call_later(max(seconds, _GLANCE / 5), self.loop.stop)
        try:
            for fd in fds:
                self.loop.add_reader(fd, self.loop.stop)
            self.loop.run_forever()
        finally:
            timer.cancel()
            for fd in fds:
                self.loop.remove_reader(fd)


def _forget_jobs() -> None:
    global _server
    _of_parents.append(_server)  # to collect its loop would remove a socket from the epoll that the parent still uses
    _server = _Server()


_server = _Server()
_of_parents: list[_Server] = []
os.register_at_fork(after_in_child=_forget_jobs)


def is_in_object() -> bool:
    """Says whether a job has called the code that runs now."""
    return _server.thread == threading.get_ident() or getattr(in_object, "depth", 0) > 0


@contextlib.contextmanager
def chore(work: Chore) -> Iterator[None]:
    """Lets a wait for any job call work whenever no object runs.

    work gets the time at which the last call of an object ended. If it returns True, it is called again without a pause.
    """
    _server.chores.append(work)
    try:
        yield
    finally:
        _server.chores.remove(work)


def has_chores() -> bool:
    """Says whether this thread must use `wait` also for a job without objects."""
    return bool(_server.chores) and not is_in_object()


def wait(readable: int | _HasFileno, timeout: float | None = None) -> bool:
    """Runs objects until a file or socket can be read. Returns False if the timeout came first."""
    wake = [readable if isinstance(readable, int) else readable.fileno()]
    end = math.inf if timeout is None else time.monotonic() + timeout
    _serve_until(lambda: bool(readable_among(wake, 0)) or time.monotonic() >= end, wake, _TURN)
    return bool(readable_among(wake, 0))


def wait_without_loop(link: Link, readable: _HasFileno, _: float | None = None) -> bool:
    """Runs objects until a socket can be read. Returns False as soon as a coroutine of the link would have to run."""
    wake = [readable.fileno()]
    _serve_until(lambda: bool(readable_among(wake, 0) or link.without_loop()), wake, _TURN)
    return bool(readable_among(wake, 0))


def wait_until(done: Callable[[], bool]) -> None:
    """Runs objects until another thread has made a condition true."""
    _serve_until(done, [], _GLANCE)


def wait_for[T](futures: Collection[concurrent.futures.Future[T]]) -> None:
    """Runs objects until other threads have done their work. Start those within `waiting`."""
    wait_until(lambda: all(future.done() for future in futures))


def waiting() -> contextlib.AbstractContextManager[None]:
    """Says that this thread will wait. If it is the main thread, the threads that it starts run no object."""
    return _server.waiting()


async def wait_in_loop[T](start: Callable[[], concurrent.futures.Future[T]], link: Link | None) -> T:
    """Starts work in another thread and returns its result. Meanwhile objects run in turns with the other tasks of the running loop."""
    if not _server.links:
        return await asyncio.wrap_future(start())
    loop = asyncio.get_running_loop()
    with _server.waiting(), contextlib.ExitStack() as marks:
        if link:
            marks.enter_context(link.awaited(loop))
            marks.enter_context(_server.watching_signals(link))
        future = asyncio.wrap_future(start())
        try:
            while not future.done():
                worked = _server.serve(lambda: _server.turn([], 0, loop))
                # The loop itself reads a shared connection.
                pause = _GLANCE if _server.connections() or _server.chores else _TURN
                await asyncio.wait([future], timeout=0 if worked else pause)
                if link and link.interruption:
                    raise link.interruption
            for shared in link.shared_with(loop) if link else ():
                await shared.finish()
            _server.serve(lambda: _server.tidy(loop))  # the work may have closed a link
            return future.result()
        finally:
            future.cancel()


def _serve_until(done: Callable[[], bool], wake: list[int], seconds: float) -> None:
    def turns() -> bool:
        while _server.has_priority() and not done():
            _server.turn(wake, seconds)
        return True

    with _server.waiting():
        while not done():
            if not _server.serve(turns):
                readable_among(wake, _GLANCE)
