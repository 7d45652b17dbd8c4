"""Measures a job inside a training loop, with servers that only sleep. It needs Linux and NumPy.

    python bench/loop/measure.py overlap|delivery|memory

The exit code is 1 if a figure misses its target.
"""

import subprocess
import sys
import tempfile
import time
from pathlib import Path

import numpy as np
import pyarrow as pa
from focus_rollouts import Job, Run
from rig import FOCUS, fake_server, get, write_job


def lengths(rows: pa.Table) -> list[int]:
    return [int(mask.values.to_numpy().sum()) for mask in rows["sampled_mask"]]


def overlap(folder: Path) -> bool:
    """Compares staleness 2 with a process for each round. Short replies get the reward."""
    slots, groups, median, per_token, rounds, steps, warm = 64, 64, 64, 0.002, 3, 18, 2
    flags = (f"--slots={slots // 2}", f"--reply=tail:{median}", f"--per-token={per_token}s")
    with fake_server(*flags) as a, fake_server(*flags) as b:
        path = write_job(
            folder, [a, b], tasks=100 * groups, size=8, max_tokens=16 * median, reward=f"len(ids) < {median}"
        )

        def work() -> float:
            """Returns the seconds that all slots need for the tokens so far."""
            return sum(int(get(f"{url}/stats")["sampled_ids"]) for url in (a, b)) * per_token / slots

        began = time.monotonic()
        for n in range(rounds):
            command = [
                FOCUS,
                "run",
                str(path),
                "--replace",
                "--quiet",
                f"--set=tasks.count={groups}",
                f"--set=tasks.offset={n * groups}",
            ]
            subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        training = work() / rounds
        a_round = (time.monotonic() - began) / rounds + training

        batches, marks = [], []
        with Job(path, max_staleness=2, replace=True) as job:
            for step in range(1, steps + 1):
                batches.append(job.batch(groups))
                time.sleep(training)
                with job.paused(version=step):
                    marks.append((time.monotonic(), work()))
            active = True
            while active:  # all that has started must end
                time.sleep(0.5)
                active = any(get(f"{url}/stats")["active"] for url in (a, b))
            time.sleep(0.5)
    took, worked = np.subtract(marks[-1], marks[warm - 1])
    a_step = took / (steps - warm)
    given, started = (
        pa.concat_tables(batch.table for batch in batches),
        pa.Table.from_batches(Run(folder / "run").batches()),
    )
    length = np.mean(lengths(given)) / np.mean(lengths(started)) - 1
    reward = given["reward"].to_numpy().mean() / started["reward"].to_numpy().mean() - 1
    print(
        f"replies: median {np.median(lengths(started)):.0f} tokens, p99 {np.percentile(lengths(started), 99):.0f}; training {training:.2f} s"
    )
    print(
        f"slots busy {worked / took:.1%}; a step {a_step:.2f} s, a round {a_round:.2f} s: {a_round / a_step:.2f} times the steps"
    )
    print(
        f"{len(given)} delivered of {len(started)} started: length {length:+.1%}, reward {reward:+.1%}; {sum(batch.metrics['dropped/stale'] for batch in batches):.0f} groups too old"
    )
    return bool(worked / took >= 0.9 and a_round >= 2 * a_step and max(abs(length), abs(reward)) <= 0.03)


def delivery(folder: Path) -> bool:
    """Measures the time from the last reward of 512 rows to their arrays, and the CPU time of both processes in it."""
    # The first reward of a group is the time of its call. The others are minus the CPU time of the program.
    clock = folder / "clock"
    reward = f"time.monotonic() if ids is completion_ids[0] else -time.clock_gettime(int(open({str(clock)!r}).read()))"
    clock.write_text(str(time.CLOCK_MONOTONIC))
    times, cpu = [], []
    with (
        fake_server("--reply=steady:8000", "--slots=64", "--fixed=400ms") as url,
        Job(write_job(folder, [url], tasks=5 * 64, size=8, max_tokens=8000, reward=reward)) as job,
    ):
        assert job.pid
        program = ~job.pid << 3 | 2  # what clock_getcpuclockid returns on Linux
        clock.write_text(str(program))
        for _ in range(5):
            ours = time.process_time()
            batch = job.batch(64)
            arrays = [batch.arrays(column) for column in ("token_ids", "loss_mask", "logprobs", "advantages")]
            rewards = batch.table["reward"].to_pylist()
            times.append(round(1000 * (time.monotonic() - max(rewards))))
            cpu.append(round(1000 * (time.clock_gettime(program) + min(rewards) + time.process_time() - ours)))
            assert all(len(column) == 512 and len(column[-1]) >= 8000 for column in arrays)
    print(
        f"{batch.table.nbytes >> 20} MiB: median {np.median(times):.0f} ms of {times}; CPU time {np.median(cpu):.0f} ms of {cpu}"
    )
    return bool(np.median(times) <= 200)


def resident(pid: object) -> float:
    return int(Path(f"/proc/{pid}/status").read_text().split("VmRSS:")[1].split()[0]) / 1024


def memory(folder: Path) -> bool:
    """Compares the mean resident memory of the 100 steps before step 200 and before step 2,000."""
    sizes = []
    with (
        fake_server() as url,
        Job(
            write_job(folder, [url], tasks=8100, size=4, max_tokens=512, reward="len(ids) % 2"), max_staleness=2
        ) as job,
    ):
        for step in range(1, 2001):
            job.batch(4)
            with job.paused(version=step):
                sizes.append((resident(job.pid), resident("self")))
    early, late = np.mean(sizes[100:200], axis=0), np.mean(sizes[-100:], axis=0)
    for name, before, after in zip(("the program", "Python"), early, late, strict=True):
        print(f"{name}: {before:.1f} MiB after 200 steps, {after:.1f} MiB after 2,000 ({after / before - 1:+.1%})")
    return all(late <= 1.1 * early)


if __name__ == "__main__":
    measure = {"overlap": overlap, "delivery": delivery, "memory": memory}.get(sys.argv[-1]) or sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as temporary:
        sys.exit(not measure(Path(temporary)))
