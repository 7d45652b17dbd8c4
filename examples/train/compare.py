"""Trains the embedded model with several settings and seeds, and says what each needs to reach the baseline's success.

    examples/train/run.sh compare.py examples/train/comparison/plan.yaml

Each training adds a line to the file of --out. Those that it has already are not repeated.
"""

import argparse
import json
import os
import pathlib
from concurrent.futures import ProcessPoolExecutor

import yaml  # type: ignore[import-untyped, unused-ignore]
from reach import ranking, table
from trial import trial


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("plan", type=pathlib.Path, help="the file with seeds and settings")
    p.add_argument("--focus", default="focus", help="the program")
    p.add_argument("--out", type=pathlib.Path, default=pathlib.Path("runs/compare.jsonl"), help="the file for the learning curves (%(default)s)")
    p.add_argument("--processes", type=int, default=2, help="trainings at the same time (%(default)s)")
    args = p.parse_args()
    plan = yaml.safe_load(args.plan.read_text())
    settings = {name: plan["common"] | own for name, own in plan["settings"].items()}
    wanted = [(name, {"part": plan["problems"], "setting": settings[name], "seed": seed}) for seed in plan["seeds"] for name in settings]

    os.environ["GOMAXPROCS"] = "1"
    args.out.parent.mkdir(parents=True, exist_ok=True)
    args.out.touch()
    done = [json.loads(line) for line in args.out.read_text().splitlines()]
    missing = [(name, run) for name, run in wanted if all(line["run"] != run for line in done)]
    pool = ProcessPoolExecutor(args.processes)
    try:
        for name, run, curve in [(name, run, pool.submit(trial, args.focus, **run)) for name, run in missing]:
            done.append({"run": run, "curve": curve.result()})
            with args.out.open("a") as file:
                print(json.dumps(done[-1]), file=file)
            print(f"{name}, seed {run['seed']}: tokens, seconds, solved {curve.result()[-1]}", flush=True)
    finally:
        pool.shutdown(cancel_futures=True)

    curves = {name: [next(line["curve"] for line in done if line["run"] == run) for of, run in wanted if of == name] for name in settings}
    print(table(curves, plan["baselines"]) if "baselines" in plan else ranking(curves))


if __name__ == "__main__":
    main()
