"""rates.py URL PID: tokens per CPU second of a server that has just started with a model named tinylm, on Linux."""

import json
import os
import random
import sys
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

PROMPT = 128  # a whole block of vLLM's cache on a CPU
REPLY = 16
url, server = sys.argv[1:]


def cpu_seconds(pid: str) -> float:
    """Returns the CPU time of a process and of its running descendants."""
    fields = Path("/proc", pid, "stat").read_text().rpartition(")")[2].split()
    children = [child for file in Path("/proc", pid).glob("task/*/children") for child in file.read_text().split()]
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK") + sum(map(cpu_seconds, children))


def cost(prompts: list[list[int]], tokens: int, top_p: float = 1) -> float:
    """Sends all prompts at once, and returns the CPU seconds of the server."""
    sampling = {"max_tokens": tokens, "ignore_eos": True, "temperature": 1, "top_p": top_p, "top_k": 0, "min_p": 0}

    def complete(prompt: list[int]) -> int:
        body = json.dumps({"model": "tinylm", "prompt": prompt, **sampling}).encode()
        request = urllib.request.Request(url + "/v1/completions", body, {"Content-Type": "application/json"})
        with urllib.request.urlopen(request) as response:
            return int(json.load(response)["usage"]["completion_tokens"])

    before = cpu_seconds(server)
    with ThreadPoolExecutor(len(prompts)) as pool:
        lengths = set(pool.map(complete, prompts))
    if lengths != {tokens}:
        sys.exit(f"the replies have {lengths} tokens, and not {tokens}")
    return cpu_seconds(server) - before


random.seed(1)
cost([[100, 101]], 2)  # a server does some work only once
contexts = [random.choices(range(300, 1000), k=PROMPT) for _ in range(32)]
print(f"prefill: {len(contexts) * PROMPT / cost(contexts, 1):.0f}", flush=True)
for last, (count, share) in enumerate([(8, 1), (32, 1), (32, 0.95)], start=300):
    # The server has cached all but the last id, so each token of a reply takes one step.
    seconds = cost([[*context, last] for context in contexts[:count]], REPLY, share)
    print(f"{count} at once, top_p {share}: {count * REPLY / seconds:.0f}", flush=True)
