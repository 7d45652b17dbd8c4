"""Waits for sockets, with and without an event loop."""

from __future__ import annotations

import asyncio
import select
import socket
from typing import Any


class PausedLoop(asyncio.SelectorEventLoop):
    """An event loop whose clock stands while nobody waits. Otherwise a step of the trainer would use up the timeout of an async tool."""

    stood = 0.0

    def time(self) -> float:
        return super().time() - self.stood

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        if not isinstance(context.get("exception"), KeyboardInterrupt):  # the caller has got it
            super().default_exception_handler(context)


def can_read(readable: socket.socket) -> bool:
    """Says whether a read would return at once."""
    return bool(readable_among([readable.fileno()], 0))


def readable_among(fds: list[int], seconds: float) -> list[int]:
    """Waits at most so long until one of the file descriptors can be read, and returns all that can."""
    poll = select.poll()  # select fails with more than 1,024 open files
    for fd in fds:
        poll.register(fd, select.POLLIN)
    return [fd for fd, _ in poll.poll(seconds * 1000)]
