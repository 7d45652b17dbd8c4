"""A program that uses stop strings, a prefill and a forced call, on the tasks of examples/quickstart.yaml.

Its reward is the most tokens that the server has sampled beyond a stop string, by the server's own counters. So
only one rollout may run at a time. The column `server` has the address.
"""

import asyncio
import json
import re
import time
import urllib.request
from typing import Any

OPERATORS = ["+", "-", "*"]
CALL = "<tool_call>\n{"  # several tokens, one of them an added one


def tool(name: str, description: str, parameter: str, kind: str) -> dict[str, Any]:
    parameters = {"type": "object", "properties": {parameter: {"type": kind}}, "required": [parameter]}
    return {"type": "function", "function": {"name": name, "description": description, "parameters": parameters}}


TOOLS = [
    tool("calculator", "One operation on two integers.", "expression", "string"),
    tool("submit", "Give the answer.", "answer", "integer"),
]


def get(url: str) -> str:
    with urllib.request.urlopen(url) as answer:
        return str(answer.read().decode())


def generated(server: str) -> int:
    """Returns how many tokens a server has sampled since its start, or -1 while it is at work."""
    if json.loads(get(server + "/v1/models"))["data"][0]["owned_by"] == "vllm":
        return int(
            sum(
                map(
                    float, re.findall(r"^vllm:generation_tokens_total\S* (\S+)", get(server + "/metrics"), re.MULTILINE)
                )
            )
        )
    # The prefill gives the first token. The second moment sums the batch sizes of the other steps, but leaves out
    # the one after the prefill (SGLang 1.0.1, srt/managers/scheduler.py).
    load = json.loads(get(server + "/v1/loads"))["loads"][0]
    return -1 if load["num_running_reqs"] else int(2 * load["total_prefill_steps"] + load["decode_moments"][1])


def settled(server: str, least: int) -> int:
    """Returns the count once it has reached a number and stands still. Servers publish it a moment after a reply."""
    before = -1
    for _ in range(600):
        now = generated(server)
        if now >= least and now == before:
            return now
        before = now
        time.sleep(0.05)
    raise ConnectionError(f"{server} counts {before} tokens, and not {least} or more")


async def play(row: dict[str, Any], messages: list[Any], base_url: str, api_key: str) -> float:
    return await asyncio.to_thread(converse, row, messages, base_url, api_key)


def converse(row: dict[str, Any], messages: list[Any], base_url: str, api_key: str) -> float:
    beyond = []

    def ask(*added: dict[str, Any], **fields: Any) -> str:
        before = settled(row["server"], 0)
        body = json.dumps({"model": "any", "messages": [*messages, *added], "tools": TOOLS, **fields}).encode()
        with urllib.request.urlopen(
            urllib.request.Request(base_url + "/chat/completions", body, {"Authorization": "Bearer " + api_key})
        ) as answer:
            reply = json.load(answer)
        beyond.append(settled(row["server"], before + 1) - before - reply["usage"]["completion_tokens"])
        return str(reply["choices"][0]["message"]["content"] or "")

    # The model copies the expression and then calls a tool, so most of its reply would follow the first operator.
    ask(stop=OPERATORS, include_stop_str_in_output=True)
    prefill = row["expression"]
    rest = ask({"role": "assistant", "content": prefill}, continue_final_message=True, stop=CALL)
    ask(
        {"role": "assistant", "content": prefill + rest + CALL},
        messages[-1],
        tool_choice={"type": "function", "function": {"name": "calculator"}},
    )
    return float(max(beyond))
