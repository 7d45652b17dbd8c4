"""Makes the data frame that has a line for each rollout."""

from __future__ import annotations

from collections.abc import Iterable
from types import ModuleType
from typing import Any

from .._episodes import Json
from ..scoring import Episode, _text_of
from ._errors import Error, Unplayed, errors_of, mistakes_of
from ._stored_earlier import StoredRow

_EXACT_IN_FLOAT = 2**53


def frame_of(
    pandas: ModuleType, rollouts: Iterable[tuple[Episode, list[StoredRow]]], unplayed: Iterable[Unplayed]
) -> Any:
    """A column of the tasks has the same name in all lines. It gets `row/` before it until that name is free.

    The rollouts without a row come last, so that the others keep the places that they have among the episodes.
    """
    lines, tasks, errors = [], [], []
    for episode, rows in rollouts:
        lines.append(_line_of(episode, rows))
        tasks.append(episode.row)
        errors.append(_error_fields(errors_of(rows), mistakes_of(rows)))
    for failed in unplayed:
        lines.append(_line_without_turns(failed))
        tasks.append({})
        errors.append(_error_fields([failed.error], []))
    columns, of_tasks = _columns_of(lines), _columns_of(tasks)
    for name, values in of_tasks.items():
        free = name
        while free in columns or (free != name and free in of_tasks):
            free = f"row/{free}"
        columns[free] = values
    for name, values in _columns_of(errors).items():
        # These columns are younger than users' programs, so a task's column keeps its name.
        free = name
        while free in columns:
            free = f"rollout/{free}"
        columns[free] = values
    return pandas.DataFrame({name: _series(pandas, values) for name, values in columns.items()})


def _error_fields(errors: list[Error], mistakes: list[str]) -> Json:
    return {
        "error": " ".join(error.cause for error in errors) or None,
        "error_detail": "\n\n".join(error.detail for error in errors if error.detail) or None,
        "mistakes": " ".join(mistakes) or None,
    }


def _line_without_turns(failed: Unplayed) -> Json:
    return {
        **dict.fromkeys(("rollout_id", "group_id")),
        "task_id": failed.task_id,
        "prompt": "",
        "answer": "",
        **dict.fromkeys(("truth", "reward")),
        "stop_reason": "failed",
        **dict.fromkeys(("truncated", "hinted"), False),
        **dict.fromkeys(("turns", "calls", "tokens", "folds"), 0),
    }


def _columns_of(lines: list[Json]) -> dict[str, list[Any]]:
    names = dict.fromkeys(name for line in lines for name in line)
    return {name: [line.get(name) for line in lines] for name in names}


def _series(pandas: ModuleType, values: list[object]) -> Any:
    """Keeps the values as objects if the type that pandas chooses cannot hold them."""
    try:
        series = pandas.Series(values)
    except (UnicodeEncodeError, OverflowError):  # a lone surrogate, or an integer beyond all floats
        return pandas.Series(values, dtype=object)
    if series.dtype.kind == "f" and any(isinstance(one, int) and abs(one) > _EXACT_IN_FLOAT for one in values):
        return pandas.Series(values, dtype=object)
    return series


def _line_of(episode: Episode, rows: list[StoredRow]) -> Json:
    """Returns the line of a rollout in a data frame."""
    questions = [message for message in episode.prompt if message["role"] == "user"]
    given = sum(not turn.segments for turn in episode.turns)
    if given:  # the observations of given turns are no questions
        replies = [at for at, message in enumerate(episode.prompt) if message["role"] == "assistant"]
        questions = [message for message in episode.prompt[: replies[-given]] if message["role"] == "user"]
    return {
        **{name: getattr(episode, name) for name in ("rollout_id", "group_id", "task_id")},
        "prompt": _text_of(questions[-1]) if questions else "",
        "answer": episode.answer,
        "truth": episode.truth,
        "reward": episode.reward,
        **{f"reward/{name}": value for name, value in episode.rewards.items()},
        **{f"reward/{name}/{key}": value for name, extra in episode.extras.items() for key, value in extra.items()},
        "stop_reason": episode.stop_reason,
        "truncated": episode.truncated,
        "hinted": episode.hinted,
        "turns": len(episode.turns),
        "calls": len(episode.calls),
        "tokens": _length(rows),
        "folds": episode.folds,
    }


def _length(rows: list[StoredRow]) -> int:
    """Counts as the metric `length/mean` does."""
    return sum(turn["n"] for row in rows if row["info"].get("invalid") != "untrained" for turn in row["info"]["turns"])
