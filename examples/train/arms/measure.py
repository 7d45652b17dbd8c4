"""What a trial function gets, what it returns, and how it counts CPU time."""

import contextlib
import dataclasses
import pathlib
import time
from collections.abc import Iterator

import psutil  # type: ignore[import-untyped, unused-ignore]


@dataclasses.dataclass(frozen=True)
class Trial:
    """One arm with one seed. It has a process of its own, which works in the folder of the plan."""

    seed: int
    position: int
    """The place of the seed in the plan, from 0. It selects the seed's own rows of a file of tasks."""
    out: pathlib.Path
    """An empty folder, which is deleted after the trial."""
    program: str
    """The path of focus."""
    kept: pathlib.Path | None = None
    """A folder that outlasts a stop, so that a long trial can go on from it. It is deleted once the result is stored."""


@dataclasses.dataclass(frozen=True)
class Point:
    """One measurement of a trial, with all that the trial has cost until then."""

    round: int
    solved: float
    """The share of the held-out tasks that were solved, from 0 to 1."""
    generated_tokens: int
    trainer_tokens: int
    """The tokens of the trainer's forward passes. A prefix that the rows of a pack share counts once."""
    trainer_cpu_s: float
    focus_cpu_s: float
    shares: dict[str, float] = dataclasses.field(default_factory=dict)
    """Further shares by their names. The tables show them in percent, so all points of a plan need the same names."""
    examples: list[str] = dataclasses.field(default_factory=list)
    """Texts for the reader of the results, such as notes of the model."""


class Clock:
    """Counts the CPU seconds of this process as the trainer's, and those of all processes below it as those of focus."""

    def __init__(self) -> None:
        self._trainer_zero, self._focus_zero = _cpu_seconds()

    def read(self) -> tuple[float, float]:
        """Returns the seconds of the trainer and of focus since the clock was made."""
        trainer, focus = _cpu_seconds()
        return round(trainer - self._trainer_zero, 2), round(focus - self._focus_zero, 2)

    @contextlib.contextmanager
    def stopped(self) -> Iterator[None]:
        """Leaves out the time of a block, such as a measurement."""
        trainer_before, focus_before = _cpu_seconds()
        yield
        trainer_after, focus_after = _cpu_seconds()
        self._trainer_zero += trainer_after - trainer_before
        self._focus_zero += focus_after - focus_before


def _cpu_seconds() -> tuple[float, float]:
    me = psutil.Process()
    own = me.cpu_times()
    below = own.children_user + own.children_system
    for process in me.children(recursive=True):
        # The time of a process that has ended moves to its parent's count of children.
        with contextlib.suppress(psutil.NoSuchProcess):
            times = process.cpu_times()
            below += times.user + times.system + times.children_user + times.children_system
    return time.process_time(), below
