"""Suspends a call of a user's method while focus answers its requests, so that each of its lines runs once.

A request is something that the user's code awaits from focus, such as `c.ask` or `t.expand`. The wire calls it a need.
"""

from __future__ import annotations

import asyncio
import inspect
import math
import sys
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from types import FrameType
from typing import TYPE_CHECKING, Any, cast

from ..boundary.results import NoScore
from ..runtime import clock
from ..runtime.blame import FATAL
from ..runtime.calls import FRAME, Call, Limit, Randomness, first_round_of, value_or_error
from ..runtime.current import CURRENT
from ..runtime.files import short
from .gathered import GatheredTasks
from .tasks import Answer, Request, Tasks

if TYPE_CHECKING:
    from ..runtime.frames import Frame
    from .messages import MethodStep, SearchReport

# The requests are sent after so many rounds of the event loop without a new one. By then, each task of nested calls of
# asyncio.gather has made its request.
QUIET_ROUNDS = 16


class BadValue(NoScore):
    """A method has returned or passed something that cannot be used."""

    def __init__(self, message: str, line: str) -> None:
        Exception.__init__(self, message)
        self.line = line


def is_of_focus(frame: FrameType) -> bool:
    # In the user's own process, `score` comes from the installed focus_rollouts, whose files are not named <focus>.
    return frame.f_code.co_filename.startswith("<focus>") or frame.f_globals.get("__name__") == "focus_rollouts.scoring"


def user_frame() -> FrameType:
    """Returns the innermost stack frame that does not run focus's own code."""
    frame = sys._getframe()
    while frame.f_back and is_of_focus(frame):
        frame = frame.f_back
    return frame


def line_of(frame: FrameType) -> str:
    return f"{short(frame.f_code.co_filename)}:{frame.f_lineno}"


class Dialogue:
    """One call of a user's method, with its requests to focus.

    Its time limit starts again with each answer of focus.
    """

    def __init__(self, frame: Frame) -> None:
        self.call = Call(frame["limit"], Randomness(frame["seed"]))
        self.task: asyncio.Future[tuple[Any, BaseException | None]] | None = None
        # This future is done when there are requests or a result to send to focus.
        self.paused: asyncio.Future[tuple[Any, BaseException | None]] | None = None
        self.unsent: list[Request] = []
        self.sent: list[Request] = []
        self.unawaited: dict[Coroutine[Any, Any, Any], str] = {}  # each with the user's line that made it
        self.has_begun = self.has_tasks = self.ended = False
        self.too_deep = 0  # the calls of `ask` that were refused as too deeply nested since requests were last sent
        self.changes = 0  # counts the events after which the code may make a further request
        self.tasks: Tasks | None = None  # if it is set, requests are sent only when all these tasks wait for focus
        self.report: Callable[[], SearchReport] | None = None  # returns the report that a search sends with requests

    def request[Result](self, body: Mapping[str, object], read: Callable[[Any], Result]) -> Coroutine[Any, Any, Result]:
        """Returns a coroutine for the user to await. It sends a request to focus, and returns read(answer)."""

        line = line_of(user_frame())

        async def wait() -> Result:
            return read(await self.send(body, line))

        return self.watched(wait, line)

    def watched[Result](self, run: Callable[[], Awaitable[Result]], line: str) -> Coroutine[Any, Any, Result]:
        """Returns a coroutine for the user to await.

        If the method returns without awaiting it, the error names the line.
        """

        async def wait() -> Result:
            del self.unawaited[coroutine]
            return await run()

        coroutine = wait()
        self.unawaited[coroutine] = line
        return coroutine

    def send(self, body: Mapping[str, object], line: str) -> Answer:
        """Queues a request for focus, and returns the future of its answer."""
        if self.ended or not self.task or self.task.get_loop() is not asyncio.get_running_loop():
            raise BadValue("this must be awaited within the `async def` that focus has called", line)
        request = Request(body, line, Answer(), self.tasks.place_of_request() if self.tasks else ())
        self.unsent.append(request)
        self.pause_again()
        return request.answer

    def pause_again(self, _: object = None) -> None:
        """Starts the wait for further requests again."""
        self.changes += 1
        self.pause_when_quiet(self.changes, QUIET_ROUNDS if self.has_tasks else 0)

    def pause_when_quiet(self, changes: int, rounds: int) -> None:
        """Pauses after some rounds of the event loop without a change.

        Unlike a timer, that groups the requests alike in each run.
        """
        if not self.unsent or self.ended or self.changes != changes:
            return
        if rounds:
            asyncio.get_running_loop().call_soon(self.pause_when_quiet, changes, rounds - 1)
        elif not self.has_tasks or not self.tasks or self.tasks.are_settled():
            self.pause()

    def pause(self, _: object = None) -> None:
        if self.paused and not self.paused.done():
            self.paused.set_result((None, None))

    def then[Result](self, returned: object, finish: Callable[[Any], Result]) -> Result | Awaitable[Result]:
        """Calls finish with the result of the user's function, which can be plain or async."""

        async def later(awaitable: Awaitable[object]) -> Result:
            if inspect.iscoroutine(awaitable):
                self.tasks = GatheredTasks(awaitable, self.call.randomness.seed, self.pause_again, self.call.limit)
            return checked(await awaitable)

        def checked(result: object) -> Result:
            # A forgotten `await` must be an error, because an f-string would silently turn the coroutine into a text.
            for line in self.unawaited.values():
                raise BadValue("this call needs `await`, in an `async def`", line)
            return finish(result)

        return later(returned) if inspect.isawaitable(returned) else checked(returned)

    async def begin(self, run: Callable[[], MethodStep | Awaitable[MethodStep]]) -> MethodStep:
        """Runs the method up to its first requests, or to its end."""
        (answer,) = await self.call.run(lambda: [run()])  # the list keeps Call.run from awaiting a coroutine
        return await self.start(answer)

    async def start(self, answer: MethodStep | Awaitable[MethodStep]) -> MethodStep:
        """Takes what an adapter's `run` has returned, and runs it up to its first requests or to its end."""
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

    async def main(self, awaitable: Awaitable[MethodStep]) -> tuple[Any, BaseException | None]:
        self.has_begun = True
        CURRENT.set(self)
        return await value_or_error(self.call.in_steps(awaitable))

    async def resume(self, answers: list[object]) -> MethodStep:
        """Answers the last requests, and runs the method up to the next ones, or to its end."""
        self.call.frame = FRAME.get()
        self.call.used, self.call.computed, self.call.began = 0.0, 0.0, clock.now()
        await asyncio.sleep(0)
        for request, answer in zip(self.sent, answers):
            if not request.answer.done():  # asyncio.wait_for can have given it up
                request.answer.set_result(answer)
        return await self.advance()

    async def advance(self) -> MethodStep:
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
            report: MethodStep = {"report": self.report()} if self.report else {}
            if self.too_deep:
                report["too_deep"] = self.too_deep
                self.too_deep = 0
            return {
                "needs": [request.body for request in self.sent],
                "lines": [request.line for request in self.sent],
                **report,
            }
        answer, error = self.task.result()
        if error:
            raise error
        return cast("MethodStep", answer)

    async def end(self) -> None:
        """Cancels the tasks that still wait for focus.

        Other tasks go on, because an HTTP client may share them among calls.
        """
        self.ended = True
        if self.task and not self.has_begun:
            await asyncio.sleep(0)  # Python would warn that nobody has awaited the user's coroutine
        for coroutine in self.unawaited:
            coroutine.close()
        for request in self.sent + self.unsent:
            request.answer.cancel()
        if self.task and self.task.cancel():
            await asyncio.sleep(0)
            await asyncio.wait({self.task}, timeout=1)
        self.call.limit = math.inf
        self.report = self.tasks = None  # both refer to this object, and the circle would delay freeing it


class TaskFactory:
    """Applies a method's time limit and random numbers to each task that the method starts, such as with asyncio.gather."""

    def __init__(self, before: object) -> None:
        # The loop's earlier factory still makes all other tasks. That can be the factory of another job's worker.
        self.of_caller: Any = getattr(before, "of_caller", before)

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
