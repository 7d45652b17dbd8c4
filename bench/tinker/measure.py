"""Compares the replies per second of focus with those of a plain loop on Tinker's SDK.

Both keep the same number of requests in flight, against a server in another process that answers after a fixed time.
The server notes the time of each answer. A rate counts whole rounds after the first, so it leaves out the start.
It exits with 1 if focus gets less than 0.8 times as many replies.

usage: PYTHONPATH=python:python/tests/tinker python bench/tinker/measure.py
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import guard
import numpy as np
import tinker
from focus_rollouts import play
from focus_rollouts.plugins.tinker import TinkerPolicy
from small_server import Answer, Json, SmallServer
from tinker.proto import tinker_public_pb2 as proto

MODEL = str(pathlib.Path(__file__).resolve().parents[2] / "policy/tinylm/model")
FLOOR = 0.8
REPLY_TOKENS = 256
END_OF_TURN = 2


class SlowServer(SmallServer):  # type: ignore[misc]  # mypy checks each folder alone
    """Answers with random tokens after a fixed time. `GET /figures` returns what it has noted, and forgets that."""

    def __init__(self, seconds: float) -> None:
        super().__init__(MODEL)
        self._seconds = seconds
        self._answered: list[float] = []
        self._prompt_tokens = 0

    def answer(self, route: str, body: Any) -> Answer:
        if route != "/figures":
            return super().answer(route, body)
        answered, self._answered = self._answered, []
        return {"answered": answered, "prompt_tokens": self._prompt_tokens}

    def _sample(self, body: Json) -> bytes:
        if body["sampling_params"]["max_tokens"] < REPLY_TOKENS:  # the probe
            return bytes(super()._sample(body))
        time.sleep(self._seconds)
        chance = np.random.default_rng()
        ids = np.append(chance.integers(300, 1000, REPLY_TOKENS - 1), END_OF_TURN).astype(np.int32)
        response = proto.SampleResponse()
        logprobs = -chance.random(REPLY_TOKENS, np.float32)
        response.sequences.add(stop_reason=proto.STOP_REASON_STOP, tokens=ids.tobytes(), logprobs=logprobs.tobytes())
        self._prompt_tokens = len(body["prompt"]["chunks"][0]["tokens"])
        self._answered.append(time.monotonic())
        return bytes(response.SerializeToString())


@contextlib.contextmanager
def served(seconds: float) -> Iterator[str]:
    with subprocess.Popen(
        [sys.executable, __file__, "--serve", f"--seconds={seconds}"], stdout=subprocess.PIPE
    ) as server:
        try:
            assert server.stdout
            yield server.stdout.readline().decode().strip()
        finally:
            server.kill()


def with_focus(client: tinker.SamplingClient, flight: int, replies: int) -> None:
    tasks = [
        {"prompt": f"{n:06}: " + "What is the color of Magnus? " * 50, "answer": "red"} for n in range(replies // 8)
    ]
    with TinkerPolicy(client, version="base") as policy, tempfile.TemporaryDirectory() as folder:
        play(
            policy=policy,
            tasks=tasks,
            reward="exact",
            agent={"max_tokens": REPLY_TOKENS},
            search={"size": 8},
            run={"concurrency": flight},
            out=folder,
            quiet=True,
        )


async def with_loop(client: tinker.SamplingClient, flight: int, replies: int, prompt_tokens: int) -> None:
    async def ask() -> None:
        for _ in range(replies // flight):
            params = tinker.SamplingParams(max_tokens=REPLY_TOKENS, stop=[END_OF_TURN])
            await client.sample(tinker.ModelInput.from_ints([500] * prompt_tokens), 1, params)

    await asyncio.gather(*(ask() for _ in range(flight)))


def figures(url: str, flight: int, replies: int) -> tuple[float, int]:
    """Returns the replies per second, and the tokens of a prompt."""
    with urllib.request.urlopen(f"{url}/figures") as answer:
        noted = json.load(answer)
    times = sorted(noted["answered"])
    if len(times) != replies:
        sys.exit(f"the server has given {len(times)} replies in place of {replies}")
    return (replies - flight) / (times[-1] - times[flight - 1]), noted["prompt_tokens"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--in-flight", type=int, default=512, help="a multiple of 8")
    parser.add_argument("--seconds", type=float, default=2, help="the time of an answer")
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--serve", action="store_true", help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.serve:
        server = SlowServer(args.seconds)
        print(server.url, flush=True)
        server.serve_forever()
    replies = args.in_flight * args.rounds
    with served(args.seconds) as url:
        os.environ |= guard.environment(url)
        with guard.service() as service:
            client = service.create_sampling_client(base_model=MODEL).result()
            began = time.process_time()
            with_focus(client, args.in_flight, replies)
            between = time.process_time()
            ours, prompt_tokens = figures(url, args.in_flight, replies)
            asyncio.run(with_loop(client, args.in_flight, replies, prompt_tokens))
            cpu = [1000 * seconds / replies for seconds in (between - began, time.process_time() - between)]
            plain, _ = figures(url, args.in_flight, replies)
    print(f"{args.in_flight} in flight, prompts of {prompt_tokens} tokens, replies of {REPLY_TOKENS}")
    print(f"replies/s: focus {ours:.1f}, plain loop {plain:.1f}, ratio {ours / plain:.2f}")
    print(f"CPU ms of this process for a reply: focus {cpu[0]:.2f}, plain loop {cpu[1]:.2f}")
    sys.exit(ours < FLOOR * plain)


if __name__ == "__main__":
    main()
