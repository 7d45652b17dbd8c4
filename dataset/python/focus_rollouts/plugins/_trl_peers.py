"""Connects the ranks of one machine while all of them sample.

It uses sockets, because a rank that waits in a collective operation can neither sample nor report an error.
"""

from __future__ import annotations

import contextlib
import secrets
from collections.abc import Callable, Iterator
from multiprocessing.connection import Client, Connection, Listener
from typing import Any, TypeVar

from accelerate.utils import broadcast_object_list

from .. import _caller
from .._wire import JobError

T = TypeVar("T")


class Peers:
    """All ranks make the same calls. Each call raises `JobError` if another rank has failed or is gone."""

    def __init__(self, rank: int) -> None:
        self._rank = rank
        self.links: dict[int, Connection] = {}  # by rank: the main process has all others, and they have only it
        self._failure = ""  # of another rank

    def exchange(self, value: Any) -> list[Any]:
        """Returns the values of all ranks, in their order."""
        if self._rank:
            self._send("value", value)
            return list(self._receive(0))
        values = [value, *map(self._receive, sorted(self.links))]
        self._send("value", values)
        return values

    def in_main_process(self, work: Callable[[], T]) -> T | None:
        """Calls `work` in the main process. The others wait as they would for a job, so that their models sample."""
        if self._rank:
            _caller.wait(self.links[0])
            self._receive(0)
            return None
        with _caller.chore(self._raise_failures):
            result = work()
        self._send("value", None)
        return result

    def report(self, error: BaseException) -> None:
        self._send("error", self._failure or f"rank {self._rank} has failed with {type(error).__name__}: {error}")

    def _raise_failures(self, _: float) -> None:
        """Without this, the job would go on with the other replicas. A waiting rank sends nothing but its error."""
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


@contextlib.contextmanager
def connected(rank: int, count: int) -> Iterator[Peers]:
    """Needs all ranks. An error within the block reaches the others."""
    peers = Peers(rank)
    try:
        if count > 1:
            peers.links = _join(rank) if rank else _accept(count - 1)
        yield peers
    except BaseException as error:
        peers.report(error)
        raise
    finally:
        for link in peers.links.values():
            link.close()


def _accept(count: int) -> dict[int, Connection]:
    secret = secrets.token_bytes(32)
    with Listener(("127.0.0.1", 0), backlog=count, authkey=secret) as listener:
        broadcast_object_list([listener.address, secret])
        links = [listener.accept() for _ in range(count)]
    return {link.recv(): link for link in links}


def _join(rank: int) -> dict[int, Connection]:
    address, secret = broadcast_object_list([None, None])
    link = Client(address, authkey=secret)
    link.send(rank)
    return {0: link}
