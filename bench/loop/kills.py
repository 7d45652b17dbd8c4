"""Kills a trainer or its program at random moments, and goes on from the trainer's checkpoint.

    python bench/loop/kills.py URL KILLS

URL is that of `focus serve`, which keeps its weights through the kills. Each task must be trained once,
and only with tokens of the last two versions that were not rolled back.
"""

import contextlib
import json
import multiprocessing
import os
import random
import signal
import subprocess
import sys
import tempfile
import time
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

from focus_rollouts import Job, JobError, Run
from rig import FOCUS, MODEL, REPOSITORY, get

URL, KILLS = sys.argv[1], int(sys.argv[2])
JOB, GROUPS, STEPS = REPOSITORY / "examples/train/job.yaml", 2, 2 * KILLS + 2
SETTINGS = [f"tasks.count={GROUPS * STEPS}", "search.size=2", "agent.max_tokens=4"]


def train(folder: Path, steps: int, events: Connection) -> None:
    """Trains some more steps, with a checkpoint after every second one. Each event has the pid of the program."""
    checkpoint = folder / "checkpoint.json"
    saved: dict[str, Any] = json.loads(checkpoint.read_text())
    versions = saved["versions"]
    settings = [
        *SETTINGS,
        f"policy={{kind: server, url: '{URL}', tokenizer: '{MODEL}', trust_weights: true}}",
        "output.max_mib=1",
    ]
    try:
        job = Job(JOB, out=folder / "run", max_staleness=1, set=settings, state=saved["job"])
        events.send(job.pid)
        if not saved["job"]:
            job.update_weights(MODEL, versions[0])
        for step in range(len(versions), min(len(versions) + steps, STEPS + 1)):
            batch = job.batch(GROUPS)
            sampled = {version for row in batch.views() for version in row["span_version"] if version}
            assert sampled and sampled <= set(versions[-2:]), (sampled, versions[-2:])
            assert get(f"{URL}/weight_info")["weight_version"].partition("~")[0] == versions[-1]
            saved["trained"] += [group[0]["task_id"] for group in batch]
            events.send(job.pid)
            versions.append(f"step-{step}-of-{os.getpid()}")
            job.update_weights(MODEL, versions[-1])
            events.send(job.pid)
            if step % 2 == 0:
                (folder / "next.json").write_text(json.dumps(saved | {"job": job.state_dict()}))
                (folder / "next.json").replace(checkpoint)
        events.recv()
        job.close()
    except JobError as err:
        if "is gone" not in str(err):
            raise


def life(folder: Path, victim: str | None) -> None:
    ours, theirs = multiprocessing.Pipe()
    trainer = multiprocessing.get_context("fork").Process(
        target=train, args=(folder, 3 if victim else STEPS, theirs), daemon=True
    )
    trainer.start()
    theirs.close()
    assert trainer.pid
    if victim:
        heard = [ours.recv() for _ in range(random.randint(victim == "program", 7))]
        time.sleep(random.uniform(0, 0.02 if heard else 0.2))
        os.kill(heard[0] if victim == "program" else trainer.pid, signal.SIGKILL)
    if victim != "trainer":
        with contextlib.suppress(ConnectionError):  # the trainer has noticed the kill
            ours.send("end")
    while victim is None and trainer.is_alive():
        with contextlib.suppress(EOFError):
            ours.recv()
    trainer.join(60)
    assert trainer.exitcode == (-signal.SIGKILL if victim == "trainer" else 0), (victim, trainer.exitcode)


def main(folder: Path) -> None:
    seed = int(os.environ.get("RAPID_SEED", "1"))
    print("seed", seed, flush=True)
    random.seed(seed)
    (folder / "checkpoint.json").write_text(json.dumps({"job": None, "versions": ["first"], "trained": []}))
    interrupted = 0
    for n in range(KILLS):
        life(folder, ("trainer", "program")[n % 2])
        interrupted += (folder / "run/loading.json").exists()
    life(folder, None)
    subprocess.run([FOCUS, "verify", folder / "run"], check=True)
    subprocess.run(
        [FOCUS, "run", JOB, "--quiet", "--out", folder / "plain", *(f"--set={s}" for s in SETTINGS)],
        check=True,
        capture_output=True,
    )
    trained = json.loads((folder / "checkpoint.json").read_text())["trained"]
    assert sorted(trained) == sorted(group[0]["task_id"] for group in Run(folder / "plain").groups())
    print(f"{KILLS} kills, {interrupted} of them in an update: each of {len(trained)} tasks was trained once")


with tempfile.TemporaryDirectory() as temporary:
    main(Path(temporary))
