"""Plays a job as fast as plain Python can: no checks, no log of replies, no chat template."""

import asyncio
from typing import NamedTuple

import aiohttp
import numpy as np
import orjson
import pyarrow as pa
import uvloop
from game import Game
from numpy.typing import NDArray
from peer import GROUP, Order, Task, Work, read
from score import score
from tokenizers import Tokenizer

CONNECTIONS = 512  # as many as focus has
FLOATS = pa.list_(pa.float32())
SCHEMA = pa.schema(
    {
        "ids": pa.list_(pa.int32()),
        "mask": pa.list_(pa.int8()),
        "logprobs": FLOATS,
        "text": pa.string(),
        "advantages": FLOATS,
    }
)


class Row(NamedTuple):
    ids: NDArray[np.int32]
    mask: NDArray[np.int8]
    logprobs: NDArray[np.float32]
    text: bytes
    reward: float


class Loop:
    def __init__(self, order: Order, http: aiohttp.ClientSession, out: pa.RecordBatchStreamWriter) -> None:
        self.order, self.http, self.out, self.work = order, http, out, Work()
        self.tokenizer = Tokenizer.from_file(f"{order.tokenizer}/tokenizer.json").compile()
        self.room = asyncio.Semaphore(order.concurrency // GROUP)

    async def sample(self, prompt: list[int], seed: int) -> tuple[list[int], list[float]]:
        request = {
            "prompt": prompt,
            "seed": seed,
            "max_tokens": self.order.max_tokens,
            "logprobs": 0,
            "return_tokens_as_token_ids": True,
        }
        async with self.http.post("/v1/completions", data=orjson.dumps(request)) as response:
            reply = orjson.loads(await response.read())["choices"][0]["logprobs"]
        return [int(name[9:]) for name in reply["tokens"]], reply["token_logprobs"]  # a name is "token_id:17"

    async def rollout(self, task: Task, seed: int) -> Row:
        ids: list[int] = []
        logprobs: list[float] = []
        mask, messages = bytearray(), []
        game = Game() if task["turns"] > 1 else None
        observation = task["question"] + (game.reset(task["turns"], task["lines"]) if game else "")
        while True:
            seen = self.tokenizer.encode(f"\n<|im_start|>user\n{observation}<|im_end|>\n<|im_start|>assistant\n").ids
            ids += seen
            sampled, values = await self.sample(ids, seed)
            ids += sampled
            mask += bytes(len(seen)) + b"\1" * len(sampled)
            logprobs += [0.0] * len(seen) + values
            reply = self.tokenizer.decode(sampled)
            messages += [observation, reply]
            observation, reward, done = game.step(reply) if game else ("", score(reply, task["answer"]), True)
            if done:
                return Row(
                    np.array(ids, np.int32),
                    np.frombuffer(mask, np.int8),
                    np.array(logprobs, np.float32),
                    orjson.dumps(messages),
                    reward,
                )

    async def group(self, task: Task) -> None:
        async with self.room:
            rows = await asyncio.gather(*(self.rollout(task, seed) for seed in range(GROUP)))
        *columns, rewards = map(list, zip(*rows))
        advantages = [row.mask * np.float32(row.reward - sum(rewards) / GROUP) for row in rows]
        self.out.write_batch(pa.record_batch([*columns, advantages], schema=SCHEMA))
        self.work.rollouts += len(rows)
        self.work.generated_tokens += sum(int(row.mask.sum()) for row in rows)
        self.work.stored_tokens += sum(len(row.ids) for row in rows)


async def play(order: Order, tasks: list[Task]) -> None:
    connector = aiohttp.TCPConnector(limit=CONNECTIONS)
    async with aiohttp.ClientSession(
        order.url, connector=connector, headers={"Content-Type": "application/json"}
    ) as http:
        with pa.ipc.new_stream(order.out, SCHEMA) as out:
            loop = Loop(order, http, out)
            await asyncio.gather(*map(loop.group, tasks))
    loop.work.report()


def main() -> None:
    uvloop.run(play(*read()))
