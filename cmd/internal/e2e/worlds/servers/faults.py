"""What the suite in env/internal/blametest asks a tool to do."""

import asyncio
import importlib
import socket

lock = asyncio.Lock()


async def act(word: str, mistake: type[Exception] = ValueError) -> str:
    if word == "mistake":
        raise mistake("no such city")
    if word == "outage":
        with socket.socket() as deaf:
            deaf.bind(("127.0.0.1", 0))
            socket.create_connection(deaf.getsockname())
    if word == "import":
        importlib.import_module("absent_package")
    if word == "hang":
        await asyncio.sleep(3)
    if word == "queue":
        async with lock:
            await asyncio.sleep(0.05)
    return "fine"
