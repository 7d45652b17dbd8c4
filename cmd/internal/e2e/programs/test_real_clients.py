"""Objects that use real clients. A plain loop, which plays the same replies through the same objects, is the oracle."""

import asyncio
import contextlib
import copy
import inspect
import json
import pathlib
import sqlite3
import tempfile
import typing
import unittest

import aiohttp
import httpx
import mcp
import pydantic
from aiohttp import web
from focus_rollouts import AsyncJob, Job, JobError, play
from mcp.server.mcpserver import MCPServer


async def awaited(value):
    return await value if inspect.isawaitable(value) else value


async def plain_loop(make, row, calls):
    """Returns the results of the tools and the reward of one rollout, without focus."""
    env = make()
    await awaited(env.reset(**copy.deepcopy(row)))
    try:
        results = []
        for name, arguments in calls:
            tool = getattr(env, name)
            hints = typing.get_type_hints(tool)
            typed = {key: pydantic.TypeAdapter(hints[key]).validate_python(value) for key, value in arguments.items()}
            results.append(str(await awaited(tool(**typed))))
        return results, await awaited(env.get_reward())
    finally:
        if hasattr(env, "aclose"):
            await env.aclose()


def keys(make, row, name, choices):
    """Returns a job whose model calls a tool twice, each time with one of the choices as its arguments."""
    calls = [f"<tool_call>{json.dumps({'name': name, 'arguments': one})}</tool_call>" for one in choices]
    pathlib.Path("replies.yaml").write_text(json.dumps([{"prompt": "", "turns": [calls, calls, ["Done."]]}]))
    return {"env": make, "tasks": [row], "policy": {"kind": "scripted", "path": "replies.yaml"}, "search": {"size": 8}}


def shop(get):
    class Shop:
        tools = ("buy",)

        async def reset(self, budget, **row):
            self.left = budget - int(await get("fee"))

        async def buy(self, item: str) -> int:
            self.left -= int(await get(item))
            return self.left

        def get_reward(self):
            return self.left

    return Shop, {"prompt": "Buy two things.", "budget": 20}, "buy", [{"item": "tea"}, {"item": "coffee"}]


class RealClientsTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().slow_callback_duration = 600
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))

    async def agree(self, job, rows):
        rewards = set()
        for row in rows:
            messages = json.loads(row["messages"])
            calls = [call.get("function", call) for message in messages for call in message.get("tool_calls", ())]
            want = await plain_loop(job["env"], job["tasks"][0], [(call["name"], call["arguments"]) for call in calls])
            self.assertEqual(([one["content"] for one in messages if one["role"] == "tool"], row["reward"]), want)
            rewards.add(row["reward"])
        self.assertGreater(len(rewards), 1, "the replies must differ in their rewards")

    async def agree_when_awaited(self, job):
        async with AsyncJob(Job(job)) as running:
            await self.agree(job, (await running.play(job["tasks"])).rows())

    async def agree_in_both_loops(self, job):
        await self.agree_when_awaited(job)
        await self.agree(job, play(job, quiet=True).rows())

    async def price_server(self):
        async def price(request):
            return web.Response(text=str(len(request.path)))

        runner = web.ServerRunner(web.Server(price))
        await runner.setup()
        self.addAsyncCleanup(runner.cleanup)
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        return f"http://127.0.0.1:{runner.addresses[0][1]}/"

    async def check_client(self, get):
        await get("once")  # the client now has a connection of this loop
        job = keys(*shop(get))
        await self.agree_when_awaited(job)
        with self.assertRaisesRegex(JobError, "another event loop.*AsyncJob"):
            play(job, quiet=True)

    async def test_aiohttp(self):
        session = await self.enterAsyncContext(aiohttp.ClientSession(await self.price_server()))

        async def get(path):
            async with session.get(path) as answer:
                return await answer.text()

        await self.check_client(get)

    async def test_httpx(self):
        limits = httpx.Limits(keepalive_expiry=None)
        client = httpx.AsyncClient(base_url=await self.price_server(), timeout=600, limits=limits, trust_env=False)
        await self.enterAsyncContext(client)

        async def get(path):
            return (await client.get(path)).text

        await self.check_client(get)

    async def test_mcp(self):
        server = MCPServer("squares", log_level="ERROR")
        connected = set()

        @server.tool()
        async def square(n: int) -> int:
            return n * n

        class Squares:
            tools = ("add",)

            async def reset(self, **row):
                self.stack, self.sum = contextlib.AsyncExitStack(), 0
                self.client = await self.stack.enter_async_context(mcp.Client(server))
                connected.add(self)

            async def add(self, n: int) -> int:
                self.sum += int((await self.client.call_tool("square", {"n": n})).content[0].text)
                return self.sum

            def get_reward(self):
                return self.sum

            async def aclose(self):
                await self.stack.aclose()  # it raises in another task than that of reset
                connected.remove(self)

        await self.agree_in_both_loops(keys(Squares, {"prompt": "Add two squares."}, "add", [{"n": 2}, {"n": 3}]))
        self.assertEqual(connected, set())

    async def test_sqlite3(self):
        db = self.enterContext(contextlib.closing(sqlite3.connect(":memory:")))
        db.executescript("create table orders(city); insert into orders values ('Oslo'), ('Oslo'), (x'ff')")
        right = "select city, count(*) from orders group by city"

        class Orders:
            tools = ("query",)

            def reset(self, expected, **row):
                self.expected, self.hits = expected, 0

            async def query(self, sql: str) -> str:
                found = db.execute(sql).fetchall()
                self.hits += found == self.expected
                return repr(found)

            def get_reward(self):
                return self.hits

        row = {"prompt": "Count the orders by city.", "expected": db.execute(right).fetchall()}
        await self.agree_in_both_loops(keys(Orders, row, "query", [{"sql": right}, {"sql": "select 1"}]))

    async def test_pydantic(self):
        class Seat(pydantic.BaseModel):
            place: tuple[int, str]

        class Plane:
            tools = ("book",)

            def reset(self, wanted, **row):
                self.wanted, self.booked = wanted, []

            def book(self, seat: Seat) -> str:
                self.booked.append(seat)
                return repr(seat.place)

            def get_reward(self):
                return self.booked.count(self.wanted)

        row = {"prompt": "Book 3A.", "wanted": Seat(place=(3, "A"))}
        await self.agree_in_both_loops(keys(Plane, row, "book", [{"seat": {"place": [n, "A"]}} for n in (3, 4)]))
