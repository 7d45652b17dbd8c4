"""Measures the CPU time of a turn in the gateway and in the proxy of verifiers, with one client and one server.

Run it with the Python of bench/jobs/verifiers.txt. The client, the server and the start of a proxy do not count.
"""

import argparse
import asyncio
import json
import os
import random
import resource
import subprocess
import sys
from pathlib import Path

import aiohttp
import orjson

WORDS = [
    "the",
    "a",
    "file",
    "test",
    "line",
    "error",
    "value",
    "return",
    "if",
    "for",
    "in",
    "of",
    "to",
    "is",
    "not",
    "with",
    "open",
    "read",
    "name",
    "path",
    "list",
    "def",
    "class",
    "self",
    "import",
    "from",
]


async def play(sessions: list[list[str]], turns: int) -> float:
    """Plays all rollouts at once, and returns the mean length of a prompt."""

    async def rollout(http: aiohttp.ClientSession, index: int, url: str, key: str) -> int:
        words, messages, tokens = random.Random(index), [], 0
        for turn in range(turns):
            messages.append(
                {"role": "user", "content": " ".join(words.choices(WORDS, k=100 if turn else 10_000 - 100 * turns))}
            )
            headers = {"Authorization": f"Bearer {key}", "Content-Type": "application/json"}
            async with http.post(
                f"{url}/chat/completions", data=orjson.dumps({"model": "fake", "messages": messages}), headers=headers
            ) as response:
                answer = orjson.loads(await response.read())
            messages.append(answer["choices"][0]["message"])
            tokens += answer["usage"]["prompt_tokens"]
        return tokens

    async with aiohttp.ClientSession(
        connector=aiohttp.TCPConnector(limit=0), timeout=aiohttp.ClientTimeout(), raise_for_status=True
    ) as http:
        return (
            sum(await asyncio.gather(*(rollout(http, i, *s) for i, s in enumerate(sessions)))) / turns / len(sessions)
        )


def measure(command: list[str], rollouts: int, turns: int) -> dict[str, float]:
    proxy = subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=Path(__file__).parent
    )
    assert proxy.stdin and proxy.stdout
    try:
        sessions = [proxy.stdout.readline().split() for _ in range(rollouts)]
        start = sum(map(int, Path(f"/proc/{proxy.pid}/stat").read_text().rsplit(")")[-1].split()[11:13])) / os.sysconf(
            "SC_CLK_TCK"
        )
        prompt = asyncio.run(play(sessions, turns))
    finally:
        proxy.stdin.close()
    rows = int(proxy.stdout.read())
    usage = os.wait4(proxy.pid, 0)[2]
    assert rows == rollouts, f"{rows} rows for {rollouts} rollouts"
    milliseconds = 1000 * (usage.ru_utime + usage.ru_stime - start) / rollouts / turns
    return {
        "rollouts": rollouts,
        "prompt_tokens": round(prompt),
        "cpu_ms_a_turn": round(milliseconds, 2),
        "peak_mb": usage.ru_maxrss // 1024,
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the folder with fakeserver and gateway")
    parser.add_argument("tokenizer", type=Path, help="a folder with the tokenizer and chat template of Qwen3")
    parser.add_argument("--rollouts", type=int, default=1000)
    parser.add_argument("--turns", type=int, default=10)
    args = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    programs, tokenizer, few = args.programs.resolve(), str(args.tokenizer.resolve()), max(1, args.rollouts // 16)
    fake = [str(programs / "fakeserver"), "--tokenizer", tokenizer, "--reply", "varied:100", "--generate", "names"]
    with subprocess.Popen(fake, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout
            url = server.stdout.readline().split()[-1]
            ours = measure(
                [str(programs / "gateway"), "--url", url, "--tokenizer", tokenizer, "--rollouts", str(args.rollouts)],
                args.rollouts,
                args.turns,
            )
            theirs = measure(
                [sys.executable, "-c", "import verifiers_proxy; verifiers_proxy.main()", url, tokenizer, str(few)],
                few,
                args.turns,
            )
        finally:
            server.terminate()
    print(
        json.dumps(
            {
                "focus": ours,
                "verifiers": theirs,
                "ratio": round(theirs["cpu_ms_a_turn"] / max(ours["cpu_ms_a_turn"], 0.01), 1),
            }
        )
    )


if __name__ == "__main__":
    main()
