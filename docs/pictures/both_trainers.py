"""Runs the README's script for TRL with each of its two imports, and draws the rewards.

Run it after `focus new quickstart`.
"""

import argparse
import json
import pathlib
import re
import runpy
import statistics
import tempfile

from matplotlib import rcParams
from matplotlib.figure import Figure

README = pathlib.Path(__file__).resolve().parents[2] / "README.md"


def rewards(script: str, seed: int) -> list[float]:
    """Returns the reward of each step, as the trainer has logged it."""
    with tempfile.TemporaryDirectory() as out:
        file = pathlib.Path(out, "train.py")
        file.write_text(script.replace('GRPOConfig("out",', f"GRPOConfig({out!r}, seed={seed}, disable_tqdm=True,"))
        runpy.run_path(str(file))
        (state,) = pathlib.Path(out).glob("checkpoint-*/trainer_state.json")
        logged = json.loads(state.read_text())
    by_step = {line["step"]: line["reward"] for line in logged["log_history"] if "reward" in line}
    return [by_step[step] for step in range(1, logged["max_steps"] + 1)]


def draw(curves: dict[str, list[list[float]]], path: pathlib.Path) -> None:
    rcParams.update({"svg.hashsalt": "focus", "svg.fonttype": "none"})
    figure = Figure(figsize=(7, 2.4), layout="constrained")
    axes = figure.subplots()
    for name, of_seeds in curves.items():
        of_steps = list(zip(*of_seeds, strict=True))
        steps = range(1, len(of_steps) + 1)
        axes.plot(steps, list(map(statistics.mean, of_steps)), label=f"{name}: mean and range of {len(of_seeds)} seeds")
        axes.fill_between(steps, list(map(min, of_steps)), list(map(max, of_steps)), alpha=0.15)
    axes.set(xlabel="step", ylabel="reward")
    axes.locator_params(axis="x", integer=True)
    axes.grid(alpha=0.3)
    axes.legend(loc="lower right")
    figure.savefig(path, metadata={"Date": None})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("chart", type=pathlib.Path)
    parser.add_argument("--seeds", type=int, default=4)
    args = parser.parse_args()
    (script,) = re.findall(r"as `train.py`:\n\n```python\n(.*?)```", README.read_text(), re.DOTALL)
    (new_import,) = re.findall(r".*# was: ", script)
    scripts = {"GRPOTrainer": script.replace(new_import, ""), "FocusTrainer": script}
    curves = {name: [rewards(text, seed) for seed in range(args.seeds)] for name, text in scripts.items()}
    draw(curves, args.chart)


if __name__ == "__main__":
    main()
