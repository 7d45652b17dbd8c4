"""Measures the bytes that a restart reads, for age.py. Young and old runs have the same tasks, and differ in epochs."""

import contextlib
import json
import re
import shutil
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

from rig import FOCUS, MODEL, fake_server, get

GROUP = 8
TASKS = 500
BATCH = 50

Call = Callable[[str, object], bytes]


def write_job(out: Path, url: str) -> Path:
    tasks = out.with_suffix(".jsonl")
    tasks.write_text("".join(json.dumps({"prompt": f"{i} + 1?", "answer": i + 1}) + "\n" for i in range(TASKS)))
    keys = {
        "tasks": {"path": str(tasks), "epochs": 1000},
        "reward": "number",
        "policy": {"kind": "server", "url": url, "tokenizer": str(MODEL)},
        "search": {"size": GROUP},
        "run": {"concurrency": 64},
        "output": {"shard_mib": 1},
    }
    job = out.with_suffix(".yaml")
    job.write_text(json.dumps(keys))
    return job


def mb_read(pid: int) -> float:
    """Counts all that a process has read: files, and also the answers of its server."""
    found = re.search(r"rchar: (\d+)", Path(f"/proc/{pid}/io").read_text())
    assert found
    return int(found[1]) / 1e6


@contextlib.contextmanager
def training(job: Path, out: Path) -> Iterator[tuple[int, Call]]:
    """Yields the id of the process, and a function that calls a route. At the end, the process is killed."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    command = [FOCUS, "job", str(job), f"--out={out}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        assert process.stdout
        try:
            address = json.loads(process.stdout.readline())

            def call(route: str, body: object) -> bytes:
                method, path = route.split()
                data = None if body is None else json.dumps(body).encode()
                headers = {"Authorization": f"Bearer {address['key']}", "Content-Type": "application/json"}
                with opener.open(urllib.request.Request(address["url"] + path, data, headers, method=method)) as answer:
                    return bytes(answer.read())

            yield process.pid, call
        finally:
            process.kill()


def of_training(run: Path) -> float:
    """Returns the MB that a killed training reads until its first batch. The name of run is its number of rollouts."""
    out = run.with_name(f"training-{run.name}")
    state = out.with_suffix(".state")
    with fake_server("--reply=chain:4") as url:
        job = write_job(out, url)
        if not state.exists():
            shutil.rmtree(out, ignore_errors=True)
            with training(job, out) as (_, call):
                for _ in range(int(run.name) // GROUP // BATCH):
                    call("POST /v1/batch", {"groups": BATCH})
                state.write_bytes(call("GET /v1/state", None))
        with training(job, out) as (pid, call):
            call("PUT /v1/state", json.loads(state.read_bytes()))
            call("POST /v1/batch", {"groups": 1})
            return mb_read(pid)


def written_rollouts(out: Path) -> int:
    manifest = out / "manifest.json"
    return int(json.loads(manifest.read_text()).get("counts", {}).get("groups", 0)) * GROUP if manifest.exists() else 0


def of_run(run: Path) -> float:
    """Returns the MB that the resume of a killed `focus run` reads until its first request."""
    out = run.with_name(f"killed-{run.name}")

    def resume_until(url: str, is_over: Callable[[], bool]) -> float:
        command = [FOCUS, "run", str(write_job(out, url)), f"--out={out}", "--resume", "--quiet"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                while not is_over():
                    assert process.poll() is None, f"{command} has ended"
                    time.sleep(0.05)
                return mb_read(process.pid)
            finally:
                process.kill()

    with fake_server("--reply=chain:4") as url:
        if written_rollouts(out) < int(run.name):
            resume_until(url, lambda: written_rollouts(out) >= int(run.name))
    # The checks at the start make single requests. Many at once are those of rollouts.
    with fake_server("--reply=chain:4", "--fixed=1s") as url:
        return resume_until(url, lambda: bool(get(f"{url}/stats")["active"] >= 32))
