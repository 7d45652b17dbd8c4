"""Notices the signals that can spoil the result of an object."""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import subprocess
import threading
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any

_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2)


class Witness:
    """A child process that echoes, and that ends of the same signals as the children of objects.

    A terminal sends Ctrl-C to the whole process group. A reward would then score the tests that it runs as failed,
    also if this process handles the signal without an exception, or in another thread.
    """

    def __init__(self) -> None:
        program = shutil.which("cat", path=os.defpath) or "cat"
        self._process: Any = subprocess.Popen(
            [program, "-u"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0
        )

    def is_alive(self) -> bool:
        """Asks for an echo, because the status does not show a signal that is still on its way."""
        try:
            self._process.stdin.write(b".")
        except BrokenPipeError:
            return False
        return bool(self._process.stdout.read(1))

    def close(self) -> None:
        with self._process:
            self._process.kill()


class Handlers:
    """Sees what the caller's signal handlers raise, before an object can catch it.

    While `note` is set, it gets the exception, which is then raised at once. Otherwise the exception waits, so that no lock stays held.
    """

    def __init__(self) -> None:
        self.note: Callable[[BaseException], None] | None = None
        self._pending: list[BaseException] = []
        self._theirs: dict[int, Any] = {}
        self._pid: int | None = None

    @contextlib.contextmanager
    def installed(self) -> Iterator[None]:
        numbers = _SIGNALS if threading.current_thread() is threading.main_thread() else ()
        self._theirs = {number: handler for number in numbers if callable(handler := signal.getsignal(number))}
        try:
            self._pid = os.getpid()
            for number in self._theirs:
                signal.signal(number, self._handle)
            yield
        finally:
            self._pid = None
            for number, handler in self._theirs.items():
                if signal.getsignal(number) == self._handle:
                    signal.signal(number, handler)
        self.let_through(None)

    def let_through(self, note: Callable[[BaseException], None] | None) -> None:
        """Sets `note`, and raises the exception that has waited."""
        self.note = note
        if self._pending:
            raise self._pending.pop()

    def _handle(self, number: int, frame: FrameType | None) -> None:
        try:
            self._theirs[number](number, frame)
        except BaseException as error:
            if self._pid != os.getpid():  # a fork has inherited the handler, or a debugger has put it back later
                raise
            if self.note:
                self.note(error)
                raise
            self._pending.append(error)
