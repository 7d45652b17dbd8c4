"""Measures what the age of a run costs: a young run beside one with ten times the rollouts.

The variable FOCUS names the program. It needs Linux, because it reads /proc.
"""

import argparse
import contextlib
import ctypes
import json
import os
import re
import statistics
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import restart
from rig import FOCUS, MODEL, fake_server

GROUP = 8
AGE = 10


@dataclass(frozen=True)
class Floor:
    measure: Callable[[Path], float]
    """Measures the run in a folder."""
    unit: str
    per_rollout: int | None = None
    """The most bytes for each further rollout, of a measure in MB. Without it, the floor is a ratio."""
    ratio: float = 1.5


def make_run(folder: Path, rollouts: int) -> Path:
    """Returns the folder of a complete run. It keeps one that an earlier call has made."""
    run = folder / str(rollouts)
    manifest = run / "manifest.json"
    if manifest.exists() and json.loads(manifest.read_text())["state"] == "complete":
        return run
    tasks = folder / f"{rollouts}.jsonl"
    tasks.write_text(
        "".join(json.dumps({"prompt": f"{i} + 1?", "answer": i + 1}) + "\n" for i in range(rollouts // GROUP))
    )
    with fake_server("--reply=chain:4") as url:
        keys = {
            "tasks": str(tasks),
            "reward": "number",
            "policy": {"kind": "server", "url": url, "tokenizer": str(MODEL)},
            "search": {"size": GROUP},
            "run": {"concurrency": 64},
            "output": {"shard_mib": 1},
        }
        job = folder / f"{rollouts}.yaml"
        job.write_text(json.dumps(keys))
        subprocess.run([FOCUS, "run", str(job), f"--out={run}", "--quiet"], check=True, stdout=subprocess.DEVNULL)
    return run


def peak_of(command: str, *flags: str) -> Callable[[Path], float]:
    """Returns a measure for the peak MB of a command."""

    def measure(run: Path) -> float:
        with subprocess.Popen(
            [FOCUS, command, str(run), *flags], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
        ) as process:
            assert process.stderr
            said = process.stderr.read()
            _, status, usage = os.wait4(process.pid, 0)
        assert status == 0, said
        return usage.ru_maxrss * 1024 / 1e6

    return measure


@contextlib.contextmanager
def viewer(run: Path) -> Iterator[tuple[int, Callable[[str], str]]]:
    """Yields the id of a viewer's process, and a function that gets its pages."""
    key = os.urandom(16).hex()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    opener.addheaders = [("Authorization", f"Bearer {key}")]
    command = [FOCUS, "view", str(run), "--addr=127.0.0.1:0"]
    with subprocess.Popen(
        command, stderr=subprocess.PIPE, text=True, env=os.environ | {"FOCUS_VIEW_KEY": key}
    ) as process:
        assert process.stderr
        try:
            address = next(found[0] for line in process.stderr if (found := re.search(r"http://127.0.0.1:\d+", line)))

            def get(path: str) -> str:
                with opener.open(address + path) as answer:
                    return str(answer.read().decode())

            yield process.pid, get
        finally:
            process.terminate()


def peak_of_viewer(run: Path) -> float:
    """Returns the peak MB of a viewer that has read the whole index, and has shown the first page."""
    with viewer(run) as (pid, get):
        get("/")  # The viewer indexes a run when a page asks for it.
        while not all(state["ready"] for state in json.loads(get("/events?once")).values()):
            time.sleep(0.5)
        assert 'href="rollout/' in get("/")
        found = re.search(r"VmHWM:\s+(\d+) kB", Path(f"/proc/{pid}/status").read_text())
        assert found
        return int(found[1]) * 1024 / 1e6


def cpu_seconds(pid: int) -> float:
    """Reads the CPU clock of a process, because the ticks of /proc are longer than a scrape."""
    clock = ctypes.c_int()
    assert ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)) == 0
    return time.clock_gettime(clock.value)


def cpu_of_scrape(run: Path) -> float:
    """Returns the mean CPU ms of a viewer's first scrapes, with all that they start in the background."""
    scrapes = 5

    def once() -> float:
        with viewer(run) as (pid, get):
            get("/view.css")  # the first request of any kind costs more
            before = cpu_seconds(pid)
            for _ in range(scrapes):
                assert "focus_rollouts_scored_total" in get("/metrics")
                time.sleep(0.6)  # longer than the viewer keeps what it has read
            return 1000 * (cpu_seconds(pid) - before) / scrapes

    return statistics.median(once() for _ in range(3))


FLOORS = {
    "restart": Floor(restart.of_training, "MB read"),
    "resume": Floor(restart.of_run, "MB read"),
    "inspect": Floor(peak_of("inspect"), "MB", per_rollout=100),
    "inspect-tasks": Floor(peak_of("inspect", "--tasks"), "MB", per_rollout=100),
    "export": Floor(peak_of("export", "--keep-truncated"), "MB", per_rollout=100),
    "export-best": Floor(peak_of("export", "--keep-truncated", "--per-task=1"), "MB", per_rollout=100),
    "viewer": Floor(peak_of_viewer, "MB", per_rollout=400),
    "scrape": Floor(cpu_of_scrape, "CPU ms"),
}


def report(name: str, young: Path, old: Path, further: int) -> bool:
    """Prints a line of the table, and returns whether the floor holds."""
    floor = FLOORS[name]
    before = floor.measure(young)
    after = floor.measure(old)
    if floor.per_rollout is None:
        holds = after <= floor.ratio * before
        verdict = f"{after / before:.2f} times (floor {floor.ratio})"
    else:
        cost = (after - before) * 1e6 / further
        holds = cost <= floor.per_rollout
        verdict = f"{cost:.0f} bytes for each further rollout (floor {floor.per_rollout})"
    print(
        f"{name + ', ' + floor.unit:24}{before:10.1f}{after:10.1f}   {verdict}{'' if holds else ', missed'}", flush=True
    )
    return holds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="where the runs are kept; a later call uses them again")
    parser.add_argument("--rollouts", type=int, default=20_000, help="those of the young run")
    parser.add_argument("--only", nargs="*", choices=FLOORS, default=list(FLOORS))
    parser.add_argument(
        "--check",
        action="store_true",
        help="fail if a floor is missed; a small run does not fill the heap, so it misses those of memory",
    )
    args = parser.parse_args()
    folder = args.folder.resolve()
    folder.mkdir(parents=True, exist_ok=True)
    os.environ["XDG_CACHE_HOME"] = str(folder / "cache")
    young = make_run(folder, args.rollouts)
    old = make_run(folder, AGE * args.rollouts)
    print(f"{'rollouts':24}{args.rollouts:10}{AGE * args.rollouts:10}", flush=True)
    held = [report(name, young, old, (AGE - 1) * args.rollouts) for name in args.only]
    sys.exit(args.check and not all(held))


if __name__ == "__main__":
    main()
