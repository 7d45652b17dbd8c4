"""Measures what the hand-over of a batch to a plug-in costs for each token. It needs NumPy, and no trainer.

    python bench/loop/hand_over.py [--groups 16] [--tokens 4000]

All four plug-ins take this way: `Player.play`, and then `scored` for each group. Nearly all tokens are sampled, which
costs most. The exit code is 1 if the batch and its views take more than 32 bytes for a token.
"""

import argparse
import contextlib
import statistics
import sys
import tempfile
import time
import tracemalloc
from pathlib import Path

import pyarrow as pa
from focus_rollouts import Row
from focus_rollouts.plugins._jobfile import JobFile, Sampling
from focus_rollouts.plugins._player import Player
from focus_rollouts.plugins._samples import Sample, scored
from rig import FOCUS, fake_server, write_job

SIZE = 8
MOST_BYTES = 32


def hand_over(player: Player, groups: int, tokens: int) -> tuple[list[list[Row]], list[Sample]]:
    """Returns the rows too, because a plug-in has both at once."""
    job = player.job("train", player.file.training(Sampling(SIZE, tokens, 1, 1, None)), 0)
    played, _ = player.play(job, [{"prompt": f"Task {n}"} for n in range(groups)])
    return played, [sample for group in played for rollout in scored(group) for sample in rollout]


def microseconds(player: Player, groups: int, tokens: int) -> float:
    """Returns the CPU time of this process for a token, which includes reading the job's answer."""
    began = time.process_time()
    _, samples = hand_over(player, groups, tokens)
    return 1e6 * (time.process_time() - began) / count(samples)


def count(samples: list[Sample]) -> int:
    return sum(len(sample.prompt) + len(sample.response) for sample in samples)


def measure(player: Player, groups: int, tokens: int) -> bool:
    hand_over(player, 1, tokens)  # starts the job
    cpu = statistics.median(microseconds(player, groups, tokens) for _ in range(5))
    tracemalloc.start()  # it sees NumPy's memory, but not Arrow's
    rows, samples = hand_over(player, groups, tokens)
    _, peak = tracemalloc.get_traced_memory()
    total = count(samples)
    batch = pa.total_allocated_bytes()
    print(f"{sum(map(len, rows))} sequences, {total} tokens. For a token:")
    print(f"{cpu:.2f} µs of CPU time, the median of five batches")
    print(f"{batch / total:.1f} bytes in the Arrow batch, and at most {peak / total:.1f} bytes beside it")
    return bool(batch + peak <= MOST_BYTES * total)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--groups", type=int, default=16, help=f"groups of {SIZE} rollouts in a batch")
    parser.add_argument("--tokens", type=int, default=4000, help="tokens of a reply")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, fake_server(f"--reply=varied:{options.tokens}") as url:
        job = write_job(Path(folder), [url], tasks=1, size=SIZE, max_tokens=options.tokens, reward="sum(ids) % 5")
        with contextlib.closing(Player(JobFile(job, program=FOCUS), folder, FOCUS)) as player:
            return 0 if measure(player, options.groups, options.tokens) else 1


if __name__ == "__main__":
    sys.exit(main())
