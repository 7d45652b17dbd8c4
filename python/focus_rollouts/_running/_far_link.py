"""Runs the objects of a job that another process of this machine has started. `_lines` is the side of that process."""

from __future__ import annotations

import pickle
from collections.abc import Mapping
from typing import Any

from .._guest._lines import VALUES
from .._settings._keys import Keys
from .._settings._tasks import Table
from ._caller import Link
from ._polling import can_read


class FarLink(Link):
    """Gets the connections of all jobs of another process, whose `Line` has the socket `fd`."""

    def __init__(self, keys: Keys) -> None:
        super().__init__(keys)
        self.socket.setblocking(True)  # the script may have set a default timeout
        self.uses_our_loop = True  # no call of this process waits for these jobs, so none can lend its loop
        self._passed: list[str] = []

    def accept(self) -> None:
        while not self.dropped and can_read(self.socket):
            super().accept()

    def forget_values(self) -> None:
        """Frees the values of the rows that were passed for calls that have ended."""
        while self._passed:
            del self.tables[self._passed.pop()]

    def _take(self, header: bytes, fds: list[int]) -> None:
        if not header.startswith(VALUES):
            super()._take(header, fds)
            return
        size = int(header.removeprefix(VALUES))
        content = bytearray()
        while len(content) < size:
            chunk = self.socket.recv(size - len(content))
            if not chunk:
                self.drop()
                return
            content += chunk
        for name, own in pickle.loads(content).items():
            table = Table()
            table.own = own
            self.tables[name] = table
            self._passed.append(name)

    def _values_at(self, origin: str) -> Mapping[str, Any]:
        self.accept()  # the values were sent before this frame, but over another socket
        return super()._values_at(origin)
