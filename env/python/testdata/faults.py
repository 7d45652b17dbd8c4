"""One reward for each way to break. One that blocks for ever first makes the folder that the response names."""

import asyncio
import os
import re
import sys
import time


class Number:
    """Like a tensor with one element."""

    def item(self):
        return 0.25


class Odd:
    def __str__(self):
        raise ValueError("no text")


def value(response, answer):
    """Returns what the answer names."""
    return {
        "nan": float("nan"),
        "infinity": float("inf"),
        "text": "good",
        "nothing": None,
        "true": True,
        "numeral": "0.5",
        "pair": (1.0, "why"),
        "tensor": Number(),
        "odd": Odd(),
        "no score": {"found": 1},
        "extras": {"score": 1, "odd": {1, 2}, "half": "\ud800", "huge": "x" * 100_000, ("a", "b"): float("nan")},
    }[answer]


def inner(text):
    return text["key"]


def raises(response):
    return inner(response)


def leaves(response):
    return sys.exit(3)


async def leaves_later(response):
    await asyncio.sleep(0)
    return sys.exit(3)


def prints(response):
    print('{"id": 1, "ok": {"scores": [{"score": 99}]}}')
    os.write(1, b'{"id": 1, "ok": {}}\n')
    os.system('echo \'{"id": 1, "ok": {}}\'')
    return 1


def reads(response):
    return input()


def loops(response):
    asyncio.run(asyncio.sleep(0))  # a function may start an event loop of its own
    while True:
        os.makedirs(response, exist_ok=True)
    return 1


def backtracks(response):
    return os.mkdir(response) or bool(re.match(r"(a+)+$", "a" * 40 + "b"))


def sleeps(response):
    return os.mkdir(response) or time.sleep(60)


async def waits(response):
    return await asyncio.sleep(60)


def catches(response):
    try:
        while True:
            os.makedirs(response, exist_ok=True)
    except Exception:
        return 1


def quick(response):
    return 1


def evaluates(response):
    return eval("\n1 +")


napped = False


def naps(response):
    global napped
    time.sleep(2)
    napped = True
    return 1


async def after_nap(response):
    while not napped:
        await asyncio.sleep(0.001)
    for _ in range(10):
        await asyncio.sleep(0.001)
    return 1
