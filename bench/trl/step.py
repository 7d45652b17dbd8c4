"""Times the steps of `FocusTrainer` with its own model, and those of `GRPOTrainer`. They take turns in one process.

    python bench/trl/step.py [--model NAME] [--tokens 32]

It fails if a step of focus takes more than 1.2 times as long. It needs TRL, and focus in this Python.
"""

import argparse
import contextlib
import itertools
import pathlib
import statistics
import sys
import tempfile
import time
import zlib

import psutil  # type: ignore[import-untyped, unused-ignore]
import torch
from datasets import Dataset
from focus_rollouts.plugins.trl import FocusTrainer
from transformers import PrinterCallback, TrainerCallback
from trl import GRPOConfig, GRPOTrainer

LIMIT = 1.2
EMBEDDED = pathlib.Path(__file__).resolve().parents[2] / "policy/tinylm/model"


class Clock(TrainerCallback):  # type: ignore[misc, unused-ignore]
    """Notes at the end of each step the time, the CPU time with that of child processes, and the tokens of all replies."""

    def __init__(self) -> None:
        self.marks: list[tuple[float, float, float]] = []
        self.tokens = 0

    def reward(self, completion_ids: list[list[int]], **_: object) -> list[float]:
        self.tokens += sum(map(len, completion_ids))
        return [zlib.crc32(str(ids).encode()) % 5 / 4 for ids in completion_ids]

    def on_step_end(self, *_: object, **__: object) -> None:
        cpu = time.process_time() + sum(psutil.Process().cpu_times()[2:4])
        for child in psutil.Process().children(recursive=True):
            with contextlib.suppress(psutil.NoSuchProcess):
                cpu += sum(child.cpu_times()[:4])
        self.marks.append((time.perf_counter(), cpu, self.tokens))


def steps(kind: type[GRPOTrainer], options: argparse.Namespace) -> list[list[float]]:
    """Returns what each step but the first has taken. The first one starts the job."""
    tasks = Dataset.from_list(
        [
            {"prompt": [{"role": "user", "content": f"Tell me about the number {7 ** (n % 5) + n}."}]}
            for n in range(1000)
        ]
    )
    clock = Clock()
    with tempfile.TemporaryDirectory() as folder:
        args = GRPOConfig(
            folder,
            use_cpu=not torch.cuda.is_available(),
            bf16=torch.cuda.is_available(),
            gradient_checkpointing=False,
            max_steps=options.steps + 1,
            num_generations=options.group_size,
            per_device_train_batch_size=options.groups * options.group_size,
            max_completion_length=options.tokens,
            model_init_kwargs={"dtype": "float32"},
            report_to="none",
            disable_tqdm=True,
            save_strategy="no",
        )
        trainer = kind(options.model, reward_funcs=clock.reward, args=args, train_dataset=tasks, callbacks=[clock])
        trainer.remove_callback(PrinterCallback)
        trainer.train()
    return [[b - a for a, b in zip(before, after, strict=True)] for before, after in itertools.pairwise(clock.marks)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--model", default=str(EMBEDDED))
    parser.add_argument("--groups", type=int, default=2, help="tasks in a step")
    parser.add_argument("--group-size", type=int, default=8)
    parser.add_argument("--tokens", type=int, default=32, help="max_completion_length")
    parser.add_argument("--steps", type=int, default=5, help="timed steps in a round")
    parser.add_argument("--rounds", type=int, default=4)
    options = parser.parse_args()
    taken: dict[type[GRPOTrainer], list[list[float]]] = {GRPOTrainer: [], FocusTrainer: []}
    for number in range(options.rounds):
        for kind in reversed(taken) if number % 2 else taken:
            taken[kind] += steps(kind, options)
    means = {
        kind.__name__: [statistics.fmean(column) for column in zip(*rows, strict=True)] for kind, rows in taken.items()
    }
    means["ratio"] = [ours / theirs for ours, theirs in zip(means["FocusTrainer"], means["GRPOTrainer"], strict=True)]
    print(f"{'mean of a step':14}{'seconds':>14}{'CPU seconds':>14}{'tokens':>14}")
    for name, numbers in means.items():
        print(f"{name:14}" + "".join(f"{number:14.3f}" for number in numbers))
    if means["ratio"][0] > LIMIT:
        sys.exit(f"a step of FocusTrainer takes more than {LIMIT} times as long")


if __name__ == "__main__":
    main()
