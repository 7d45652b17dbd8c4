"""Trains the embedded model with several settings and seeds, and says what each needs to reach the baseline's success.

    examples/train/run.sh compare.py examples/train/comparison/plan.yaml

Each training adds a line to the file of --out. Those that it has already are not repeated.
"""

import argparse
import functools
import pathlib

import yaml  # type: ignore[import-untyped, unused-ignore]
from compare_trial import trial
from reach import ranking, table
from resumable import curves_of


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("plan", type=pathlib.Path, help="the file with seeds and settings")
    p.add_argument("--focus", default="focus", help="the program")
    p.add_argument("--out", type=pathlib.Path, default=pathlib.Path("runs/compare.jsonl"), help="the file for the learning curves (%(default)s)")
    p.add_argument("--processes", type=int, default=2, help="trainings at the same time (%(default)s)")
    args = p.parse_args()
    plan = yaml.safe_load(args.plan.read_text())
    settings = {name: plan["common"] | own for name, own in plan["settings"].items()}
    runs = {(name, seed): {"part": plan["problems"], "setting": settings[name], "seed": seed} for seed in plan["seeds"] for name in settings}
    found = curves_of(functools.partial(trial, args.focus), runs, args.out, args.processes)
    curves = {name: [found[name, seed] for seed in plan["seeds"]] for name in settings}
    print(table(curves, plan["baselines"]) if "baselines" in plan else ranking(curves))


if __name__ == "__main__":
    main()
