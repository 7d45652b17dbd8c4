"""The side of a check: its process, and the `Trial` through which it reports."""

import contextlib
import dataclasses
import faulthandler
import importlib
import multiprocessing
import os
import pathlib
import signal
import sys
import threading
import time
import traceback
from collections.abc import Iterator
from multiprocessing.connection import Connection
from typing import Literal

from checks import Check

CLONE = pathlib.Path(__file__).resolve().parents[2]

type Size = Literal["tiny", "small", "large"]


@dataclasses.dataclass(frozen=True)
class Settings:
    device: str
    size: Size
    seed: int
    profile: bool


class LeftOut(Exception):
    """A check raises it with the reason why this machine cannot run it. Any other exception fails the check."""


class Trial:
    """One run of a check. Whatever it reports is in the JSON at once.

    folder: is empty at first, and is the working directory. It is deleted afterwards.
    profiles: is true with --profile.
    """

    def __init__(self, settings: Settings, folder: pathlib.Path, runner: Connection) -> None:
        self.device, self.size, self.seed = settings.device, settings.size, settings.seed
        self.folder = folder
        self.profiles = settings.profile
        self._runner = runner

    def pick[T](self, *, tiny: T, small: T, large: T) -> T:
        """Returns the value for a CPU, for a GPU of 24 GB, or for one of 80 GB."""
        return {"tiny": tiny, "small": small, "large": large}[self.size]

    def note(self, **figures: object) -> None:
        """Adds figures to the JSON."""
        print(figures, flush=True)
        self._runner.send(("figures", figures))

    def show(self, text: str) -> None:
        """Adds a line to the table."""
        print(text, flush=True)
        self._runner.send(("lines", text))

    def floor(self, what: str, value: float, bound: Literal["at most", "at least"], limit: float) -> None:
        """Adds a ratio of times to the table, and marks it as met or missed. With tiny shapes it is not judged."""
        met = value <= limit if bound == "at most" else value >= limit
        verdict = "not judged" if self.size == "tiny" else "met" if met else "missed"
        self._runner.send(
            ("floors", {"what": what, "value": value, "bound": bound, "limit": limit, "verdict": verdict})
        )

    def require(self, holds: object, otherwise: str) -> None:
        """Fails the check unless the condition holds. The check goes on, so that its other figures are kept."""
        if not holds:
            print("FAILED:", otherwise, flush=True)
            self._runner.send(("failures", otherwise))

    @contextlib.contextmanager
    def alone(self) -> Iterator[None]:
        """Waits until all other checks have ended or wait too. Waiting does not count toward the time limit."""
        self._wait("waiting")
        yield
        self._wait("paused")

    def clock(self) -> float:
        """Returns the time in seconds, once the GPU has done its work."""
        import torch

        if self.device == "cuda":
            torch.cuda.synchronize()
        return time.perf_counter()

    def peak_gib(self) -> float:
        """Returns the most GPU memory that this process's tensors have had since the last call, or 0 on a CPU."""
        import torch

        if self.device != "cuda":
            return 0
        peak: int = torch.cuda.max_memory_allocated()
        torch.cuda.reset_peak_memory_stats()
        return peak / 2**30

    @contextlib.contextmanager
    def profiled(self, title: str) -> Iterator[None]:
        """Writes the profiler's tables of the block into the log. It slows the block, so do not time it."""
        import profiles
        import torch

        with torch.autograd.profiler.profile(
            use_device="cuda" if self.device == "cuda" else None, use_kineto=True
        ) as found:
            began = self.clock()
            yield
            seconds = self.clock() - began
        print(f"profile of {title}, which took {seconds:.2f} s", profiles.tables(found), sep="\n", flush=True)

    def _wait(self, state: str) -> None:
        if self.device == "cuda":
            import torch

            self.clock()
            torch.cuda.empty_cache()
        self._runner.send(("state", state))
        self._runner.recv()


def perform(check: Check, settings: Settings, folder: pathlib.Path, log: pathlib.Path, runner: Connection) -> None:
    """Is the main function of a check's process."""
    os.setsid()
    with log.open("w") as file:
        for stream in (sys.stdout, sys.stderr):
            os.dup2(file.fileno(), stream.fileno())
    faulthandler.enable()
    faulthandler.register(signal.SIGUSR1)  # the runner asks for the stacks before it ends a check that hangs
    threading.Thread(target=_end_with_the_runner, daemon=True).start()
    os.chdir(folder)
    module, function = check.function.split(":")
    try:
        getattr(importlib.import_module(module), function)(Trial(settings, folder, runner), *check.arguments)
        end = "end", ""
    except LeftOut as reason:
        end = "end", str(reason)
    except BaseException as error:  # noqa: BLE001 - the runner reports it
        traceback.print_exc()
        runner.send(("failures", f"{type(error).__name__}: {error}"))
        end = "end", ""
    sys.stdout.flush()
    sys.stderr.flush()
    runner.send(end)


def _end_with_the_runner() -> None:
    if runner := multiprocessing.parent_process():
        runner.join()
        os.killpg(0, signal.SIGKILL)
