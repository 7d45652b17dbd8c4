"""The results, for JSON and as a table."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Any

from ._cosine import Sums, ceiling, cosine, interval

BUDGETS = (1, 2, 4)  # in groups of 8 for each task


def of_reference(reference: Sums) -> dict[str, Any]:
    tasks = len(reference.groups)
    return {
        "tasks": tasks,
        "useful_tasks": int((reference.useful > 0).sum()),
        "rollouts": int(8 * reference.groups.sum()),
        "cosine": interval(ceiling(reference)),
        "drift": reference.drift.sum() / reference.useful.sum(),
        "budgets": [budget * reference.cost()[0] / tasks for budget in BUDGETS],
    }


def of_strategy(sums: Sums, baseline: Sums, reference: Sums) -> dict[str, Any]:
    return {
        "tokens": sums.cost()[0] / len(sums.groups),
        "useful": sums.useful.sum() / sums.groups.sum(),
        "cosines": [interval(cosine(sums, reference, budget)) for budget in BUDGETS],
        "limit": interval(cosine(sums, reference, math.inf)),
        "gain": None if sums is baseline else interval(cosine(sums, reference, 1) - cosine(baseline, reference, 1)),
    }


def head(reference: dict[str, Any]) -> str:
    budgets = [f"{budget:.0f}" for budget in reference["budgets"]]
    names = [
        "search",
        "credit",
        "tokens a group",
        "useful",
        f"cosine at {budgets[0]} tokens a task",
        *(f"at {b}" for b in budgets[1:]),
        "limit",
        f"gain at {budgets[0]}",
    ]
    return (
        f"Reference: {reference['rollouts']} rollouts of {reference['tasks']} tasks, of which {reference['useful_tasks']} have different rewards. "
        f"Its own cosine with the true gradient is {_number(reference['cosine'])}.\n"
        f"± is half of a 95 % interval. The gain is over the first line; * marks one whose interval excludes 0.\n\n{_cells(names)}\n{'|---' * len(names)}|"
    )


def line(result: dict[str, Any]) -> str:
    gain = result["gain"]
    return _cells(
        [
            result["search"],
            result["credit"],
            f"{result['tokens']:.0f}",
            f"{100 * result['useful']:.0f} %",
            *map(_number, [*result["cosines"], result["limit"]]),
            _number(gain, "+") + (" *" if gain and abs(gain[0]) > gain[1] + 1e-4 else ""),
        ]
    )


def _number(found: tuple[float, float] | None, sign: str = "") -> str:
    return f"{found[0]:{sign}.2f} ± {found[1]:.2f}" if found else "n/a"


def _cells(cells: Sequence[str]) -> str:
    return f"| {' | '.join(cells)} |"
