"""Plays conversations on a vLLM with two data-parallel engines, and judges them by vLLM's own counters.

    python ranks.py RUN URL

Each conversation begins with a text of its own, so only its own earlier turns can be in a cache.
"""

import json
import os
import random
import re
import subprocess
import sys
import urllib.request
from pathlib import Path

run, url = Path(sys.argv[1]), sys.argv[2]
CONVERSATIONS, TURNS = 24, 4

GAME = f"""
class Game:
    def reset(self):
        self.left = {TURNS}

    def step(self, reply):
        self.left -= 1
        return "Go on.", 0.0, self.left == 0
"""


def metrics() -> str:
    with urllib.request.urlopen(url + "/metrics") as answer:
        return str(answer.read().decode())


def of_engines(text: str, name: str) -> list[int]:
    """Returns the values of a counter, by engine."""
    found = re.findall(rf'(?m)^vllm:{name}{{engine="(\d+)".*}} (\S+)$', text)
    return [int(float(value)) for _, value in sorted(found)]


def growth(name: str) -> list[int]:
    return [now - was for was, now in zip(of_engines(before, name), of_engines(after, name), strict=True)]


files = run.with_suffix(".files")
files.mkdir()
(files / "game.py").write_text(GAME)
texts = (" ".join(str(random.randrange(1000)) for _ in range(200)) for _ in range(CONVERSATIONS))
(files / "tasks.jsonl").write_text("".join(json.dumps({"question": text}) + "\n" for text in texts))
job = {
    "tasks": "tasks.jsonl",
    "env": {"path": "game.py", "convention": "gymnasium"},
    "agent": {"max_tokens": 8, "max_steps": TURNS + 1},
    "search": {"kind": "group", "size": 1},
    "policy": {"kind": "server", "url": url},
}
(files / "job.yaml").write_text(json.dumps(job))

before = metrics()
command = [os.environ["FOCUS"], "run", str(files / "job.yaml"), "--out", str(run), "--json", "--quiet"]
(server,) = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)["servers"]
after = metrics()

queried, hits = growth("prefix_cache_queries_total"), growth("prefix_cache_hits_total")
sizes = [int(size) for size in re.findall(r'(?m)^vllm:cache_config_info.*kv_cache_size_tokens="(\d+)"', after)]
print(f"vLLM: {queried} tokens looked up, {hits} found, caches of {sizes}; focus: {server}")
assert (server["ranks"], server["cache_size"], server["failed"]) == (2, sum(sizes), 0)
assert min(queried) > sum(queried) / 4, "one engine has done nearly all the work"
# Three turns of four can find their prefix. If the engines took turns, about one more of the four would miss.
assert sum(hits) > 0.62 * sum(queried), "conversations have left their engine"
