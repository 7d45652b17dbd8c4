"""Collects the values that a reward for many samples logs beside its scores."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from ..boundary.reward_texts import Named


class Logs:
    """The extra values of one call. They are stored with the score of each sample."""

    def __init__(self, count: int) -> None:
        self.extras: list[Named] = [{} for _ in range(count)]

    def functions(self) -> tuple[Callable[[str, Iterable[object]], None], Callable[[str, object], None]]:
        """Returns the functions log_extra and log_metric, which TRL passes to a reward."""
        logged: dict[str, list[Any]] = {}

        def log_extra(name: str, values: Iterable[object]) -> None:
            for extra, value in zip(self.extras, values):
                extra[name] = value

        def log_metric(name: str, value: object) -> None:
            values = logged.setdefault(name, [])
            values.append(value)
            # TRL logs the mean of all calls, such as one for each completion.
            several = len(values) > 1 and all(hasattr(one, "__float__") for one in values)
            log_extra(name, [sum(values) / len(values) if several else value] * len(self.extras))

        return log_extra, log_metric

    def add_returned(self, logs: object) -> None:
        """Adds the `extra_logs` that a reward returns in OpenRLHF. Each has one value for each sample, or one for all."""
        if not isinstance(logs, dict):
            return
        for name, logged in logs.items():
            values = logged.tolist() if hasattr(logged, "tolist") else logged
            is_per_sample = isinstance(values, list) and len(values) == len(self.extras)
            for i, extra in enumerate(self.extras):
                extra[name] = values[i] if is_per_sample else values
