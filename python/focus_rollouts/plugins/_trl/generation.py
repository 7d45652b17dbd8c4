"""What the functions of a script share while the job plays one batch of the trainer."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import random
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import numpy as np

from .internals import Internals

if TYPE_CHECKING:
    from trl import GRPOTrainer

    from .loss import RowsTrainer


@dataclasses.dataclass(frozen=True)
class Record:
    """What the reward functions have got and said for one rollout."""

    prompt: Any
    completion: Any
    rewards: list[float]  # of each function; NaN if it does not apply
    extra: dict[str, Any]  # from log_extra
    calls: int
    failures: int


Results = tuple[list[list[Record]], dict[str, list[float]]]
"""The records of each row, and the values from log_metric."""


class Generation:
    """The rows stay here, and a task has only the place of its row. So columns keep their Python types."""

    def __init__(self, trainer: RowsTrainer, rows: list[dict[str, Any]], ranks: int = 1) -> None:
        """ranks: how many processes call the functions."""
        self.trainer = trainer
        self._ranks = ranks
        self.rows = rows
        self.records: list[list[Record]] = [[] for _ in rows]
        self.logged: dict[str, list[float]] = collections.defaultdict(list)  # from log_metric
        self.errors: list[Exception] = []  # TRL lets them end the training, so the trainer raises the first one
        pools = Internals(trainer).environment_pool if trainer.environment_factories else {}
        self.idle = {name: list(pool) for name, pool in pools.items()}

    def results(self) -> Results:
        """Returns what the functions have said on this rank, unless one of them has failed."""
        self.raise_error()
        return self.records, dict(self.logged)

    def add(self, results: Results) -> None:
        """Takes the `results` of another rank."""
        records, logged = results
        for own, theirs in zip(self.records, records, strict=True):
            if own and theirs:  # a score names its record by a number that counts from 0 on each rank
                raise RuntimeError("two ranks have scored the same group")
            own += theirs
        for name, values in logged.items():
            self.logged[name] += values

    def raise_error(self) -> None:
        if self.errors:
            raise self.errors[0]

    def prompt(self, place: int) -> Any:
        row = self.rows[place]
        return row["prompt"] if "prompt" in row or not self.idle else [{"role": "user", "content": ""}]

    def source(self, place: int) -> str | None:
        """Returns the name of the row's environment, if the script has several."""
        if not Internals(self.trainer).has_several_environments:
            return None
        name: str | None = self.rows[place].get("environment")
        if name not in self.idle:
            raise ValueError(
                f"the column `environment` of a row is {name!r}, and environment_factory has only {', '.join(self.idle)}"
            )
        return name

    def take_environment(self, source: str | None) -> Any:
        """Returns an object that no rollout uses. As in TRL, it is made once and reset often, because it may hold a connection."""
        if self.idle[source]:
            return self.idle[source].pop(0)
        pool = Internals(self.trainer).environment_pool[source]
        # All rollouts of a group draw the same numbers. With those, their environments would choose the same port or folder.
        # So would those of two ranks.
        number = len(pool) * self._ranks + self.trainer.accelerator.process_index
        with _seeded(f"{self.trainer.args.seed} {source} {number}"):
            pool.append(self.trainer.environment_factories[source]())
        return pool[-1]


@contextlib.contextmanager
def _seeded(seed: str) -> Iterator[None]:
    """Gives a block its own random numbers, so that it changes none of those that follow."""
    with contextlib.ExitStack() as stack:
        stack.callback(random.setstate, random.getstate())
        stack.callback(np.random.set_state, np.random.get_state(legacy=False))
        random.seed(seed)
        np.random.seed(random.getrandbits(32))
        yield


def tools_of(trainer: GRPOTrainer, source: str | None) -> list[Any]:
    return list(Internals(trainer).environment_tools[source] if trainer.environment_factories else trainer.tools)
