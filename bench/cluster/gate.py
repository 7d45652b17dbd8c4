"""Tells a test which host plays which task, and holds rollouts until the test lets them end."""

import contextlib
import socket
import threading
from collections.abc import Callable

from hosts import BRIDGE

ADDRESS = (BRIDGE, 7000)


class Gate:
    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._passes: Callable[[str, int], bool] = lambda host, task: True
        self._seen: list[tuple[str, int]] = []
        self._held: dict[socket.socket, tuple[str, int]] = {}
        threading.Thread(target=self._accept, args=[socket.create_server(ADDRESS)], daemon=True).start()

    def seen(self, host: str) -> list[int]:
        """Returns the task of each rollout of a host that has come to the gate."""
        with self._lock:
            return [task for name, task in self._seen if name == host]

    def held(self, host: str) -> list[int]:
        """Returns the task of each rollout of a host that has got no answer."""
        with self._lock:
            return [task for name, task in self._held.values() if name == host]

    def allow(self, passes: Callable[[str, int], bool]) -> None:
        """Sets the hosts and tasks whose rollouts may end, now and later."""
        with self._lock:
            self._passes = passes
            self._answer(passes, b"0\n")

    def spoil(self, host: str) -> None:
        """Ends the held rollouts of a host with wrong rewards, so that the digest shows whether they count."""
        self._answer(lambda name, task: name == host, b"100\n")

    def _answer(self, chosen: Callable[[str, int], bool], answer: bytes) -> None:
        with self._lock:
            for connection in [c for c, rollout in self._held.items() if chosen(*rollout)]:
                del self._held[connection]
                with connection, contextlib.suppress(OSError):  # its worker was killed
                    connection.sendall(answer)

    def _accept(self, server: socket.socket) -> None:
        while True:
            threading.Thread(target=self._hold, args=[server.accept()[0]], daemon=True).start()

    def _hold(self, connection: socket.socket) -> None:
        with connection.makefile() as lines:
            words = lines.readline().split()
        if words:
            with self._lock:
                self._seen.append((words[0], int(words[1])))
                self._held[connection] = self._seen[-1]
                self.allow(self._passes)
