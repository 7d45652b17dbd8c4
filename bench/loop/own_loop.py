"""Measures what a batch costs in the loop of the training guide. It needs NumPy, and no trainer.

    python bench/loop/own_loop.py [--tokens 700000 7000000]

Each way packs a batch group by group. The exit code is 1 if the guide's way keeps more than 30 bytes for a token, or
takes more than 1.3 times the CPU time of the plug-ins' way.
"""

import argparse
import pickle
import statistics
import sys
import tempfile
import time
import tracemalloc
from collections.abc import Callable, Iterable
from pathlib import Path

from focus_rollouts import Batch, Job, Row, pack
from focus_rollouts.plugins._player import received
from rig import FOCUS, fake_server, write_job

SIZE, REPLY, ROUNDS = 8, 4000, 5
MOST_BYTES, MOST_TIME = 30, 1.3
GUIDE, PLUG_INS = "the guide", "the plug-ins' views"

type Way = Callable[[Batch], Iterable[list[Row]]]

WAYS: dict[str, Way] = {
    GUIDE: lambda batch: batch,
    PLUG_INS: lambda batch: received(batch)[0],
    "rows": lambda batch: [list(group) for group in batch],
}


def pack_each(groups: Iterable[list[Row]]) -> None:
    for group in groups:
        pack(group, max_tokens=4096)


def seconds(way: Way, batch: Batch) -> float:
    began = time.process_time()
    pack_each(way(batch))
    return time.process_time() - began


def kept_bytes(way: Way, batch: Batch) -> int:
    """Returns the bytes beside Arrow's that are still in use when the last group is packed."""
    tracemalloc.start()
    groups = way(batch)
    pack_each(groups)
    kept, _ = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    return kept


def measure(batch: Batch) -> bool:
    unread = pickle.dumps(batch)  # each measurement gets a batch whose rows nobody has read
    tokens, arrow = sum(map(len, batch.arrays("token_ids"))), batch.table.nbytes
    pack(batch[0])  # the first time, Arrow imports pandas
    rounds = [{name: seconds(way, pickle.loads(unread)) for name, way in WAYS.items()} for _ in range(ROUNDS)]
    cpu = {name: statistics.median(one[name] for one in rounds) for name in WAYS}
    kept = {name: (arrow + kept_bytes(way, pickle.loads(unread))) / tokens for name, way in WAYS.items()}
    print(f"{tokens} tokens, {arrow / tokens:.1f} bytes for each in the Arrow batch")
    for name in WAYS:
        print(f"{name:20} {cpu[name]:6.3f} CPU s {cpu[name] / cpu[PLUG_INS]:5.2f} times {kept[name]:6.1f} bytes")
    return kept[GUIDE] <= MOST_BYTES and cpu[GUIDE] <= MOST_TIME * cpu[PLUG_INS]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tokens", type=int, nargs="+", default=[700_000, 7_000_000], help="tokens of each batch")
    groups = [max(1, round(tokens / SIZE / REPLY)) for tokens in parser.parse_args().tokens]
    with tempfile.TemporaryDirectory() as folder, fake_server(f"--reply=steady:{REPLY}") as url:
        path = write_job(Path(folder), [url], tasks=sum(groups), size=SIZE, max_tokens=REPLY, reward="sum(ids) % 5")
        with Job(path, program=FOCUS) as job:
            passed = [measure(job.batch(count)) for count in groups]
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
