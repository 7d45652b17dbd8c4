"""Follows the tasks of one call of a method, so that its requests to focus do not depend on which task is faster."""

from __future__ import annotations

import asyncio
import functools
import os
import sys
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, NamedTuple

from ..runtime.blame import OBJECT_CODE
from ..runtime.files import root_of

if TYPE_CHECKING:
    from collections.abc import Coroutine, Mapping
    from types import CodeType, CoroutineType

ASYNCIO = os.path.dirname(asyncio.__file__)
BETWEEN_TASKS = {os.path.join(ASYNCIO, f"{name}.py") for name in ("locks", "queues", "taskgroups", "tasks")}


class Answer(asyncio.Future[Any]):
    """The future of focus's answer to a request."""


class Request(NamedTuple):
    """Something that the user's code awaits from focus, such as the reply to a question."""

    body: Mapping[str, object]
    line: str  # the user's line that made the request
    answer: Answer
    place: tuple[int, ...]  # the key that sorts the requests which are sent together


class PlacedTask(asyncio.Task[Any]):
    """A task that has the same hash in each run, so the sets that asyncio.wait returns have the same order."""

    def __init__(self, number: int, coroutine: Coroutine[Any, Any, object], options: dict[str, Any]) -> None:
        self.number = number
        super().__init__(coroutine, **options)

    def __hash__(self) -> int:
        return self.number


class Member:
    """A task that the user's code has started.

    Its place is its parent's place, followed by its number among the tasks and requests that the parent has started.
    """

    def __init__(self, coroutine: object, place: tuple[int, ...]) -> None:
        self.coroutine = coroutine
        self.place = place
        self.started = 0


class Tasks:
    """The tasks that the user's own code has started. A library's tasks do not count, because they can run for ever."""

    def __init__(
        self, coroutine: CoroutineType[Any, Any, object], seed: int, changed: Callable[[object], None]
    ) -> None:
        self.main = asyncio.current_task()
        self.seed = seed  # asyncio keeps the tasks of all calls in one set, so their hashes must differ
        self.code = coroutine.cr_code
        self.members: dict[Any, Member] = {self.main: Member(coroutine, ())}
        self.ended: list[Any] = []  # the tasks that have ended with an error which nobody had read by then
        self.requesters: list[Any] = []  # the tasks whose requests are not sent yet
        self.changed = changed

    @functools.cached_property
    def files(self) -> set[str]:
        return {code.co_filename for code in (self.code, *OBJECT_CODE)}

    def is_own(self, file: str) -> bool:
        return file in self.files or bool(root_of(file))

    def next_place(self) -> tuple[int, ...]:
        """Returns the place of the next task or request that the running task starts."""
        member = self.members.get(asyncio.current_task())
        if not member:
            return ()
        member.started += 1
        return (*member.place, member.started)

    def place_of_request(self) -> tuple[int, ...]:
        self.requesters.append(asyncio.current_task())
        return self.next_place()

    def ordered(self, requests: list[Request]) -> list[Request]:
        """Returns the requests of a round in the order in which they are sent."""
        self.requesters = []
        return sorted(requests, key=lambda request: request.place)

    def counts(self, task: asyncio.Task[object]) -> bool:
        """Says whether the requests of a round are held back until this task waits for focus too."""
        return True

    def is_of_thread(self, future: asyncio.Future[object]) -> bool:
        """Says whether a future that the user's code awaits stands for work in another thread."""
        return type(future) is asyncio.Future  # a task and a gather have other types

    def follows(self, callers: set[CodeType]) -> bool:
        """Says whether a task becomes a member if these functions of asyncio have started it."""
        return True

    def start(
        self, coroutine: object, wrapped: Coroutine[Any, Any, object], options: dict[str, Any]
    ) -> asyncio.Task[Any]:
        """Starts a task for a coroutine, and follows it if it belongs to the user's code.

        `wrapped` awaits the coroutine.
        """
        frame, callers = sys._getframe(), set()
        while frame.f_back and frame.f_code.co_filename.startswith((ASYNCIO, "<focus>")):
            callers.add(frame.f_code)
            frame = frame.f_back
        # In gather(wait_for(…)), asyncio starts a task for the user, and no other code stands above the event loop.
        by_asyncio = any(code.co_name == "_run_once" for code in callers)
        if asyncio.current_task() not in self.members or not by_asyncio and not self.is_own(frame.f_code.co_filename):
            return asyncio.Task(wrapped, **options)
        if not self.follows(callers):
            return asyncio.Task(wrapped, **options)
        if callers & {asyncio.as_completed.__code__, asyncio.wait.__code__}:
            wrapped.close()
            raise TypeError(
                "this starts its coroutines in a random order, so the tree would differ between runs: use asyncio.gather"
            )
        place = self.next_place()
        task = PlacedTask(hash((self.seed, place)), wrapped, options)
        self.members[task] = Member(coroutine, place)
        task.add_done_callback(self.remove)
        return task

    def remove(self, task: asyncio.Task[object]) -> None:
        del self.members[task]
        if has_unread_error(task):
            self.ended.append(task)
        self.changed(task)

    def are_settled(self) -> bool:
        """Says whether each task waits for focus or for another task.

        If not, `changed` is called when that may have changed.
        """
        for task, member in self.members.items():
            if not self.counts(task):
                continue
            awaited = task._fut_waiter
            if awaited is None or awaited.done():
                asyncio.get_running_loop().call_soon(self.changed, task)
                return False
            if not isinstance(awaited, Answer) and self.waits_outside(member.coroutine, awaited):
                awaited.add_done_callback(self.changed)
                return False
        return True

    def waits_outside(self, coroutine: object, awaited: asyncio.Future[object]) -> bool:
        """Says whether a task waits for a clock, a thread or a service, and not for focus or another task."""
        codes = []
        while hasattr(coroutine, "cr_code") and hasattr(coroutine, "cr_await"):
            codes.append(coroutine.cr_code)
            coroutine = coroutine.cr_await
        codes = [code for code in codes if not code.co_filename.startswith("<focus>")]  # such as the code of `ask`
        foreign = [code for code in codes if not self.is_own(code.co_filename)]
        if not foreign:
            return self.is_of_thread(awaited)
        return any(code.co_filename not in BETWEEN_TASKS or code.co_name == "sleep" for code in foreign)

    def have_ended(self) -> bool:
        """Says whether only the method's main task is left.

        It raises any error of another task that nobody has read.
        """
        for task in [*self.ended, *self.members]:
            if has_unread_error(task):
                task.result()
        return all(task is self.main or task.done() for task in self.members)

    def cancel(self) -> None:
        for task in self.members:
            if task is not self.main:
                task.cancel()


def has_unread_error(task: asyncio.Task[object]) -> bool:
    """Says whether a task has ended with an exception that no code has retrieved."""
    return task._log_traceback
