"""An owner, its queue, a fake inference server and workers, each on a host. The environment variable FOCUS names the program."""

import json
import os
import secrets
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any, Self

from hosts import Host, Process, until

FOCUS = os.path.abspath(shutil.which(os.environ.get("FOCUS", "focus")) or "focus")
HERE = Path(__file__).resolve().parent
MODEL = HERE.parents[1] / "policy/tinylm/model"


class Cluster:
    """The queue is "embedded" in the owner, or a "separate" nats-server. After an exception, `with` prints the logs."""

    def __init__(self, queue: str = "embedded") -> None:
        self.folder, self.token = Path(tempfile.gettempdir()), secrets.token_hex()
        self.hosts: dict[str, Host] = {}
        self.owner = self.host("owner")
        self.queue = self.owner if queue == "embedded" else self.host("queue")
        self.url = f"nats://{self.queue.address}:4222"
        self.run = self.owner.disk / "run"
        if self.queue is not self.owner:
            self.start_queue()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        if any(error):
            for log in sorted(self.folder.glob("*.log")):
                print(f"--- {log.name}", *log.read_text(errors="replace").splitlines()[-20:], sep="\n", flush=True)

    def host(self, name: str) -> Host:
        if name not in self.hosts:
            self.hosts[name] = Host(self.folder, name, len(self.hosts) + 1)
        return self.hosts[name]

    def write_job(
        self, env: str, *, tasks: int, size: int, concurrency: int, reply: int = 16, **columns: object
    ) -> None:
        """Writes a job for a class of envs.py, on the owner's disk only. Most replies have `reply` tokens."""
        model = self.host("model")
        if not model.started:
            model.start(
                FOCUS,
                "fake-server",
                f"--addr={model.address}:8000",
                f"--tokenizer={MODEL}",
                f"--reply=chain:{100 * reply}",
                "--window=1000000",
            )
            until("the model listens", lambda: model.listens(8000))
        folder = self.owner.disk / "job"
        shutil.copytree(MODEL, folder / "tokenizer", ignore=shutil.ignore_patterns("*.safetensors"), dirs_exist_ok=True)
        shutil.copy(HERE / "envs.py", folder)
        (folder / "tasks.jsonl").write_text(
            "".join(json.dumps({"prompt": f"Task {n}", "number": n} | columns) + "\n" for n in range(tasks))
        )
        job = {
            "tasks": {"path": "tasks.jsonl"},
            "env": {"path": "envs.py", "name": env, "convention": "gymnasium"},
            "python": {"workers": concurrency // 256 + 1, "limit": "10m"},
            "policy": {"kind": "server", "url": f"http://{model.address}:8000", "tokenizer": "tokenizer"},
            "search": {"kind": "group", "size": size},
            "agent": {"max_tokens": reply},
            "run": {"concurrency": concurrency},
            "warnings": {"unencrypted": "ignore"},
        }
        (folder / "job.yaml").write_text(json.dumps(job))

    def start_queue(self) -> None:
        self.queue.start(
            "nats-server", "--jetstream", "--store_dir=store", f"--addr={self.queue.address}", f"--auth={self.token}"
        )
        until("the queue listens", lambda: self.queue.listens(4222))

    def start_owner(self, *flags: str) -> Process:
        queue = f"--listen={self.owner.address}:4222" if self.queue is self.owner else f"--queue={self.url}"
        return self.owner.start(FOCUS, "run", "job/job.yaml", "--out=run", queue, *flags, FOCUS_QUEUE_TOKEN=self.token)

    def start_worker(self, name: str) -> Process:
        return self.host(name).start(FOCUS, "work", self.url, "--unencrypted", FOCUS_QUEUE_TOKEN=self.token)

    def play_alone(self) -> Any:
        """Plays the job on one machine, and returns the report of `focus verify`."""
        self.owner.start(FOCUS, "run", "job/job.yaml", "--out=alone").succeeds()
        return verify(self.owner.disk / "alone")

    def progress(self) -> Any:
        """Returns the last whole line of the owner's metrics."""
        file = self.run / "metrics.jsonl"
        lines = file.read_bytes().rsplit(b"\n", 2) if file.exists() else []
        return json.loads(lines[-2]) if len(lines) > 1 else {"rollouts": 0, "in_flight": 0}

    def manifest(self) -> Any:
        return json.loads((self.run / "manifest.json").read_text())


def verify(run: Path) -> Any:
    return json.loads(subprocess.check_output([FOCUS, "verify", run, "--json"]))
