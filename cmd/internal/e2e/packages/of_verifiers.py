"""verifiers, played by its own Agent against a scripted chat server. The test writes the tasksets."""

import asyncio
import logging
from typing import Any

import aiohttp
import verifiers.v1 as vf
import verifiers_tasks
from aiohttp import web
from aiohttp.test_utils import TestServer
from loops import NO_MOVE, Case, Played, Reply, Step
from verifiers.v1.interception import ElasticInterceptionPool

__all__ = ["Chat"]  # verifiers finds the harness here

logging.disable(logging.WARNING)  # SkyRL-Gym switches the log on, and verifiers has several lines for each rollout

ALWAYS = ["Sums", "GradedSums"]
REPLIES = [Reply("5"), Reply("5", "Perhaps 6? No."), Reply("6"), Reply(NO_MOVE, "5")]


class Chat(vf.Harness[vf.HarnessConfig]):  # type: ignore[misc]
    """Asks the model once. The harnesses of the package would install and start a program."""

    EXECUTES_CODE = NEEDS_CONTAINER = False
    APPENDS_SYSTEM_PROMPT = True

    async def launch(
        self, ctx: Any, trace: object, runtime: object, endpoint: str, secret: str, mcp_urls: object, data: Any
    ) -> object:
        texts = {"system": data.system_prompt, "user": data.prompt}
        request = {
            "model": ctx.model,
            "messages": [{"role": role, "content": texts[role]} for role in texts if texts[role]],
        }
        async with aiohttp.ClientSession(headers={"Authorization": f"Bearer {secret}"}, raise_for_status=True) as http:
            await http.post(f"{endpoint}/chat/completions", json=request)
        return vf.ProgramResult(exit_code=0, stdout="", stderr="")


async def play(task: object, reply: Reply) -> Played:
    async def answer(request: web.Request) -> web.Response:
        message = {"role": "assistant", "content": reply.content, "reasoning_content": reply.reasoning or None}
        choice = {"index": 0, "message": message, "finish_reason": "stop"}
        return web.json_response(
            {"id": "1", "object": "chat.completion", "created": 0, "model": "m", "choices": [choice]}
        )

    app = web.Application()
    app.router.add_post("/v1/chat/completions", answer)
    async with TestServer(app, host="127.0.0.1") as server, ElasticInterceptionPool(requires_tunnel=False) as pool:
        client = {"type": "eval", "base_url": str(server.make_url("/v1")), "api_key_var": "NO_KEY"}
        config = vf.AgentConfig(model="m", harness={"id": __name__}, runtime=vf.SubprocessConfig(), client=client)
        trace = await vf.Agent(config, interception=pool).run(task)
    if not trace.ok:
        raise RuntimeError(trace.last_error)
    opening = "\n".join(node.message.content for node in trace.nodes if not node.sampled)
    return Played(opening, [reply], [Step("", trace.reward, done=True)], dropped=trace.is_dropped)


def names() -> list[str]:
    return ALWAYS


def case(name: str) -> Case:
    (task,) = getattr(verifiers_tasks, name)(vf.TasksetConfig())
    episodes = [asyncio.run(play(task, reply)) for reply in REPLIES]
    return Case(name, {"path": verifiers_tasks.__file__, "name": name}, episodes)
