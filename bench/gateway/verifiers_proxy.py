"""The proxy of verifiers with its train client. It speaks like cmd/internal/cli/bench/gateway."""

import asyncio
import os
import sys
from typing import ClassVar

import uvloop
import verifiers.v1 as vf
from verifiers.v1.clients.train import ElasticRendererPool
from verifiers.v1.interception import ElasticInterceptionPool

__all__ = ["Waiting"]  # verifiers finds the harness here


class Waiting(vf.Harness[vf.HarnessConfig]):  # type: ignore[misc, unused-ignore]
    EXECUTES_CODE = NEEDS_CONTAINER = False
    ended: ClassVar["asyncio.Future[str]"]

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
        print(endpoint, secret, flush=True)
        await self.ended
        return vf.ProgramResult(exit_code=0, stdout="", stderr="")


async def serve(url: str, tokenizer: str, rollouts: int) -> None:
    renderer = {"name": "qwen3", "thinking_retention": "all"}
    config = vf.AgentConfig(
        model="fake",
        harness={"id": "verifiers_proxy"},
        runtime=vf.SubprocessConfig(),
        client={
            "type": "train",
            "base_url": f"{url}/v1",
            "api_key_var": "NO_KEY",
            "renderer": renderer,
            "renderer_model_name": tokenizer,
        },
        sampling={"max_tokens": 1000, "temperature": 1},
    )
    await ElasticRendererPool(tokenizer, config.client.renderer, multiplex=config.client.multiplex).grow()
    Waiting.ended = asyncio.ensure_future(asyncio.to_thread(sys.stdin.read))
    async with ElasticInterceptionPool(requires_tunnel=False) as interception:
        agent = vf.Agent(config, interception=interception)
        traces = await asyncio.gather(*(agent.run(vf.Task(vf.TaskData(idx=i, prompt="play"))) for i in range(rollouts)))
        print(sum(len(trace.branches) for trace in traces if trace.ok), flush=True)
        os._exit(0)


def main() -> None:
    uvloop.run(serve(sys.argv[1], sys.argv[2], int(sys.argv[3])))
