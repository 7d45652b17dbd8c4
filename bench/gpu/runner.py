"""Runs checks side by side, each in its own process, and lets the timed ones take turns on an idle machine.

A round of turns begins when every check that has started is waiting for its turn. A check that has had its turn is
paused until the round is over.
"""

import contextlib
import multiprocessing
import multiprocessing.connection
import os
import pathlib
import signal
import tempfile
import time

import machine
from checks import Check
from report import Report
from trial import Settings, perform

ENVIRONMENT = {
    "HF_HUB_OFFLINE": "1",
    "HF_HUB_DISABLE_TELEMETRY": "1",
    "HF_HUB_DISABLE_PROGRESS_BARS": "1",
    "DO_NOT_TRACK": "1",
    "VLLM_NO_USAGE_STATS": "1",
    "VLLM_HOST_IP": "127.0.0.1",
    "TRL_EXPERIMENTAL_SILENCE": "1",
    "PYTHONUNBUFFERED": "1",
}
USABLE = 0.95  # of the GPU's memory


class Started:
    """The process of a check. Its state is running, waiting, alone or paused."""

    def __init__(self, check: Check, settings: Settings, log: pathlib.Path) -> None:
        self.check, self.state, self.seconds = check, "running", 0.0
        self._folder = tempfile.TemporaryDirectory(prefix="focus-gpu-", ignore_cleanup_errors=True)
        self.pipe, theirs = multiprocessing.Pipe()
        arguments = check, settings, pathlib.Path(self._folder.name), log, theirs
        # Forks share the time of the imports, but CUDA does not survive a fork.
        forks, spawns = multiprocessing.get_context("forkserver"), multiprocessing.get_context("spawn")
        self.process = (forks if settings.device == "cpu" else spawns).Process(target=perform, args=arguments)
        self.process.start()
        theirs.close()

    @property
    def works(self) -> bool:
        return self.state in ("running", "alone")

    def resume(self, state: str) -> None:
        self.state = state
        with contextlib.suppress(ConnectionError):  # the next read shows that it has died
            self.pipe.send(None)

    def log_stacks(self) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.kill(self._pid, signal.SIGUSR1)
        time.sleep(0.5)

    def end(self) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self._pid, signal.SIGKILL)
        self.process.kill()  # it may not have its own group yet
        self.process.join()
        self.pipe.close()
        self._folder.cleanup()

    @property
    def _pid(self) -> int:
        assert self.process.pid
        return self.process.pid


class Runner:
    def __init__(self, found: machine.Machine, settings: Settings, report: Report) -> None:
        self._machine, self._settings, self._report = found, settings, report
        self._queue: list[Check] = []
        self._started: list[Started] = []

    def run(self, checks: list[Check]) -> None:
        os.environ.update(ENVIRONMENT)
        os.environ.setdefault("OMP_NUM_THREADS", "1")
        # A check sees one GPU, or the trainers would use all of them.
        first = os.environ.get("CUDA_VISIBLE_DEVICES", "0").split(",")[0]
        os.environ["CUDA_VISIBLE_DEVICES"] = first if self._settings.device == "cuda" else ""
        for check in checks:
            self._report.add(check.name)
            if reason := self._obstacle(check):
                self._report.end(check.name, 0, reason)
            else:
                self._queue.append(check)
        try:
            while self._queue or self._started:
                self._start()
                self._give_turn()
                self._listen()
        finally:
            for one in self._started:
                one.end()

    def _gib(self, check: Check) -> float:
        return {"tiny": 0, "small": check.small_gib or check.gib, "large": check.gib}[self._settings.size]

    def _obstacle(self, check: Check) -> str:
        if absent := machine.missing(check.needs):
            return f"it needs {', '.join(absent)}"
        if self._gib(check) > USABLE * self._machine.gib:
            return f"it needs {self._gib(check):.0f} GiB of GPU memory"
        return ""

    def _start(self) -> None:
        if any(one.state in ("alone", "paused") for one in self._started):
            return
        for check in list(self._queue):
            gib = self._gib(check) + sum(self._gib(one.check) for one in self._started)
            if gib <= USABLE * self._machine.gib and sum(one.works for one in self._started) < self._machine.cores:
                self._queue.remove(check)
                self._started.append(Started(check, self._settings, self._report.log(check.name)))

    def _give_turn(self) -> None:
        if any(one.works for one in self._started):
            return
        if waiting := [one for one in self._started if one.state == "waiting"]:
            waiting[0].resume("alone")
            return
        for one in self._started:
            one.resume("running")

    def _listen(self) -> None:
        began = time.monotonic()
        ready = multiprocessing.connection.wait([one.pipe for one in self._started], timeout=0.5)
        elapsed = time.monotonic() - began
        for one in list(self._started):
            one.seconds += elapsed * one.works
            if one.pipe in ready:
                self._receive(one)
            elif not one.process.is_alive() and not one.pipe.poll():  # a child of it may keep the pipe open
                self._crashed(one)
            elif one.seconds > one.check.seconds:
                one.log_stacks()
                self._fail(one, f"it did not end within {one.check.seconds} seconds")

    def _receive(self, one: Started) -> None:
        try:
            kind, value = one.pipe.recv()
        except (EOFError, ConnectionError):
            self._crashed(one)
            return
        if kind == "state":
            one.state = value
        elif kind == "end":
            self._end(one, value)
        else:
            self._report.record(one.check.name, kind, value)

    def _crashed(self, one: Started) -> None:
        one.process.join(5)
        self._fail(one, f"its process has ended with status {one.process.exitcode}")

    def _fail(self, one: Started, why: str) -> None:
        self._report.record(one.check.name, "failures", why)
        self._end(one, "")

    def _end(self, one: Started, why_left_out: str) -> None:
        self._report.end(one.check.name, one.seconds, why_left_out)
        one.end()
        self._started.remove(one)
