"""Trains the README's example with several seeds, with its tree and with plain groups. See ../README.md."""

import argparse
import contextlib
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
from dataclasses import dataclass

from focus_rollouts import Run

README = pathlib.Path(__file__).resolve().parents[2] / "README.md"
SEEDS = range(1, 6)
T_QUANTILE = 2.776  # Student's t for a 95 % interval of five seeds
SEARCHES = ("pairs", "group")


@dataclass
class Training:
    success: float  # on the held-out tasks
    sampled_tokens: int


def replace_once(text: str, old: str, new: str) -> str:
    if text.count(old) != 1:
        sys.exit(f"the README's example has {old!r} {text.count(old)} times, and this script expects it once")
    return text.replace(old, new)


def script(search: str, seed: int) -> str:
    """Returns the example without its runs before the training, which do not depend on the seed."""
    blocks = re.findall(r"^```python\n(.*?)^```$", README.read_text(), re.DOTALL | re.MULTILINE)
    setup, fold, _, training = blocks[:4]
    training = replace_once(training, 'GRPOConfig("out",', f'GRPOConfig("out", seed={seed},')
    training = replace_once(training, 'search="pairs"', f'search="{search}"')
    return re.sub(r"(?m)^print\(.*\n", "", setup + fold) + training


def train(search: str, seed: int) -> Training:
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        pathlib.Path("example.py").write_text(script(search, seed))
        for command in [os.environ.get("FOCUS", "focus"), "new", "quickstart"], [sys.executable, "example.py"]:
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            if done.returncode != 0:
                sys.exit(done.stdout + done.stderr)
        return Training(
            success=Run("runs/trained").summary()["mean_reward"],
            sampled_tokens=Run("out/focus/train-1").summary()["sampled_tokens"],
        )


def interval(shares: list[float]) -> str:
    half = T_QUANTILE * statistics.stdev(shares) / len(shares) ** 0.5
    return f"{100 * statistics.mean(shares):.1f} ± {100 * half:.1f}"


def main() -> None:
    argparse.ArgumentParser(description=__doc__).parse_args()
    print("| search | success by seed, in % | mean | sampled tokens of a training |\n|---|---|---|---|")
    success = {}
    for search in SEARCHES:
        trainings = [train(search, seed) for seed in SEEDS]
        success[search] = [training.success for training in trainings]
        by_seed = ", ".join(f"{100 * share:.1f}" for share in success[search])
        tokens = statistics.mean(training.sampled_tokens for training in trainings)
        print(f"| `{search}` | {by_seed} | {interval(success[search])} | {tokens:,.0f} |", flush=True)
    leads = [tree - group for tree, group in zip(success["pairs"], success["group"], strict=True)]
    print(f"\nThe lead of `pairs` is {interval(leads)} points.")


if __name__ == "__main__":
    main()
