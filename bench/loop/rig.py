"""Servers and jobs for the measurements. The environment variable FOCUS names the program."""

import contextlib
import json
import os
import subprocess
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

FOCUS = os.environ.get("FOCUS", "focus")
REPOSITORY = Path(__file__).resolve().parents[2]
MODEL = REPOSITORY / "policy/tinylm/model"


@contextlib.contextmanager
def fake_server(*flags: str) -> Iterator[str]:
    """Yields the URL of a server without a model."""
    with subprocess.Popen(
        [FOCUS, "fake-server", f"--tokenizer={MODEL}", "--interruptible", *flags], stdout=subprocess.PIPE, text=True
    ) as server:
        assert server.stdout
        try:
            yield server.stdout.readline().strip()
        finally:
            server.terminate()


def get(url: str) -> Any:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as answer:
        return json.load(answer)


def write_job(folder: Path, urls: list[str], *, tasks: int, size: int, max_tokens: int, reward: str) -> Path:
    """Writes a job whose reward is an expression of `ids`, the tokens of a reply."""
    (folder / "tasks.jsonl").write_text("".join(json.dumps({"prompt": f"Task {n}"}) + "\n" for n in range(tasks)))
    (folder / "score.py").write_text(
        f"import time\ndef score(completions, completion_ids, **_):\n    return [float({reward}) for ids in completion_ids]\n"
    )
    job = {
        "tasks": {"path": str(folder / "tasks.jsonl")},
        "reward": str(folder / "score.py"),
        "policy": {"kind": "server", "urls": urls, "tokenizer": str(MODEL)},
        "search": {"kind": "group", "size": size},
        "agent": {"max_tokens": max_tokens},
        "output": {"dir": str(folder / "run")},
    }
    (folder / "job.yaml").write_text(json.dumps(job))
    return folder / "job.yaml"
