"""Tells from the engines' label how many steps their weights have been trained.

The number of a round does not tell that. train.py generates round n with the weights after n steps, and miles'
train_async.py with older ones, and the rollout function cannot see which script runs. The label does not tell it
either: it counts updates or optimizer steps. But both scripts update the engines at most once between two calls of the
rollout function, and never during a call. So a new label means one update. `_miles.labels` makes sure that each update
brings one.

A round in which only a critic trains counts as a step, as it does in the trainer's checkpoints.
"""

from __future__ import annotations

from ..._protocol._wire import JobError
from .engines import UNLABELLED


class Versions:
    """The versions of one process of the trainer.

    interval: the steps between two updates in train_async.py, or None if the engines get no updates. train.py updates
    the engines after each step, whatever the interval is.
    start: the steps of the engines' weights at the first call.
    """

    def __init__(self, interval: int | None, start: int) -> None:
        self._interval = interval
        self._label: str | None = None
        # The trainer's finished steps at its start, and at each update since then.
        self._updates = [start]
        self._counts: dict[int, int] = {}  # the number in the label of each version
        self._is_synchronous = False  # True once a round has shown that train.py runs

    def of_round(self, number: int, label: str) -> int:
        """Returns the version of the weights that sample a round of training."""
        # train_async.py begins a round before it trains the one before.
        at_least = number if self._is_synchronous else self._last_update_until(number - 1)
        version = self._read(label, at_least, at_most=number)
        if self._updates[-1] < at_least:
            raise JobError(
                f"the engines should have got the weights of step {at_least}, but their label is still {label!r}, "
                "so nobody knows which weights they have"
            )
        self._is_synchronous = self._updates[0] < self._updates[-1] == number
        return version

    def of_evaluation(self, number: int, label: str) -> int:
        """Returns the version of the weights in the evaluation after a round, or in the one before the first round."""
        return self._read(label, self._last_update_until(number + 1), at_most=number + 1)

    def lag(self, version: int) -> int:
        """Returns how much the engines' label has grown since they had this version. miles limits staleness by that."""
        return max(self._counts.values()) - self._counts[version]

    def _read(self, label: str, at_least: int, at_most: int) -> int:
        if self._label not in (None, label):
            if label == UNLABELLED:
                raise JobError("all engines have restarted since the last update, and have lost the trainer's weights")
            self._updates.append(max(at_least, min(self._next_update(), at_most)))
        self._label = label
        # A trainer that sends only differences sends nothing at its start, even after a restart. Its engines keep the
        # weights of --hf-checkpoint until the first update.
        version = 0 if label == UNLABELLED else self._updates[-1]
        self._counts[version] = int(label) if label.isdecimal() else 0
        return version

    def _last_update_until(self, steps: int) -> int:
        return steps - steps % self._interval if self._interval else 0

    def _next_update(self) -> int:
        return self._last_update_until(self._updates[-1]) + (self._interval or 1)
