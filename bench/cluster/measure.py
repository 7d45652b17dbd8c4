"""The figures of bench/README.md for many machines.

python bench/cluster/measure.py scaling     16 workers against one
python bench/cluster/measure.py memory      the owner of 50 workers with 400 rollouts each
python bench/cluster/measure.py owner       the owner's tokens per CPU second
"""

import os
import shutil
import sys
import time
from pathlib import Path
from typing import NamedTuple

from cluster import Cluster
from hosts import isolate

SIZE = 8


class Sample(NamedTuple):
    """The owner at one moment."""

    seconds: float
    cpu: float
    mib: float
    rollouts: int
    in_flight: int


def watch(c: Cluster, workers: int, tasks: int) -> list[Sample]:
    """Plays the job. The samples go from the start of the owner to its exit."""
    shutil.rmtree(c.run, ignore_errors=True)
    crew = [c.start_worker(f"w{n}of{workers}") for n in range(workers)]
    owner, began, state = c.start_owner(), time.monotonic(), ""
    samples = []
    while state != "Z":
        time.sleep(0.2)
        state, *stat = Path(f"/proc/{owner.pid}/stat").read_text().rpartition(")")[2].split()
        cpu, mib = (
            (int(stat[10]) + int(stat[11])) / os.sysconf("SC_CLK_TCK"),
            int(stat[20]) * os.sysconf("SC_PAGESIZE") / 2**20,
        )
        progress = c.progress()
        samples.append(Sample(time.monotonic() - began, cpu, mib, progress["rollouts"], progress["in_flight"]))
        assert not any(worker.poll() for worker in crew), "a worker has failed"
    for process in (owner, *crew):
        process.succeeds()
    assert c.manifest()["counts"]["scored"] == tasks * SIZE
    return samples


def scaling(c: Cluster) -> None:
    rates = []
    for workers in (1, 16):
        c.write_job("Waiting", tasks=60 * workers, size=SIZE, concurrency=32, turns=2, seconds=4)
        end = watch(c, workers, 60 * workers)[-1]
        rates.append(end.rollouts / end.seconds)
        print(f"{workers:2} workers: {end.rollouts} rollouts in {end.seconds:.1f} s, {rates[-1]:.1f} a second")
    print(f"ratio {rates[1] / rates[0]:.1f}")


def memory(c: Cluster) -> None:
    tasks = 12_500
    c.write_job("Waiting", tasks=tasks, size=SIZE, concurrency=400, reply=64, turns=1, seconds=60)
    samples = watch(c, 50, tasks)
    print("rollouts finished   most in flight   owner's peak MiB")
    step = tasks * SIZE // 5
    for end in range(step, 6 * step, step):
        part = [s for s in samples if end - step <= s.rollouts <= end]
        print(f"{end:17} {max(s.in_flight for s in part):16} {max(s.mib for s in part):18.0f}")
    print(f"{samples[-1].seconds:.0f} s; the owner used {samples[-1].cpu:.1f} CPU seconds")


def owner(c: Cluster) -> None:
    for tasks, turns, reply in ((1000, 1, 512), (200, 4, 2048)):
        c.write_job("Waiting", tasks=tasks, size=SIZE, concurrency=64, reply=reply, turns=turns, seconds=0)
        before = c.owner.traffic()[0]
        cpu = watch(c, 2, tasks)[-1].cpu
        tokens, stored = c.progress()["generated_tokens"], sum(shard["bytes"] for shard in c.manifest()["shards"])
        print(
            f"{turns} x {reply} tokens a rollout: {tokens:,} sampled tokens in {cpu:.1f} CPU seconds, {tokens / cpu:,.0f} a second"
        )
        print(f"  bytes a token: {(c.owner.traffic()[0] - before) / tokens:.1f} received, {stored / tokens:.1f} stored")


if __name__ == "__main__":
    measure = {"scaling": scaling, "memory": memory, "owner": owner}.get(" ".join(sys.argv[1:])) or sys.exit(__doc__)
    isolate()
    with Cluster() as cluster:
        measure(cluster)
