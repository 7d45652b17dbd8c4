"""Times a blocking reward on several ranks: in `GRPOTrainer`, and in `FocusTrainer` without and with `all_ranks`.

    python bench/trl/ranks.py [--ranks 2] [--seconds 0.5]

It fails if a step with `all_ranks` takes more than 1.1 times as long as in TRL. It needs TRL, and focus in this Python.
"""

import argparse
import functools
import itertools
import multiprocessing
import os
import pathlib
import statistics
import sys
import tempfile
import time
import warnings
import zlib
from collections.abc import Callable

import torch
from datasets import Dataset
from focus_rollouts.plugins.trl import FocusTrainer
from transformers import PrinterCallback, TrainerCallback
from trl import GRPOConfig, GRPOTrainer

LIMIT = 1.1
EMBEDDED = pathlib.Path(__file__).resolve().parents[2] / "policy/tinylm/model"
TRAINERS: dict[str, Callable[..., GRPOTrainer]] = {
    "GRPOTrainer": GRPOTrainer,
    "FocusTrainer": FocusTrainer,
    "all_ranks=True": functools.partial(FocusTrainer, all_ranks=True),
}


class Clock(TrainerCallback):  # type: ignore[misc, unused-ignore]
    """Notes the end of each step. Its reward blocks for some seconds for each completion."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self.marks: list[float] = []

    def reward(self, completion_ids: list[list[int]], **_: object) -> list[float]:
        time.sleep(self.seconds * len(completion_ids))
        return [zlib.crc32(str(ids).encode()) % 5 / 4 for ids in completion_ids]

    def on_step_end(self, *_: object, **__: object) -> None:
        self.marks.append(time.perf_counter())


def steps(kind: Callable[..., GRPOTrainer], options: argparse.Namespace, folder: str) -> list[float]:
    """Returns the seconds of each step but the first, which starts the job."""
    tasks = Dataset.from_list([{"prompt": [{"role": "user", "content": f"Tell me about {n}."}]} for n in range(1000)])
    clock = Clock(options.seconds)
    args = GRPOConfig(
        folder,
        use_cpu=True,
        bf16=False,
        gradient_checkpointing=False,
        ddp_find_unused_parameters=False,
        max_steps=options.steps + 1,
        num_generations=4,
        per_device_train_batch_size=8,
        max_completion_length=8,
        report_to="none",
        disable_tqdm=True,
        save_strategy="no",
    )
    trainer = kind(str(EMBEDDED), reward_funcs=clock.reward, args=args, train_dataset=tasks, callbacks=[clock])
    trainer.remove_callback(PrinterCallback)
    trainer.train()
    return [after - before for before, after in itertools.pairwise(clock.marks)]


def measure(rank: int, options: argparse.Namespace, folder: str) -> None:
    count = str(options.ranks)
    os.environ.update(RANK=str(rank), LOCAL_RANK=str(rank), WORLD_SIZE=count, LOCAL_WORLD_SIZE=count)
    os.environ.update(MASTER_ADDR="127.0.0.1", GLOO_SOCKET_IFNAME="lo")
    torch.set_num_threads(1)
    torch.distributed.init_process_group("gloo", f"file://{folder}/ranks", rank=rank, world_size=options.ranks)
    warnings.filterwarnings("ignore", r".*\[(reward-per-group|one-rank-works)]")
    taken: dict[str, list[float]] = {name: [] for name in TRAINERS}
    for number in range(options.rounds):
        for name in reversed(TRAINERS) if number % 2 else TRAINERS:
            taken[name] += steps(TRAINERS[name], options, folder)
    if rank:
        return
    medians = {name: statistics.median(seconds) for name, seconds in taken.items()}
    print(f"{'median of a step':18}{'seconds':>10}{'ratio':>10}")
    for name, seconds in medians.items():
        print(f"{name:18}{seconds:10.2f}{seconds / medians['GRPOTrainer']:10.2f}")
    if medians["all_ranks=True"] > LIMIT * medians["GRPOTrainer"]:
        sys.exit(f"a step with all_ranks takes more than {LIMIT} times as long")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ranks", type=int, default=2, help="each has 8 completions in a step")
    parser.add_argument("--seconds", type=float, default=0.5, help="of the reward, for each completion")
    parser.add_argument("--steps", type=int, default=3, help="timed steps in a round")
    parser.add_argument("--rounds", type=int, default=2)
    options = parser.parse_args()
    spawn = multiprocessing.get_context("spawn")
    with tempfile.TemporaryDirectory() as folder:
        ranks = [spawn.Process(target=measure, args=(rank, options, folder)) for rank in range(options.ranks)]
        for process in ranks:
            process.start()
        for process in ranks:
            process.join()
    sys.exit(any(process.exitcode for process in ranks))


if __name__ == "__main__":
    main()
