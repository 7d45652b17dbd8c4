"""Trains a small model on a long task with silent mistakes, with groups, the credit mistake and repeated rewinds.

    examples/train/run.sh mistakes/experiment.py

plan.yaml has the arms and the rule. Each training adds a line to the file of --out. Those that it has already are not
repeated, so `--out examples/train/mistakes/results.jsonl` only prints the table of the stored results.
"""

import argparse
import functools
import itertools
import pathlib
from typing import Any

import yaml  # type: ignore[import-untyped, unused-ignore]
from one_training import training
from resumable import curves_of
from verdict import T_95, mean_log_success, table


def experiment(plan: dict[str, Any], args: argparse.Namespace) -> str:
    """Tunes each arm, trains it with the other seeds, and returns the table."""

    def run(arm: str, choice: tuple[float, int], budget: str, seed: int) -> dict[str, Any]:
        same = {name: plan[name] for name in ("start", "step", "every")}
        return same | {
            "keys": plan["arms"][arm],
            "rate": choice[0],
            "task_count": choice[1],
            "budget": plan[budget],
            "seed": seed,
        }

    arms = plan["arms"]
    train = functools.partial(training, args.focus)
    choices = list(itertools.product(plan["rates"], plan["tasks"]))
    runs = {(arm, choice): run(arm, choice, "tuning_budget", plan["tuning_seed"]) for arm in arms for choice in choices}
    tried = curves_of(train, runs, args.out, args.processes)
    means = {name: mean_log_success(curve, plan["every"], plan["tuning_budget"]) for name, curve in tried.items()}
    tuned = {arm: max(choices, key={choice: means[arm, choice] for choice in choices}.__getitem__) for arm in arms}
    finals = {(arm, seed): run(arm, tuned[arm], "budget", seed) for seed in plan["seeds"] for arm in arms}
    measured = curves_of(train, finals, args.out, args.processes)
    return table({arm: [measured[arm, seed] for seed in plan["seeds"]] for arm in arms}, tuned, plan)


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument(
        "plan",
        nargs="?",
        type=pathlib.Path,
        default=pathlib.Path(__file__).with_name("plan.yaml"),
        help="the file with arms and seeds",
    )
    p.add_argument("--focus", default="focus", help="the program")
    p.add_argument(
        "--out",
        type=pathlib.Path,
        default=pathlib.Path("runs/mistakes.jsonl"),
        help="the file for the learning curves (%(default)s)",
    )
    p.add_argument("--processes", type=int, default=2, help="trainings at the same time (%(default)s)")
    args = p.parse_args()
    plan = yaml.safe_load(args.plan.read_text())
    if len(plan["seeds"]) not in T_95:
        p.error(f"{args.plan}: seeds must list {min(T_95)} to {max(T_95)} numbers")
    print(experiment(plan, args))


if __name__ == "__main__":
    main()
