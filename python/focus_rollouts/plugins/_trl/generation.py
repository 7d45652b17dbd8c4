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
    """The arguments and the results of a script's reward functions for one rollout."""

    prompt: Any
    completion: Any
    rewards: list[float]  # The reward from each function, or NaN if the function does not apply.
    extra: dict[str, Any]  # The columns that the reward functions have passed to `log_extra`.
    calls: int
    failures: int


type Results = tuple[list[list[Record]], dict[str, list[float]]]
"""The records for each row of the dataset, and the values that reward functions have passed to `log_metric`."""


class Generation:
    """The dataset rows of one batch, with the environments and the reward results that belong to them.

    The rows stay in this process, and a task has only the index of its row. So the columns keep their Python types.
    """

    def __init__(self, trainer: RowsTrainer, rows: list[dict[str, Any]], ranks: int = 1) -> None:
        """ranks: how many processes call the script's rewards, tools and environments."""
        self.trainer = trainer
        self._ranks = ranks
        self.rows = rows
        self.records: list[list[Record]] = [[] for _ in rows]
        # The values that the reward functions have passed to `log_metric`, by name.
        self.logged: dict[str, list[float]] = collections.defaultdict(list)
        # The errors from the script's functions. In TRL such an error ends the training, so the trainer raises the
        # first.
        self.errors: list[Exception] = []
        pools = Internals(trainer).environment_pool if trainer.environment_factories else {}
        self.idle = {name: list(pool) for name, pool in pools.items()}

    def results(self) -> Results:
        """Returns the results of the reward functions on this rank.

        If one of the script's functions has failed, it raises that error.
        """
        self.raise_error()
        return self.records, dict(self.logged)

    def add(self, results: Results) -> None:
        """Adds the results of the reward functions on another rank."""
        records, logged = results
        for own, theirs in zip(self.records, records, strict=True):
            # A score names its record by an index that counts from 0 on each rank, so only one rank may score a group.
            if own and theirs:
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
        """Returns an environment that no rollout is using.

        As in TRL, an environment is made once and reset often, because it may hold a connection.
        """
        if self.idle[source]:
            return self.idle[source].pop(0)
        pool = Internals(self.trainer).environment_pool[source]
        # Each new environment gets its own seed, which also differs between ranks. All rollouts of a group draw the
        # same random numbers, so their environments would otherwise choose the same port or folder.
        number = len(pool) * self._ranks + self.trainer.accelerator.process_index
        with _seeded(f"{self.trainer.args.seed} {source} {number}"):
            pool.append(self.trainer.environment_factories[source]())
        return pool[-1]


@contextlib.contextmanager
def _seeded(seed: str) -> Iterator[None]:
    """Seeds `random` and NumPy within a block, and restores their states afterwards."""
    with contextlib.ExitStack() as stack:
        stack.callback(random.setstate, random.getstate())
        stack.callback(np.random.set_state, np.random.get_state(legacy=False))
        random.seed(seed)
        np.random.seed(random.getrandbits(32))
        yield


def tools_of(trainer: GRPOTrainer, source: str | None) -> list[Any]:
    return list(Internals(trainer).environment_tools[source] if trainer.environment_factories else trainer.tools)
