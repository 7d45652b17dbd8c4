"""Reads the account of seconds of a run."""

from __future__ import annotations

import json
import os
import pathlib
from collections.abc import Iterator, Mapping
from typing import Any

_TAIL = 1 << 20  # bytes, more than the longest line of metrics.jsonl
_WORTH_TUNING = 10  # the seconds of the shortest run that gets advice, as in the summary


def of_run(path: pathlib.Path) -> dict[str, Any]:
    progress = _last_progress(path)
    if "seconds" not in progress:
        return {}
    return {**progress["seconds"], "bound": progress.get("bound", {})}


def _last_progress(path: pathlib.Path) -> dict[str, Any]:
    try:
        with open(path / "metrics.jsonl", "rb") as file:
            file.seek(max(0, file.seek(0, os.SEEK_END) - _TAIL))
            tail = file.read()
    except FileNotFoundError:
        return {}
    for line in reversed(tail.splitlines()):
        try:
            found = json.loads(line)
        except ValueError:
            continue  # the job is writing it, or was killed meanwhile
        if isinstance(found, dict):
            return found
    return {}


def lines(path: pathlib.Path) -> Iterator[tuple[str, str]]:
    """Yields the lines that the summary of `focus run` has."""
    progress = _last_progress(path)
    account, bound = progress.get("seconds"), progress.get("bound")
    if not account or not sum(account["slowest"].values()):
        return
    yield "mean time", _described(account["mean"])
    yield "slowest", _described(account["slowest"])
    if bound and progress["elapsed_s"] >= _WORTH_TUNING:
        yield (
            "bounded by",
            f"{bound['by']}: {bound['reason']} for {100 * bound['share']:.0f} % of the time; {bound['advice']}",
        )


def _described(parts: Mapping[str, float]) -> str:
    total = sum(parts.values())
    largest_first = sorted(parts.items(), key=lambda part: -part[1])
    shares = [f"{name} {100 * seconds / total:.0f} %" for name, seconds in largest_first if seconds >= total / 100]
    return f"{total:.2f} s: {', '.join(shares)}"
