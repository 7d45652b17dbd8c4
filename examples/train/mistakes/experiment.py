"""Trains a small model on a long task with silent mistakes, with groups, random branches, rewinds and given starts.

    examples/train/run.sh mistakes/experiment.py

plan.yaml has the arms and the rule. Each training adds a line to the file of --out. Those that it has already are not
repeated, so `--out examples/train/mistakes/results.jsonl` only prints the tables of the stored results.
"""

import argparse
import functools
import pathlib
from typing import Any

import yaml  # type: ignore[import-untyped, unused-ignore]
from one_training import training
from resumable import curves_of
from verdict import T_95, best_rate, table


def experiment(plan: dict[str, Any], setting: dict[str, Any], args: argparse.Namespace) -> str:
    """Tunes each arm, trains it with the other seeds, and returns the table of one setting."""

    def run(arm: str, rate: float, budget: str, seed: int) -> dict[str, Any]:
        return {"start": setting["start"], "keys": plan["arms"][arm], "rate": rate, "budget": setting[budget], "step": plan["step"], "seed": seed}

    arms, train = plan["arms"], functools.partial(training, args.focus)
    runs = {(arm, rate): run(arm, rate, "tuning_budget", plan["tuning_seed"]) for arm in arms for rate in plan["rates"]}
    tuned = curves_of(train, runs, args.out, args.processes)
    rates = {arm: best_rate({rate: tuned[arm, rate] for rate in plan["rates"]}) for arm in arms}
    runs = {(arm, seed): run(arm, rates[arm], "budget", seed) for seed in plan["seeds"] for arm in arms}
    measured = curves_of(train, runs, args.out, args.processes)
    return table({arm: [measured[arm, seed] for seed in plan["seeds"]] for arm in arms}, rates, plan["baselines"])


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("plan", nargs="?", type=pathlib.Path, default=pathlib.Path(__file__).with_name("plan.yaml"), help="the file with arms and seeds")
    p.add_argument("--focus", default="focus", help="the program")
    p.add_argument("--out", type=pathlib.Path, default=pathlib.Path("runs/mistakes.jsonl"), help="the file for the learning curves (%(default)s)")
    p.add_argument("--processes", type=int, default=2, help="trainings at the same time (%(default)s)")
    args = p.parse_args()
    plan = yaml.safe_load(args.plan.read_text())
    if len(plan["seeds"]) not in T_95:
        p.error(f"{args.plan}: seeds must list {min(T_95)} to {max(T_95)} numbers")
    for name, setting in plan["settings"].items():
        print(f"\n{name}\n\n{experiment(plan, setting, args)}\n", flush=True)


if __name__ == "__main__":
    main()
