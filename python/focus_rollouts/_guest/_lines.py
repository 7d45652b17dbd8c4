"""Lets other processes of this machine run the objects of a job too. Each has made the same objects itself.

focus talks only to the process that has started it. That process passes each connection for another one along a `Line`.
"""

from __future__ import annotations

import contextlib
import os
import pickle
import socket
import threading
from collections.abc import Mapping

from ._guests import HEADER_DIGITS

VALUES = b"v"  # begins the header of a pickle, whose size follows


class Line:
    """Leads to the `FarLink` of another process. It raises no error if that process is gone: its owner must watch for that."""

    def __init__(self) -> None:
        self._socket: socket.socket | None = None
        self._undelivered: list[int] = []
        self._sending = threading.Lock()  # the sources of a mixture are played in threads

    @property
    def is_open(self) -> bool:
        return self._socket is not None

    def open(self, far_end: socket.socket) -> None:
        self._socket = far_end

    def close(self) -> None:
        if self._socket:
            with contextlib.suppress(OSError):  # the other process was faster
                self._socket.shutdown(socket.SHUT_RDWR)
            self._socket.close()
        self._socket = None
        while self._undelivered:
            os.close(self._undelivered.pop())

    def pass_connection(self, header: bytes, fd: int) -> None:
        """Takes over a connection of focus."""
        if self._socket:
            with contextlib.suppress(OSError), self._sending:
                socket.send_fds(self._socket, [header], [fd])
                os.close(fd)
                return
        # If it were closed, focus would open the next one at once, and the calls would use up their tries.
        self._undelivered.append(fd)

    def pass_values(self, tables: Mapping[str, Mapping[int, object]]) -> None:
        """Sends `Table.own` of some tables, by their names. Call it before focus gets their rows."""
        content = pickle.dumps(tables)
        header = VALUES + str(len(content)).zfill(HEADER_DIGITS - len(VALUES)).encode()
        if self._socket:
            with contextlib.suppress(OSError), self._sending:
                self._socket.sendall(header + content)
