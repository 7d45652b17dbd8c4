"""Plays a job with verifiers and its train client, which sends and keeps token ids.

This is a cheap way to use it. The harnesses that come with it start a process for each rollout;
this one is a coroutine. There is no sandbox and no environment server.
"""

import asyncio
import time
from typing import BinaryIO, ClassVar

import aiohttp
import orjson
import uvloop
import verifiers.v1 as vf
from game import Game
from peer import GROUP, Order, Task, Work, read
from score import score
from verifiers.v1.clients.train import ElasticRendererPool
from verifiers.v1.interception import ElasticInterceptionPool

__all__ = ["Chat"]  # verifiers finds the harness here


class Chat(vf.Harness[vf.HarnessConfig]):  # type: ignore[misc, unused-ignore]
    EXECUTES_CODE = NEEDS_CONTAINER = False
    http: ClassVar[aiohttp.ClientSession]
    tasks: ClassVar[list[Task]]

    async def launch(
        self,
        ctx: vf.ModelContext,
        trace: vf.Trace,
        runtime: vf.Runtime,
        endpoint: str,
        secret: str,
        mcp_urls: dict[str, str],
        data: vf.TaskData,
    ) -> vf.ProgramResult:
        task = self.tasks[data.idx]
        game = Game() if task["turns"] > 1 else None
        observation = task["question"] + (game.reset(task["turns"], task["lines"]) if game else "")
        headers = {"Authorization": f"Bearer {secret}", "Content-Type": "application/json"}
        messages, done = [], False
        while not done:
            messages.append({"role": "user", "content": observation})
            request = orjson.dumps({"model": ctx.model, "messages": messages})
            async with self.http.post(f"{endpoint}/chat/completions", data=request, headers=headers) as response:
                messages.append(orjson.loads(await response.read())["choices"][0]["message"])
            reply = messages[-1]["content"]
            observation, reward, done = game.step(reply) if game else ("", score(reply, task["answer"]), True)
        trace.record_reward("score", reward)
        return vf.ProgramResult(exit_code=0, stdout="", stderr="")


def configure(order: Order, seed: int) -> vf.AgentConfig:
    # So that it appends to a prompt, and does not render it again.
    renderer = {"name": "qwen3", "thinking_retention": "all"}
    return vf.AgentConfig(
        model="fake",
        harness={"id": "with_verifiers"},
        runtime=vf.SubprocessConfig(),
        client={
            "type": "train",
            "base_url": f"{order.url}/v1",
            "api_key_var": "NO_KEY",
            "renderer": renderer,
            "renderer_model_name": order.tokenizer,
        },
        sampling={"max_tokens": order.max_tokens, "temperature": 1, "seed": seed},
    )


async def play(order: Order, tasks: list[Task], out: BinaryIO) -> Work:
    client = configure(order, 0).client
    await ElasticRendererPool(order.tokenizer, client.renderer, multiplex=client.multiplex).grow()
    # It plays only some of the tasks, so the imports and the tokenizer would weigh too much.
    work, room = Work(start_s=time.process_time()), asyncio.Semaphore(order.concurrency)

    async def rollout(agent: vf.Agent, index: int) -> None:
        async with room:
            trace = await agent.run(vf.Task(vf.TaskData(idx=index, prompt=tasks[index]["question"])))
        if not trace.ok:
            raise RuntimeError(trace.last_error)
        (branch,) = trace.branches
        out.write(orjson.dumps(trace.to_record(float_decimals=None), option=orjson.OPT_APPEND_NEWLINE))
        work.rollouts += 1
        work.generated_tokens += sum(branch.sampled_mask)
        work.stored_tokens += len(branch.token_ids)

    http = aiohttp.ClientSession(
        connector=aiohttp.TCPConnector(limit=0), timeout=aiohttp.ClientTimeout(), raise_for_status=True
    )
    async with ElasticInterceptionPool(requires_tunnel=False) as interception, http:
        Chat.http, Chat.tasks = http, tasks
        agents = [vf.Agent(configure(order, seed), interception=interception) for seed in range(GROUP)]
        await asyncio.gather(*(rollout(agent, index) for index in range(len(tasks)) for agent in agents))
    return work


def main() -> None:
    order, tasks = read()
    with open(order.out, "wb") as out:
        uvloop.run(play(order, tasks, out)).report()
