"""Does what Kubernetes does, and no more: it starts a process again that has failed."""

import contextlib
import os
import signal
import subprocess
import threading
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

BACK_OFF = 1  # seconds
EXIT = "-- exit status"


def family(pid: int) -> list[int]:
    """Returns a process and all its descendants, as a scheduler finds them."""
    found = [pid]
    with contextlib.suppress(OSError):  # it has just ended
        for children in Path(f"/proc/{pid}/task").glob("*/children"):
            with contextlib.suppress(OSError):
                found += [one for child in children.read_text().split() for one in family(int(child))]
    return found


def send(pids: Iterable[int], number: signal.Signals) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


class Pod:
    """One supervised command. All its processes append to one log."""

    def __init__(self, name: str, command: Sequence[str], folder: Path, variables: Mapping[str, str]) -> None:
        self.name = name
        self.log = folder / f"{name}.log"
        self.failures = 0
        self.is_evicted = False  # it is started again also after an exit with 0
        self.has_machine = threading.Event()
        self.has_machine.set()
        self._command, self._folder, self._variables = command, folder, variables
        self._closed = threading.Event()
        self._starting = threading.Lock()
        self._start()
        self._watcher = threading.Thread(target=self._watch)
        self._watcher.start()

    def _start(self) -> None:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                self._command, cwd=self._folder, env=self._variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    def _watch(self) -> None:
        while (status := self.process.wait()) != 0 or self.is_evicted:
            self.is_evicted = False
            self.failures += 1
            with self.log.open("a") as log:
                print(EXIT, status, file=log)
            self.has_machine.wait()
            self._closed.wait(BACK_OFF)
            with self._starting:
                if self._closed.is_set():
                    return
                self._start()

    def has_succeeded(self) -> bool:
        return not self._watcher.is_alive()

    def said_since_start(self) -> str:
        return self.log.read_text().rpartition(EXIT)[2]

    def pids(self) -> list[int]:
        return family(self.process.pid) if self.process.poll() is None else []

    def close(self) -> None:
        with self._starting:
            self._closed.set()
        self.has_machine.set()
        send(self.pids(), signal.SIGKILL)
        self._watcher.join()
