"""The groups that an asynchronous loop reports with a step."""

from __future__ import annotations

import json
from collections.abc import Iterable

from ._rows._group import Group

type Reported = Iterable[Group | str | Iterable[Group]]
"""Batches, groups or their `figures`."""


def figures_of(argument: str, given: object) -> list[str]:
    """Returns the figures of each group. argument: its name in errors."""
    if isinstance(given, Group):
        if not given.figures:
            raise ValueError(
                f"{argument}: a group is not from `play` with across_updates=True, so its batch counts as a step already"
            )
        return [given.figures]
    if isinstance(given, str):
        return [given]
    if isinstance(given, dict) or not isinstance(given, Iterable):
        raise TypeError(f"{argument}: pass batches, whole groups or their figures, and no {type(given).__name__}")
    return [text for item in given for text in figures_of(argument, item)]


def figures_of_failed(given: Reported) -> list[str]:
    """The job gets these among the trained groups, so that their rollouts count."""
    return [json.dumps(json.loads(text) | {"failed": True}) for text in figures_of("failed", given)]
