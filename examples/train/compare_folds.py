"""Trains the embedded model with its notes, without them and with rival notes, and compares what it learned.

folds/README.md has the plan. Each training adds a line to results.jsonl in the folder of --out. Those that it has already are not repeated.
"""

import argparse
import functools
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
from typing import Any

from matplotlib import rcParams
from matplotlib.figure import Figure
from resumable import curves_of

HERE = pathlib.Path(__file__).resolve().parent
# The flags of train.py that all runs have, and those of each setting. The first setting is the baseline.
COMMON = ["--lr", "2e-4", "--entropy", "0", "--tasks", "1", "--tokens", "14000", "--rounds", "8", "--every", "4"]
SETTINGS = {
    "notes trained": [],
    "notes left out": ["--leave-out", "fold"],
    "rival notes": [
        "--set",
        "search={path: METHODS/rival_notes.py, args: {rollouts: 2, rivals: 3, folds: 16}, budget: {leaves: 128}}",
    ],
}
FIRST_SEED = 101
# 97.5 % quantiles of Student's t distribution, by degrees of freedom.
T = (0, 12.71, 4.30, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26)

Curve = list[dict[str, Any]]
"""The lines of a training's log that have a held-out success."""


def main() -> None:
    p = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter, allow_abbrev=False
    )
    p.add_argument("--focus", default="focus", help="the program")
    p.add_argument(
        "--out",
        type=pathlib.Path,
        default=pathlib.Path("runs/compare-folds"),
        help="the folder for the results and their chart",
    )
    p.add_argument("--seeds", type=int, default=6, choices=range(2, 11), help="runs of each setting")
    args, others = p.parse_known_args()  # the others are for train.py
    seeds = range(FIRST_SEED, FIRST_SEED + args.seeds)
    runs = {
        (name, seed): {"flags": [*COMMON, *own, *others], "seed": seed}
        for seed in seeds
        for name, own in SETTINGS.items()
    }
    found = curves_of(functools.partial(training, args.focus), runs, args.out / "results.jsonl", os.cpu_count() or 1)
    curves = {name: [found[name, seed] for seed in seeds] for name in SETTINGS}
    print(table(curves))
    draw(curves, args.out / "curves.svg")


def training(program: str, flags: list[str], seed: int) -> Curve:
    # The results hold the flags, and must not depend on where the clone is.
    flags = [
        flag.replace("METHODS/rival_notes.py", json.dumps(f"{HERE.parent}/methods/rival_notes.py")) for flag in flags
    ]
    with tempfile.TemporaryDirectory() as out:
        command = [
            sys.executable,
            f"{HERE}/train.py",
            f"{HERE}/folds/job.yaml",
            *flags,
            "--focus",
            program,
            "--out",
            out,
            "--seed",
            str(seed),
        ]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        log = map(json.loads, pathlib.Path(out, "log.jsonl").read_text().splitlines())
        return [line for line in log if "held_out" in line]


def table(curves: dict[str, list[Curve]]) -> str:
    """Returns a Markdown table of the first and the last measurement. Differences are taken seed by seed."""
    baseline = next(iter(curves))
    head = [
        "setting",
        "solved before, %",
        "solved after, %",
        f"difference to {baseline}",
        "generated tokens",
        "prompt tokens",
    ]
    lines = [head, ["---"] * len(head)]
    for name, of in curves.items():
        before = statistics.mean(solved(of, 0))
        differences = [mine - other for mine, other in zip(solved(of, -1), solved(curves[baseline], -1))]
        difference = "" if name == baseline else interval(differences)
        tokens = [f"{statistics.mean(curve[-1][key] for curve in of):,.0f}" for key in ("generated", "prompt")]
        lines.append([name, f"{before:.1f}", interval(solved(of, -1)), difference, *tokens])
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def draw(curves: dict[str, list[Curve]], path: pathlib.Path) -> None:
    """Draws the mean curve of each setting, with its 95 % intervals. The same curves give the same file."""
    rcParams.update({"svg.hashsalt": "focus", "svg.fonttype": "none"})
    figure = Figure(figsize=(7, 2.8), layout="constrained")
    axes = figure.subplots()
    for name, of in curves.items():
        points = range(len(of[0]))
        tokens = [statistics.mean(curve[i]["generated"] for curve in of) for i in points]
        means = [statistics.mean(solved(of, i)) for i in points]
        axes.errorbar(tokens, means, [margin(solved(of, i)) for i in points], label=name, marker="o", capsize=3)
    axes.set(xlabel="generated tokens", ylabel="held-out tasks solved, %")
    axes.grid(alpha=0.3)
    axes.legend(loc="upper left")
    figure.savefig(path, metadata={"Date": None})


def solved(of: list[Curve], measurement: int) -> list[float]:
    """Returns the held-out success of each seed, in percent."""
    return [100 * curve[measurement]["held_out"] for curve in of]


def margin(values: list[float]) -> float:
    """Returns half the width of the 95 % confidence interval of the mean."""
    return float(T[len(values) - 1] * statistics.stdev(values) / len(values) ** 0.5)


def interval(values: list[float]) -> str:
    return f"{statistics.mean(values):.1f} ± {margin(values):.1f}"


if __name__ == "__main__":
    main()
