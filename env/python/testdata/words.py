"""Code that does what a word of the conformance suite says, in each way that a worker can run it."""

import asyncio
import functools
import threading
import time

LOCK = threading.Lock()
async_lock = functools.cache(asyncio.Lock)


def blocks(response):
    if response == "mistake":
        raise ValueError("no such city")
    if response == "outage":
        raise ConnectionRefusedError(111, "Connection refused")
    if response == "import":
        import absent_package

        return absent_package.score
    if response == "hang":
        time.sleep(60)
    if response == "queue":
        with LOCK:
            time.sleep(0.05)
    return 1.0


async def awaits(response):
    if response == "hang":
        await asyncio.sleep(60)
    if response == "queue":
        async with async_lock():
            return await asyncio.sleep(0.05, 1.0)
    return blocks(response)


def batch(completions):
    return [blocks(text) for text in completions]


class Blocks:
    tools = ("work",)

    def reset(self, **row):
        pass

    def work(self, do: str):
        return blocks(do) and "fine"


class Awaits(Blocks):
    async def work(self, do: str):
        return await awaits(do) and "fine"
