"""Trains for short replies with TRL's GRPOTrainer and with FocusTrainer, and draws the rewards.

Run it after `focus new quickstart`.
"""

import argparse
import pathlib
import statistics
import tempfile
from typing import Any

from datasets import Dataset
from focus_rollouts.plugins.trl import FocusTrainer
from matplotlib import rcParams
from matplotlib.figure import Figure
from trl import GRPOConfig, GRPOTrainer

STEPS = 20


def short(completion_ids: list[list[int]], **_: Any) -> list[float]:
    return [-len(ids) / 32 for ids in completion_ids]


def rewards(trainer_class: Any, seed: int) -> list[float]:
    """Returns the reward of each step, as the trainer has logged it."""
    tasks = Dataset.from_list([{"prompt": [{"role": "user", "content": f"{n}+7"}]} for n in range(20)])
    with tempfile.TemporaryDirectory() as out:
        args = GRPOConfig(
            out,
            seed=seed,
            disable_tqdm=True,
            use_cpu=True,
            bf16=False,
            max_steps=STEPS,
            logging_steps=1,
            learning_rate=3e-4,
            max_completion_length=32,
        )
        trainer = trainer_class("quickstart/tinylm", reward_funcs=short, args=args, train_dataset=tasks)
        trainer.train()
    by_step = {line["step"]: line["reward"] for line in trainer.state.log_history if "reward" in line}
    return [by_step[step] for step in range(1, STEPS + 1)]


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
    curves = {
        trainer.__name__: [rewards(trainer, seed) for seed in range(args.seeds)]
        for trainer in (GRPOTrainer, FocusTrainer)
    }
    draw(curves, args.chart)


if __name__ == "__main__":
    main()
