"""Reads frames, writes answers, runs async code."""

import functools
import json
import os
import signal
import sys
from collections.abc import Iterator
from types import FrameType
from typing import TYPE_CHECKING, Any

from .calls import FRAME, STOPS, Call
from .children import prepare_children
from .operations import OPERATIONS
from .results import describe, to_json
from .versions import guard_imports

if TYPE_CHECKING:
    import asyncio

ALIVE = '{"id": 0, "ok": {}}'


class Wire:
    """Reads frames and writes answers.

    Ordinary code runs in the main thread and outside of the event loop: libraries set
    signals, which only the main thread may do, and functions call asyncio.run, which fails
    inside a running loop. Async calls wait together in one loop, which runs while there is
    no other frame to handle.
    """

    def __init__(self) -> None:
        self.source, self.sink = os.dup(0), os.dup(1)
        nothing = os.open(os.devnull, os.O_RDONLY)
        os.dup2(nothing, 0)
        os.dup2(2, 1)  # prints, also those of child processes, go to the log
        os.close(nothing)
        sys.stdout.reconfigure(line_buffering=True, write_through=False)  # type: ignore[union-attr]  # whole lines, also with PYTHONUNBUFFERED
        self.waiting: set[asyncio.Task[None]] = set()

    @functools.cached_property
    def loop(self) -> "asyncio.AbstractEventLoop":
        import asyncio  # half of the time of a start, and most rewards do not need it

        return asyncio.new_event_loop()

    def serve(self) -> None:
        for line in self.lines():
            frame = json.loads(line)
            if frame["op"] == "stop":
                if frame["id"] in STOPS:
                    STOPS[frame["id"]].cancel()
                continue
            if "later" in frame:  # it is answered now, and under another id when it has ended
                self.write(to_json({"id": frame["id"], "ok": {}}))
                frame["id"], frame["loop"] = frame["later"], self.loop
            answer = self.answer(frame)
            try:
                answer.send(None)  # runs it to its end, or to where it waits for async code
            except StopIteration:
                continue
            task = self.loop.create_task(answer)
            self.waiting.add(task)
            task.add_done_callback(self.waiting.discard)

    def lines(self) -> Iterator[bytearray]:
        unread = bytearray()
        while True:
            if self.waiting:
                self.loop.add_reader(self.source, self.loop.stop)
                self.loop.run_forever()
                self.loop.remove_reader(self.source)
            chunk = os.read(self.source, 1 << 16)  # what a pipe holds; a larger buffer costs three more system calls
            if not chunk:
                return
            unread += chunk
            if b"\n" in chunk:
                *lines, unread = unread.split(b"\n")
                yield from lines

    def on_signal(self, _: int, at: "FrameType | None") -> None:
        """Ends the running call if its time is over. Otherwise it tells focus that the worker is not stuck."""
        if at is not None and at.f_code in (Call.__enter__.__code__, Call.__exit__.__code__):
            return
        if Call.running:
            Call.running.check_time()
            self.write(ALIVE)
        elif self.waiting:
            self.loop.call_soon_threadsafe(self.write, ALIVE)

    async def answer(self, frame: dict[str, Any]) -> None:
        FRAME.set(frame)
        frame["blocked"] = 0.0
        if frame.get("timed"):
            STOPS[frame["id"]] = self.loop.create_future()
        try:
            answer = to_json({"id": frame["id"], "ok": await OPERATIONS[frame["op"]](frame), "blocked": round(frame["blocked"], 2)})
        except BaseException as error:  # noqa: BLE001 - also SystemExit, and Limit
            answer = to_json({"id": frame["id"], "err": describe(error)})
        if frame.get("starved"):
            answer = answer[:-1] + ', "starved": true}'
        STOPS.pop(frame["id"], None)
        self.write(answer)

    def write(self, answer: str) -> None:
        line = memoryview(answer.encode() + b"\n")
        while line:
            line = line[os.write(self.sink, line) :]


def main() -> None:
    wire = Wire()
    signal.signal(signal.SIGUSR1, wire.on_signal)
    guard_imports()
    prepare_children()
    wire.serve()
