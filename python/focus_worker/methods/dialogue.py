"""Keeps a call of a method alive while focus gets what it needs, so that each of its lines runs once."""

from __future__ import annotations

import asyncio
import inspect
import math
import sys
from collections.abc import Awaitable, Callable, Coroutine
from types import FrameType
from typing import Any, NamedTuple

from ..boundary.results import NoScore
from ..runtime import clock
from ..runtime.blame import FATAL
from ..runtime.calls import FRAME, Call, Limit, Randomness, first_round_of, value_or_error
from ..runtime.current import CURRENT
from ..runtime.files import short
from .gathered import GatheredTasks
from .tasks import Answer, Tasks

Frame = dict[str, Any]
QUIET_ROUNDS = 16  # of the event loop without a new need. By then, each task of nested gathers has come to its own


class BadValue(NoScore):
    """A method has returned or passed something that cannot be used."""

    def __init__(self, message: str, line: str) -> None:
        Exception.__init__(self, message)
        self.line = line


class Need(NamedTuple):
    """Something that the code waits for."""

    what: Frame
    line: str
    answer: Answer
    place: tuple[int, ...]  # among the needs that are sent together


def is_of_focus(frame: FrameType) -> bool:
    # An object calls `score` of the installed package.
    return frame.f_code.co_filename.startswith("<focus>") or frame.f_globals.get("__name__") == "focus_rollouts.scoring"


def user_frame() -> FrameType:
    """Returns the innermost frame that is not focus's own."""
    frame = sys._getframe()
    while frame.f_back and is_of_focus(frame):
        frame = frame.f_back
    return frame


def line_of(frame: FrameType) -> str:
    return f"{short(frame.f_code.co_filename)}:{frame.f_lineno}"


class Dialogue:
    """One call of a method. Its time limit starts again with each answer."""

    def __init__(self, frame: Frame) -> None:
        self.call = Call(frame["limit"], Randomness(frame["seed"]))
        self.task: asyncio.Future[tuple[Any, BaseException | None]] | None = None
        self.paused: asyncio.Future[tuple[Any, BaseException | None]] | None = (
            None  # done when there is something to tell focus
        )
        self.unsent: list[Need] = []
        self.sent: list[Need] = []
        self.unawaited: dict[Coroutine[Any, Any, Any], str] = {}  # with the lines that made them
        self.has_begun = self.has_tasks = self.ended = False
        self.too_deep = 0  # counts the questions that were refused since the last needs
        self.changes = 0  # counts what may lead to a further need
        self.tasks: Tasks | None = (
            None  # if an adapter sets it, needs are sent only when all these tasks wait for focus
        )
        self.report: Callable[[], Frame] | None = None  # returns what the adapter says beside the needs

    def need(self, what: Frame, read: Callable[[Any], Any]) -> Coroutine[Any, Any, Any]:
        """Returns a coroutine for the user to await. It asks focus, and returns what read makes of the answer."""

        line = line_of(user_frame())

        async def wait() -> Any:
            return read(await self.send(what, line))

        return self.watched(wait, line)

    def watched(self, run: Callable[[], Awaitable[Any]], line: str) -> Coroutine[Any, Any, Any]:
        """Returns a coroutine for the user to await. A call that ends without that names its line."""

        async def wait() -> Any:
            del self.unawaited[coroutine]
            return await run()

        coroutine = wait()
        self.unawaited[coroutine] = line
        return coroutine

    def send(self, what: Frame, line: str) -> Answer:
        """Adds a need to those that focus gets next."""
        if self.ended or not self.task or self.task.get_loop() is not asyncio.get_running_loop():
            raise BadValue("this must be awaited within the `async def` that focus has called", line)
        need = Need(what, line, Answer(), self.tasks.place_of_need() if self.tasks else ())
        self.unsent.append(need)
        self.pause_again()
        return need.answer

    def pause_again(self, _: object = None) -> None:
        """Begins anew to wait for further needs."""
        self.changes += 1
        self.pause_when_quiet(self.changes, QUIET_ROUNDS if self.has_tasks else 0)

    def pause_when_quiet(self, changes: int, rounds: int) -> None:
        """Counts rounds and not time, so the same code always has the same needs together."""
        if not self.unsent or self.ended or self.changes != changes:
            return
        if rounds:
            asyncio.get_running_loop().call_soon(self.pause_when_quiet, changes, rounds - 1)
        elif not self.has_tasks or not self.tasks or self.tasks.are_settled():
            self.pause()

    def pause(self, _: object = None) -> None:
        if self.paused and not self.paused.done():
            self.paused.set_result((None, None))

    def then(self, returned: Any, finish: Callable[[Any], Frame]) -> Frame | Awaitable[Frame]:
        """Calls finish with the result of the user's function, which can be plain or async."""

        async def later() -> Frame:
            if inspect.iscoroutine(returned):
                self.tasks = GatheredTasks(returned, self.call.randomness.seed, self.pause_again, self.call.limit)
            return checked(await returned)

        def checked(result: Any) -> Frame:
            # In an f-string, the coroutine would pass for a text.
            for line in self.unawaited.values():
                raise BadValue("this call needs `await`, in an `async def`", line)
            return finish(result)

        return later() if inspect.isawaitable(returned) else checked(returned)

    async def begin(self, run: Callable[[], Frame | Awaitable[Frame]]) -> Frame:
        """Runs the method up to its first needs, or to its end."""
        (answer,) = await self.call.run(lambda: [run()])  # in a list, a coroutine is not awaited yet
        return await self.start(answer)

    async def start(self, answer: Frame | Awaitable[Frame]) -> Frame:
        """Is `begin` for what a `run` has returned that calls no code of the user, and so needs no random numbers."""
        if isinstance(answer, dict):
            return answer
        loop = self.call.frame.get("loop")
        if loop is None:  # a plain function has returned an awaitable, so a guest may not know its loop yet
            await asyncio.sleep(0)  # Wire.start continues from here in the event loop
        running = loop or asyncio.get_running_loop()
        if type(factory := running.get_task_factory()) is not TaskFactory:
            running.set_task_factory(TaskFactory(factory))
        self.call.has_one_task = True
        self.task = asyncio.Task(self.main(answer), loop=running)
        # Most calls end in their first round, and then need no second task, no timer and no callback.
        await (first_round_of(self.task) if loop else asyncio.sleep(0))
        if not self.task.done():
            self.task.add_done_callback(self.pause)
            await asyncio.sleep(0)  # Wire.go_on continues from here in a task
        return await self.advance()

    async def main(self, awaitable: Awaitable[Frame]) -> tuple[Any, BaseException | None]:
        self.has_begun = True
        CURRENT.set(self)
        return await value_or_error(self.call.in_steps(awaitable))

    async def resume(self, answers: list[Any]) -> Frame:
        """Answers the last needs, and runs the method up to the next ones, or to its end."""
        self.call.frame = FRAME.get()
        self.call.used, self.call.began = 0.0, clock.now()
        await asyncio.sleep(0)
        for need, answer in zip(self.sent, answers):
            if not need.answer.done():  # asyncio.wait_for can have given it up
                need.answer.set_result(answer)
        return await self.advance()

    async def advance(self) -> Frame:
        assert self.task
        if not self.task.done() and (not self.unsent or self.has_tasks):
            self.paused = self.task.get_loop().create_future()
            if self.unsent:
                self.pause_again()
            try:
                await self.call.wait(self.paused)
            except Limit as late:
                # The cancellation shows in which line the code was waiting.
                self.task.cancel()
                await asyncio.wait({self.task}, timeout=0.1)
                error = self.task.result()[1] if self.task.done() else None
                raise late.with_traceback(error.__traceback__ if error else None) from None
        if FATAL:
            raise FATAL[0].with_traceback(None)
        if not self.task.done():
            self.sent = self.tasks.ordered(self.unsent) if self.tasks else self.unsent
            self.unsent = []
            report: Frame = {"report": self.report()} if self.report else {}
            if self.too_deep:
                report["too_deep"] = self.too_deep
                self.too_deep = 0
            return {"needs": [need.what for need in self.sent], "lines": [need.line for need in self.sent], **report}
        answer, error = self.task.result()
        if error:
            raise error
        return dict(answer)

    async def end(self) -> None:
        """Cancels what still waits for focus. Other tasks stay, because a client may share them among its callers."""
        self.ended = True
        if self.task and not self.has_begun:
            await asyncio.sleep(0)  # Python would warn that nobody has awaited the user's coroutine
        for coroutine in self.unawaited:
            coroutine.close()
        for need in self.sent + self.unsent:
            need.answer.cancel()
        if self.task and self.task.cancel():
            await asyncio.sleep(0)
            await asyncio.wait({self.task}, timeout=1)
        self.call.limit = math.inf
        self.report = self.tasks = None  # they refer to this object


class TaskFactory:
    """Gives the tasks that a method starts, as asyncio.gather does, its time limit and its random numbers."""

    def __init__(self, before: Any) -> None:
        self.of_caller = getattr(before, "of_caller", before)  # it goes on making all other tasks

    def __call__(self, loop: asyncio.AbstractEventLoop, coroutine: Any, **options: Any) -> Any:
        dialogue: Dialogue | None = CURRENT.get()
        if not dialogue or dialogue.ended:
            if self.of_caller:
                return self.of_caller(loop, coroutine, **options)
            return asyncio.Task(coroutine, loop=loop, **options)
        dialogue.has_tasks = True
        dialogue.call.has_one_task = dialogue.call.is_over = False
        wrapped = dialogue.call.in_steps(coroutine)
        if dialogue.tasks:
            return dialogue.tasks.start(coroutine, wrapped, {"loop": loop, **options})
        return asyncio.Task(wrapped, loop=loop, **options)
