"""Measures how many simulated H100s the job `methods` of `focus bench` can feed with its code as objects.

All objects run in one thread of the caller, so the CPU time of this process limits the job. The time of focus and of
the server does not count. The first batch loads the worker, and is not measured.
"""

import argparse
import importlib
import json
import runpy
import statistics
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

from focus_rollouts import Job
from rig import FOCUS, MODEL, REPOSITORY, fake_server, get

TURNS_PER_GPU_SECOND = 23  # of this job, on the simulated H100 with an 8B model at its lower bound
JOBS = REPOSITORY / "bench/jobs"
CODE = {
    "context": ("notes.py", "compact"),
    "search": ("halfway.py", "search"),
    "env": ("game.py", "Game"),
    "reward": ("brevity.py", "score"),
}


def code_of(section: str, objects: list[str]) -> Any:
    file, name = CODE[section]
    return runpy.run_path(str(JOBS / file))[name] if section in objects else str(JOBS / file)


def tasks_of(numbers: range) -> list[dict[str, Any]]:
    question = "Count the crates in the yard, and say how many. " * 20
    return [{"question": f"Task {n}. {question}", "answer": n, "turns": 30, "lines": 32} for n in numbers]


def measure(url: str, args: argparse.Namespace, out: Path) -> tuple[float, str]:
    """Returns the CPU seconds of this process for a turn, and the digest of the run."""
    with Job(
        policy={"kind": "server", "url": url, "tokenizer": args.tokenizer},
        env=code_of("env", args.objects),
        context={"path": code_of("context", args.objects)},
        search={"path": code_of("search", args.objects), "budget": {"leaves": 8}},
        reward=["env", code_of("reward", args.objects)],
        agent={"max_steps": 64, "max_tokens": 400},
        run={"concurrency": args.concurrency},
        out=out,
    ) as job:
        job.play(tasks_of(range(1)))
        before = turns_of(url)
        began = time.process_time()
        batch = job.play(tasks_of(range(1, 1 + args.tasks)))
        seconds = time.process_time() - began
        assert batch.metrics["rollouts"] == 8 * args.tasks
    verified = subprocess.run([FOCUS, "verify", out, "--json"], stdout=subprocess.PIPE, check=True)
    return seconds / (turns_of(url) - before), json.loads(verified.stdout)["digest"]


def turns_of(url: str) -> int:
    return int(get(f"{url}/stats")["requests"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--objects", nargs="+", choices=CODE, default=list(CODE), help="the others run in workers")
    parser.add_argument("--tasks", type=int, default=32)
    parser.add_argument("--concurrency", type=int, default=1024)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--tokenizer", default=str(MODEL))
    args = parser.parse_args()
    importlib.import_module("numpy.random")  # a trainer has this generator too, and it must be kept
    flags = [f"--tokenizer={args.tokenizer}", "--window=131072", "--reply=varied:150", "--generate=names"]
    with fake_server(*flags) as url, tempfile.TemporaryDirectory() as folder:
        rounds = [measure(url, args, Path(folder, str(n))) for n in range(args.rounds)]
    seconds = statistics.median(one for one, _ in rounds)
    print(f"{1000 * seconds:.3f} CPU ms a turn, so {1 / (TURNS_PER_GPU_SECOND * seconds):.0f} H100s")
    print("digest:", *{digest for _, digest in rounds})


if __name__ == "__main__":
    main()
