"""Prints how many tasks independent rollouts and repeated rewinds solve with the same budget of generated tokens.

    pip install reasoning-gym==0.1.25
    python compare.py --out runs/sokoban

Each seed has its own tasks, and all strategies get the same ones. A cell has the mean of the seeds and their range.
"""

import argparse
import json
import pathlib
import statistics
import subprocess
import sys
from typing import Any

from puzzle import MOST_MOVES, puzzles, task

HERE = pathlib.Path(__file__).parent
SEEDS, TASKS = (1, 2, 3), 50
SOKOBAN_BUDGET = 8 * 2 * MOST_MOVES  # the most that a group of 8 can cost
# A rollout begins only if its longest form fits into the budget. That has about 1,400 tokens, and a usual one under 200.
CALCULATOR_BUDGET = 3000

Keys = dict[str, Any]


def strategies(budget: int) -> dict[str, Keys]:
    limited = {"budget": {"generated_tokens": budget}}
    rewind = {"kind": "rewind", "until_solved": True, **limited}
    return {
        "groups of 8": {"search": {"kind": "group", "size": 8}},
        "independent, 2 at a time": {"search": {"kind": "group", "size": 2, "until_spread": 1000, **limited}},
        "rewinds, 2 at a time": {"search": {**rewind, "size": 2, "branches": 2}},
        "rewinds, 1 at a time": {"search": {**rewind, "size": 1, "branches": 1}},
    }


def sokoban_strategies() -> dict[str, Keys]:
    """Adds the plainest use of the solver, which needs no tree: the rollout ends at its fatal move."""
    groups, independent, rewinds, single = strategies(SOKOBAN_BUDGET).items()
    without_solver = {name: {**keys, "env.args": {"solver": "off"}} for name, keys in (groups, independent)}
    ended = {
        f"{name}, ended at the fatal move": {**keys, "env.args": {"solver": "ends"}}
        for name, keys in (independent, rewinds)
    }
    return {**without_solver, **dict([rewinds, single]), **ended}


def write_tasks(path: pathlib.Path, rows: list[Keys]) -> Keys:
    """Returns the keys with which job.yaml runs these rows."""
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    return {"tasks": str(path.resolve()), "python.interpreter": sys.executable}


def run(focus: str, job: str, out: pathlib.Path, keys: Keys) -> dict[str, int]:
    """Returns the line `solved` of the summary."""
    settings = [f"--set={key}={json.dumps(value)}" for key, value in keys.items()]
    summary = json.loads(
        subprocess.check_output([focus, "run", HERE / job, "--out", out, "--replace", "--quiet", "--json", *settings])
    )
    if summary["rollouts_failed"] or summary["groups_dropped"]:
        raise RuntimeError(f"{out}: rollouts have failed or groups were dropped, so the counts are not comparable")
    solved: dict[str, int] = summary["solved_tasks"]
    return solved


def cell(values: list[float], decimals: int) -> str:
    return f"{statistics.mean(values):,.{decimals}f} ({min(values):,.{decimals}f} to {max(values):,.{decimals}f})"


def print_rows(
    focus: str, out: pathlib.Path, title: str, job: str, tasks: dict[int, Keys], arms: dict[str, Keys]
) -> None:
    for number, (name, keys) in enumerate(arms.items()):
        runs = [
            run(focus, job, out / f"strategy-{number}-seed-{seed}", {"seed": seed, **tasks[seed], **keys})
            for seed in SEEDS
        ]
        solved = cell([r["solved"] for r in runs], 0)
        tokens = cell([r["generated_tokens"] for r in runs], 0)
        rate = cell([1000 * r["solved"] / r["generated_tokens"] for r in runs], 2)
        print(f"| {title if number == 0 else ''} | {name} | {solved} | {tokens} | {rate} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--out", type=pathlib.Path, required=True, help="the folder for the tasks and the runs")
    parser.add_argument("--focus", default="focus", help="the program")
    args = parser.parse_args()
    args.out.mkdir(parents=True, exist_ok=True)

    loose, tight = {}, {}
    for seed in SEEDS:
        entries = list(puzzles(1000 * seed, TASKS))
        loose[seed] = write_tasks(args.out / f"loose-{seed}.jsonl", [task(entry, MOST_MOVES) for entry in entries])
        tight[seed] = write_tasks(
            args.out / f"tight-{seed}.jsonl", [task(entry, len(entry["answer"])) for entry in entries]
        )
    sums = {seed: {"tasks": {"count": TASKS}} for seed in SEEDS}

    print(
        f"| tasks | strategy | solved of {TASKS} | generated tokens | solved for 1,000 tokens |\n|---|---|---|---|---|"
    )
    print_rows(
        args.focus, args.out / "loose", f"Sokoban in {MOST_MOVES} moves", "job.yaml", loose, sokoban_strategies()
    )
    print_rows(
        args.focus,
        args.out / "tight",
        "Sokoban in as many moves as reasoning-gym's solution",
        "job.yaml",
        tight,
        sokoban_strategies(),
    )
    print_rows(
        args.focus, args.out / "calculator", "calculator", "calculator.yaml", sums, strategies(CALCULATOR_BUDGET)
    )


if __name__ == "__main__":
    main()
