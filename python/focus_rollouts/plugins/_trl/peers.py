"""Connects the ranks of one machine while all of them sample or run objects.

It uses sockets, because a rank that waits in a collective operation can neither sample nor report an error.
"""

from __future__ import annotations

import contextlib
import os
import secrets
import socket
import sys
import weakref
from collections.abc import Callable, Iterator
from multiprocessing.connection import Client, Connection, Listener
from typing import Any

from accelerate.utils import broadcast_object_list

from ..._protocol._wire import JobError
from ..._running import _caller

_QUESTION = "question"
_all: weakref.WeakSet[Peers] = weakref.WeakSet()


class Peers:
    """One rank's connections to the other ranks of its machine.

    All ranks make the same calls, and a call raises `JobError` if another rank has failed or is gone.
    """

    def __init__(self, rank: int, count: int) -> None:
        self._rank = rank
        self.count = count
        self.answer: Callable[[], Any] = lambda: None  # Computes this rank's answer when the main process calls `ask`.
        # The connections, by rank. The main process has one to each other rank, and the other ranks have only one to
        # it.
        self.links: dict[int, Connection] = {}
        self._failure = ""  # The error message of another rank that has failed.
        _all.add(self)

    def exchange(self, value: object) -> list[Any]:
        """Sends this rank's value to all ranks, and returns the values of all ranks in the order of the ranks."""
        if self._rank:
            self._send("value", value)
            return list(self._receive(0))
        values = [value, *map(self._receive, sorted(self.links))]
        self._send("value", values)
        return values

    def send_socket(self, fd: int) -> None:
        """Gives a socket to the main process, which calls `receive_sockets`."""
        self._send("value", None)
        # An error is ignored, because the next read says why the main process is gone.
        with contextlib.suppress(OSError), _as_socket(os.dup(self.links[0].fileno())) as own:
            socket.send_fds(own, [b"."], [fd])

    def receive_sockets(self) -> list[socket.socket]:
        """Returns the sockets of the other ranks, in their order."""
        return [self._receive_socket(rank) for rank in sorted(self.links)]

    def in_main_process[T](self, work: Callable[[], T]) -> T | None:
        """Calls `work` in the main process.

        The other ranks wait as they would for a job, so that their models sample and their Python objects run.
        """
        if self._rank:
            while _caller.wait(self.links[0]) and self._receive(0) == _QUESTION:
                self._send("value", self.answer())
            return None
        with _caller.chore(self._raise_failures):
            result = work()
        self._send("value", None)
        return result

    def ask(self) -> list[Any]:
        """Returns the `answer` of each other rank, or an empty list after a failure.

        Only the main process calls it, from within `in_main_process`.
        """
        if self._failure:
            return []
        self._send("value", _QUESTION)
        return [self._receive(rank) for rank in sorted(self.links)]

    def close(self) -> None:
        for link in self.links.values():
            link.close()

    def report(self, error: BaseException) -> None:
        self._send("error", self._failure or f"rank {self._rank} has failed with {type(error).__name__}: {error}")

    def _raise_failures(self, _: float) -> None:
        """Raises the error of another rank that has failed.

        The job would otherwise go on with the remaining replicas. A waiting rank sends nothing but its error, so any
        message from it is one.
        """
        for rank, link in self.links.items():
            if link.poll():
                self._receive(rank)

    def _send(self, kind: str, value: object) -> None:
        for link in self.links.values():
            with contextlib.suppress(OSError):  # the next read says why that rank is gone
                link.send((kind, value))

    def _receive(self, rank: int) -> Any:
        try:
            kind, value = self.links[rank].recv()
        except (EOFError, OSError):
            kind, value = "error", f"the process of rank {rank} has ended while the ranks sampled"
        if kind == "error":
            self._failure = value
            raise JobError(value)
        return value

    def _receive_socket(self, rank: int) -> socket.socket:
        self._receive(rank)
        with _as_socket(os.dup(self.links[rank].fileno())) as own:
            _, fds, _, _ = socket.recv_fds(own, 1, 1)
        if not fds:
            raise JobError(f"rank {rank} has ended, or the main process has too many open files")
        return _as_socket(fds[0])


def _as_socket(fd: int) -> socket.socket:
    made = socket.socket(fileno=fd)
    made.setblocking(True)  # the script may have set a default timeout
    made.set_inheritable(False)
    return made


def _close_in_fork() -> None:
    """Closes the connections between the ranks in a forked process.

    A pool of processes that a reward has started would otherwise keep them open, and so hide that its rank has
    ended.
    """
    for peers in _all:
        peers.close()


os.register_at_fork(after_in_child=_close_in_fork)


@contextlib.contextmanager
def connected(rank: int, count: int) -> Iterator[Peers]:
    """Connects the ranks within a block.

    All ranks must call it. An error within the block is sent to the other ranks.
    """
    peers = Peers(rank, count)
    try:
        if count > 1:
            peers.links = _join(rank) if rank else _accept(count - 1)
        yield peers
    except BaseException as error:
        peers.report(error)
        raise
    finally:
        peers.close()


def _accept(count: int) -> dict[int, Connection]:
    secret = secrets.token_bytes(32)
    # Only a Unix socket can carry other sockets. On Linux it needs no file, whose path could be too long.
    address = f"\0focus-ranks-{secrets.token_hex(8)}" if sys.platform == "linux" else None
    with Listener(address, "AF_UNIX", backlog=count, authkey=secret) as listener:
        broadcast_object_list([listener.address, secret])
        links = [listener.accept() for _ in range(count)]
    return {link.recv(): link for link in links}


def _join(rank: int) -> dict[int, Connection]:
    address, secret = broadcast_object_list([None, None])
    link = Client(address, "AF_UNIX", authkey=secret)
    link.send(rank)
    return {0: link}
