"""Compares the CPU time of honest verdicts in two builds of focus.

    python bench/verdicts.py OLD NEW

It needs pytest. Each job has 8 rollouts of each task, and its time includes that of all sandboxes.
For the table in README.md, OLD is a build of the commit f575072a.
"""

import json
import resource
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

ROUNDS = 5
TASKS = 3
RIGHT = "def twice(n): return 2 * n"
WRITE = f"echo '{RIGHT}' >calc.py"
TEST = "def test_four(): assert twice(4) == 8"
# Each job has its keys, its tests, and its reference, which is also the reply.
JOBS = {
    "code, asserts": ("reward: tests", "assert twice(4) == 8", RIGHT),
    "code, pytest": ("reward: tests", f"import pytest\n{TEST}", RIGHT),
    "terminal, asserts": ("env: terminal", "python3 -c 'import calc; assert calc.twice(4) == 8'", WRITE),
    "terminal, pytest": (
        "env: terminal",
        f"echo 'from calc import twice\n{TEST}' >test_calc.py; python3 -m pytest",
        WRITE,
    ),
}


def write_job(folder: Path, keys: str, test: str, solution: str) -> None:
    rows = [{"prompt": f"Write twice, number {i}.", "test": test, "solution": solution} for i in range(TASKS)]
    (folder / "tasks.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    reply = f"```{'bash' if solution == WRITE else 'python'}\n{solution}\n```"
    (folder / "replies.yaml").write_text(json.dumps([{"prompt": "twice", "turns": [[reply], ["Done."]]}]))
    shared = "tasks: tasks.jsonl\npolicy: {kind: scripted, path: replies.yaml}\nsearch: {size: 8}"
    (folder / "job.yaml").write_text(f"{keys}\n{shared}\npython: {{interpreter: {sys.executable}}}\n")


def cpu_seconds(program: str, folder: Path) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    command = [program, "run", str(folder / "job.yaml"), "--json", "--out", tempfile.mkdtemp(dir=folder)]
    summary = json.loads(subprocess.run(command, check=True, capture_output=True).stdout)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if summary["reward_sum"] != 8 * TASKS:
        sys.exit(f"{program} does not give 1 to each rollout")
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def main(old: str, new: str) -> None:
    for name, job in JOBS.items():
        with tempfile.TemporaryDirectory() as folder:
            write_job(Path(folder), *job)
            pairs = [(cpu_seconds(old, Path(folder)), cpu_seconds(new, Path(folder))) for _ in range(ROUNDS)]
        ratios = sorted(after / before for before, after in pairs)
        print(
            f"{name}: {pairs[0][0]:.1f} s before; ratio {statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})",
            flush=True,
        )


if __name__ == "__main__":
    main(*sys.argv[1:])
