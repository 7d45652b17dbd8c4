"""Trains the embedded model with the rows of folds and without them, each with several seeds, and compares what it learned."""

import argparse
import json
import os
import pathlib
import statistics
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any

HERE = pathlib.Path(__file__).parent
# The flags of train.py that all runs have, and those of each setting. The first setting is the baseline.
COMMON = [
    f"{HERE.parent}/notes.yaml", "--set", "agent.max_steps=16",
    "--set", "env={kind: notes, min_hops: 3, max_hops: 3, split: train, limits: {round_calls: 2}}",  # two tool calls between two folds
    "--set", "context={kind: summarize, trigger: state_counter, max_interactions: 2, max_reply_tokens: 64}",
    "--lr", "2e-4", "--entropy", "0", "--tasks", "8", "--rounds", "8", "--every", "4",
]
SETTINGS = {"trained": [], "left out": ["--leave-out", "fold"]}
# 97.5 % quantiles of Student's t distribution, by degrees of freedom.
T = (0, 12.71, 4.30, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26)


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter, allow_abbrev=False)
    p.add_argument("--focus", default="focus", help="the program")
    p.add_argument("--out", type=pathlib.Path, default=pathlib.Path("runs/compare-folds"), help="the folder for the logs")
    p.add_argument("--seeds", type=int, default=5, choices=range(2, 11), help="runs of each setting")
    args, flags = p.parse_known_args()  # the others are for train.py

    def train(name: str, seed: int) -> list[dict[str, Any]]:
        out = args.out / f"{name.replace(' ', '-')}-{seed}"
        command = [sys.executable, HERE / "train.py", *COMMON, *SETTINGS[name], *flags, "--focus", args.focus, "--out", out, "--seed", str(seed)]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL, env=os.environ | {"GOMAXPROCS": "1"})
        return [json.loads(line) for line in (out / "log.jsonl").open()]

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        runs = {name: [pool.submit(train, name, seed) for seed in range(1, args.seeds + 1)] for name in SETTINGS}
        try:
            logs = {name: [run.result() for run in of] for name, of in runs.items()}
        except subprocess.CalledProcessError:
            pool.shutdown(cancel_futures=True)  # the comparison is lost, so do not train the others
            raise
    baseline = next(iter(SETTINGS))
    print("setting      round  held-out tasks solved  difference to " + baseline + "  generated tokens  prompt tokens")
    for name, of in logs.items():
        for number in (line["round"] for line in of[0] if "held_out" in line):
            solved = [100 * log[number]["held_out"] for log in of]
            apart = [mine - 100 * log[number]["held_out"] for mine, log in zip(solved, logs[baseline])]
            generated, prompt = (statistics.mean(log[number][key] for log in of) for key in ("generated", "prompt"))
            difference = "" if name == baseline else interval(apart)
            print(f"{name:<12} {number:>5}  {interval(solved):>21}  {difference:>{14 + len(baseline)}}  {generated:>16,.0f}  {prompt:>13,.0f}")


def interval(values: list[float]) -> str:
    """Returns the mean and half the width of its 95 % confidence interval."""
    return f"{statistics.mean(values):.1f} ± {T[len(values) - 1] * statistics.stdev(values) / len(values) ** 0.5:.1f}"


if __name__ == "__main__":
    main()
