"""Reads the frames that focus sends, runs their operations, and writes the answers."""

from __future__ import annotations

import functools
import json
import os
import signal
import sys
from collections.abc import Coroutine, Iterator, Mapping
from types import FrameType
from typing import TYPE_CHECKING, cast

from .boundary import readable
from .boundary.results import describe, to_json
from .operations import OPERATIONS, SESSIONS
from .runtime import inputs
from .runtime.calls import FRAME, STOPS, UNANSWERED, Call
from .runtime.children import prepare_children
from .runtime.versions import guard_imports

if TYPE_CHECKING:
    import asyncio

    from .runtime.frames import Frame
    from .runtime.messages import AnswerLine

ALIVE = '{"id": 0, "ok": {}}'  # tells focus that the worker is not stuck
UNWIND_SECONDS = 1.0  # the seconds that interrupted tools get for their `finally`, before their objects are closed


class Wire:
    """Reads frames and writes answers.

    Ordinary code runs in the main thread and outside of the event loop: libraries set
    signals, which only the main thread may do, and functions call asyncio.run, which fails
    inside a running loop. Async calls wait together in one loop, which runs while there is
    no other frame to handle.
    """

    def __init__(self, sink: int) -> None:
        self.sink = sink
        self.unread = bytearray()
        # Each running task, with the `op` of the frame that it answers.
        self.waiting: dict[asyncio.Task[None], str] = {}

    @functools.cached_property
    def loop(self) -> asyncio.AbstractEventLoop:
        import asyncio  # this import takes half of a worker's start, and most rewards do not need it

        return asyncio.new_event_loop()

    def feed(self, chunk: bytes) -> None:
        """Handles the frames that a piece of the input completes."""
        self.unread += chunk
        if b"\n" not in chunk:
            return
        *lines, self.unread = self.unread.split(b"\n")
        for line in lines:
            if not Call.ending:
                self.handle(json.loads(line.decode("utf-8", "surrogatepass")))

    def handle(self, frame: Frame) -> None:
        if frame["op"] == "stop":
            if frame["id"] in STOPS:
                STOPS[frame["id"]].cancel()
            return
        if "later" in frame:  # a `play` is acknowledged now, and its result is sent later under this second id
            self.write(to_json({"id": frame["id"], "ok": {}}))
            frame["id"], frame["loop"] = frame["later"], self.loop
        self.start(frame)

    def start(self, frame: Frame) -> None:
        self.proceed(self.answer(frame), frame["op"])

    def start_own(self, operation: str, session: str, settings: Mapping[str, object]) -> None:
        """Starts an operation on a session that focus has not asked for. The frame has only the keys that it needs."""
        self.start(cast("Frame", {"op": operation, "id": 0, "s": session, **settings}))

    def proceed(self, answer: Coroutine[asyncio.Task[None] | None, None, None], operation: str) -> None:
        """Runs the coroutine that answers a frame, until it ends or first waits for async code."""
        try:
            task = answer.send(None)
        except StopIteration:
            return
        if task is None:
            self.go_on(answer, operation)
            return
        # The coroutine awaits `first_round_of(task)`. The loop runs callbacks in order, so the task runs before it resumes.
        self.waiting[task] = operation
        self.loop.call_soon(self.after_first_round, task, answer)

    def after_first_round(
        self, task: asyncio.Task[None], answer: Coroutine[asyncio.Task[None] | None, None, None]
    ) -> None:
        self.proceed(answer, self.waiting.pop(task))

    def go_on(self, answer: Coroutine[asyncio.Task[None] | None, None, None], operation: str) -> None:
        """Continues the coroutine that answers a frame as a task of the event loop."""
        import asyncio

        task = asyncio.Task(answer, loop=self.loop)  # a task factory of the caller could start it outside of the loop
        self.waiting[task] = operation
        task.add_done_callback(self.waiting.pop)

    def tasks_of(self, *operations: str) -> list[asyncio.Task[None]]:
        """Returns the tasks that answer frames with these values of `op`.

        Tasks of an earlier event loop are left out.
        """
        return [task for task, one in self.waiting.items() if one in operations and task.get_loop() is self.loop]

    def closing(self) -> Iterator[tuple[list[asyncio.Task[None]], float | None]]:
        """Interrupts all calls, and closes every object whose `reset` has begun.

        Between its steps it yields tasks to wait for, with the most seconds to wait.
        """
        Call.ending = True
        for awaited in list(Call.awaited):
            if not awaited.get_loop().is_closed():
                awaited.cancel()
        yield self.tasks_of("step", "outcome", "fork"), UNWIND_SECONDS
        for name, session in list(SESSIONS.items()):
            self.start_own("close", name, session.settings)
        yield self.tasks_of("open", "probe", "close"), None  # each call has its time limit

    def close_all(self) -> None:
        """Runs the event loop until `closing` has ended."""
        for tasks, seconds in self.closing():
            if tasks:
                import asyncio

                waited = self.loop.create_task(asyncio.wait(tasks, timeout=seconds))
                waited.add_done_callback(lambda _: self.loop.stop())
                while not waited.done():  # SIGTERM can have left a stop behind
                    self.loop.run_forever()

    async def answer(self, frame: Frame) -> None:
        FRAME.set(frame)
        UNANSWERED[id(frame)] = frame
        frame["blocked"] = 0.0
        if frame.get("timed"):
            frame["loop"] = self.loop
            STOPS[frame["id"]] = self.loop.create_future()
        try:
            line: AnswerLine = {"ok": await OPERATIONS[frame["op"]](frame), "blocked": round(frame["blocked"], 2)}
            if frame.get("doubts"):
                line["doubts"] = frame["doubts"]
            if readable.NEWS and frame["op"] in ("step", "begin", "resume"):
                line["values"] = readable.news()
            if inputs.NEW and frame["op"] in ("score", "open", "step", "outcome", "play", "begin"):
                line["inputs"] = inputs.news()
            if "services" in frame:
                line["services"] = frame["services"]
            if frame.get("timed"):
                line["ran"] = round(frame.get("ran", 0.0), 3)
            answer = to_json({"id": frame["id"], **line})
        except BaseException as error:  # noqa: BLE001 - also SystemExit, and Limit
            line = {"err": describe(error)}
            if "services" in frame:
                line["services"] = frame["services"]
            answer = to_json({"id": frame["id"], **line})
        if frame.get("starved"):
            answer = answer[:-1] + ', "starved": true}'
        STOPS.pop(frame["id"], None)
        del UNANSWERED[id(frame)]
        self.write(answer)

    def write(self, answer: str) -> None:
        # A shutdown interrupts the user's code, which can change its answer. focus must not take that for a result.
        if Call.ending and answer != ALIVE:
            return
        line = memoryview(answer.encode() + b"\n")
        while line:
            line = line[os.write(self.sink, line) :]


class Process(Wire):
    """A worker that has its process to itself, with the standard streams and the signals."""

    def __init__(self) -> None:
        self.source = os.dup(0)
        super().__init__(os.dup(1))
        self.polled = os.dup(0)  # the loop's own copy, because SIGTERM replaces the source
        self.is_polled = self.awaits_input = False
        nothing = os.open(os.devnull, os.O_RDONLY)
        os.dup2(nothing, 0)
        os.dup2(2, 1)  # what the user's code or a child process prints goes to the log
        os.close(nothing)
        sys.stdout.reconfigure(line_buffering=True, write_through=False)  # type: ignore[union-attr]  # whole lines, also with PYTHONUNBUFFERED
        self.terminated = False  # SIGTERM has come

    def serve(self) -> None:
        while not Call.ending:
            if self.waiting:
                self.run_until_input()
            chunk = os.read(self.source, 1 << 16)  # what a pipe holds; a larger buffer costs three more system calls
            if not chunk:
                return
            self.feed(chunk)

    def run_until_input(self) -> None:
        """Runs the event loop until input arrives.

        The reader stays registered, because adding it costs as much as a quick call.
        """
        if not self.is_polled:
            self.loop.add_reader(self.polled, self.on_input)
        self.is_polled = self.awaits_input = True
        self.loop.run_forever()
        self.awaits_input = False

    def on_input(self) -> None:
        if self.awaits_input:
            self.loop.stop()
        else:  # `close_all` or the user's code runs the loop, and must not be stopped
            self.loop.remove_reader(self.polled)
            self.is_polled = False

    def handle(self, frame: Frame) -> None:
        if frame.get("kind") == "environment":
            self.close_at_sigterm()
        super().handle(frame)

    def close_at_sigterm(self) -> None:
        """Lets SIGTERM end the process in an orderly way.

        A fork keeps the usual end, which multiprocessing relies on.
        """
        if signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
            signal.signal(signal.SIGTERM, self.on_sigterm)
            os.register_at_fork(after_in_child=self.forget_sigterm)

    def forget_sigterm(self) -> None:
        if signal.getsignal(signal.SIGTERM) == self.on_sigterm:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)

    def on_sigterm(self, _: int, at: FrameType | None) -> None:
        """Interrupts the running call, and ends the input."""
        if Call.ending:
            return
        Call.ending = self.terminated = True
        with open(os.devnull, "rb") as nothing:
            os.dup2(nothing.fileno(), self.source, inheritable=False)
        if self.waiting:
            self.loop.call_soon_threadsafe(self.loop.stop)
        if Call.running and not is_bookkeeping(at):
            Call.running.check_end()

    def on_signal(self, _: int, at: FrameType | None) -> None:
        """Ends the running call if its time is over. Otherwise it tells focus that the worker is not stuck."""
        if is_bookkeeping(at):
            return
        if Call.running:
            Call.running.check_time()
            self.write(ALIVE)
        elif self.waiting:
            self.loop.call_soon_threadsafe(self.write, ALIVE)


def is_bookkeeping(at: FrameType | None) -> bool:
    """Says whether a signal has come while a call is entered or left, where no exception may be raised."""
    return at is not None and at.f_code in (Call.__enter__.__code__, Call.__exit__.__code__)


def main() -> None:
    wire = Process()
    signal.signal(signal.SIGUSR1, wire.on_signal)
    guard_imports()
    prepare_children()
    wire.serve()
    wire.close_all()
    if wire.terminated:
        wire.forget_sigterm()
        os.kill(os.getpid(), signal.SIGTERM)
