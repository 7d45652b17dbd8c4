"""Measures costs that must not grow with data that a turn does not touch. The variable FOCUS names the program."""

import argparse
import json
import os
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from rig import FOCUS, MODEL, fake_server

CODE = """
class Walk:
    def __init__(self, texts=0, rows=0):
        self.texts = TEXTS if texts else []
        self.rows = ROWS if rows else []

    def reset(self):
        return "Walk."

    def step(self, reply: str) -> tuple[str, float, bool]:
        return "On.", 0.0, False

class Rare:
    def __init__(self, words=0):
        self.rarity = {f"word{i}": 1 / (i + 1) for i in range(words)}

    def compact(self, c):
        return list(c.seed) if self.rarity.get(c.messages[-1]["content"]) else None

async def search(t):
    await t.expand([t.root] * 6)

def score(response):
    return len(response) % 2

TEXTS = [f"Document {i}" for i in range(5000)]
ROWS = [{"id": i, "title": text, "text": 20 * text} for i, text in enumerate(TEXTS)]
"""


def run(url: str, **keys: Any) -> tuple[float, float, dict[str, Any]]:
    """Returns the CPU seconds of focus and its worker, the peak MB of the larger one, and the summary."""
    job = {
        "tasks": "tasks.jsonl",
        "policy": {"kind": "server", "url": url, "tokenizer": str(MODEL)},
        "search": {"path": "own.py", "name": "search"},
        "python": {"workers": 1},
        **keys,
    }
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "own.py").write_text(CODE)
        Path(folder, "tasks.jsonl").write_text('{"prompt": "Begin."}\n')
        Path(folder, "job.yaml").write_text(json.dumps(job))
        command = [FOCUS, "run", "job.yaml", "--out=run", "--quiet", "--json"]
        with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE) as process:
            assert process.stdout
            summary = json.load(process.stdout)
            _, status, usage = os.wait4(process.pid, 0)
    assert status == 0
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6, summary


def segments() -> None:
    with fake_server("--window=140000", "--reply=varied:1000000") as url:
        seconds, peak, summary = run(
            url,
            context={"kind": "segments", "tokens": 256},
            agent={"max_steps": 500},
            reward={"path": "own.py", "name": "score"},
        )
    print(f"replies of {summary['generated_tokens'] // 6} tokens: {seconds:.1f} CPU s, {peak:.0f} MB")
    print("digest:", summary["verified"]["digest"])


def tables() -> None:
    cases = {
        "no table": ({}, {}),
        "a manager with 50,000 words": ({"words": 50_000}, {}),
        "an environment with 5,000 texts": ({}, {"texts": 1}),
        "an environment with 5,000 dicts": ({}, {"rows": 1}),
    }
    with fake_server("--reply=varied:8") as url:
        for name, (of_manager, of_env) in cases.items():
            seconds, _, summary = run(
                url,
                env={"path": "own.py", "name": "Walk", "args": of_env},
                context={"path": "own.py", "name": "Rare", "args": of_manager},
                agent={"max_steps": 20},
            )
            print(f"{name}: {1000 * seconds / summary['turns']:.1f} CPU ms a turn", flush=True)


if __name__ == "__main__":
    measurements = {"segments": segments, "tables": tables}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name", choices=measurements)
    measurements[parser.parse_args().name]()
