"""Finds the errors of a rollout in its rows. dataset/rollouterrors.go has the same rules."""

from __future__ import annotations

import json
import pathlib
from collections.abc import Iterator
from typing import NamedTuple

from .._episodes import Json
from ._stored_earlier import StoredRow

_FAILED = "failed:"


class Error(NamedTuple):
    cause: str
    detail: str


class Unplayed(NamedTuple):
    """A rollout that failed before its first turn, and so has no row."""

    task_id: str | None
    error: Error


def errors_of(rows: list[StoredRow]) -> list[Error]:
    """Returns the errors of the infrastructure, the environment and the rewards. Those of the rewards come last."""
    of_rewards: dict[str, Error] = {}
    for row in rows:  # if agents have their own scores, their rows list different rewards
        details = row["info"].get("volatile", {}).get("reward_failures", {})
        for reward in row["info"].get("rewards", ()):
            if "failure" in reward:
                name = reward["name"]
                of_rewards.setdefault(name, Error(reward["failure"]["cause"], details.get(name, "")))
    cause = _cause_at_end(rows)
    detail = rows[-1]["info"].get("volatile", {}).get("failure_detail", "")
    at_end = [Error(cause, detail)] if cause else []
    return [*at_end, *of_rewards.values()]


def mistakes_of(rows: list[StoredRow]) -> list[str]:
    """Returns the cause of each mistake that the model was told about, such as an error of a tool."""
    return [failure["cause"] for failure in _failures_of_turns(rows) if failure["class"] == "model_visible"]


def _cause_at_end(rows: list[StoredRow]) -> str | None:
    info = rows[-1]["info"]
    volatile = info.get("volatile", {})
    if rows[-1]["stop_reason"] == "failed" and "failure" in info:
        return str(info["failure"]["cause"])
    if "env_failure" in volatile:
        return str(volatile["env_failure"]["cause"])
    for failure in _failures_of_turns(rows):
        if failure["class"] == "task" and failure["cause"].startswith("env_"):
            return str(failure["cause"])
    # Up to release 0.7.0, an error of get_reward after a limit has left only its message.
    return "env_broke" if "failure_detail" in volatile and "failure" not in info else None


def _failures_of_turns(rows: list[StoredRow]) -> Iterator[Json]:
    return (turn["failure"] for row in rows for turn in row["info"]["turns"] if "failure" in turn)


def unplayed_of(run: pathlib.Path, shard: str, nodes: list[Json]) -> Iterator[Unplayed]:
    """Yields the rollouts without a row among the nodes of a shard, which come after their parents."""
    notes = _notes_of(run, shard)
    turns: dict[tuple[str, int | None], int] = {}
    for node in nodes:
        tree = node["tree"]
        so_far = turns.get((tree, node["parent"]), 0) + node["turns"]
        turns[tree, node["node"]] = so_far
        if so_far == 0 and node["status"].startswith(_FAILED):
            note = notes.get(tree, {})
            yield Unplayed(note.get("task_id"), Error(node["status"].removeprefix(_FAILED), note.get("error", "")))


def _notes_of(run: pathlib.Path, shard: str) -> Json:
    """Returns the task and the message for each tree. A run is whole without this file."""
    number = pathlib.PurePosixPath(shard).stem.rpartition("-")[2]
    try:
        return dict(json.loads((run / "unplayed" / f"{number}.json").read_bytes()))
    except (OSError, ValueError, TypeError):
        return {}
