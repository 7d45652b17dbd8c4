"""Follows the tasks of one call of a method, so that its needs do not depend on which task is faster."""

from __future__ import annotations

import asyncio
import functools
import os
import sys
from collections.abc import Callable
from typing import Any

from ..runtime.blame import OBJECT_CODE
from ..runtime.files import root_of

ASYNCIO = os.path.dirname(asyncio.__file__)
BETWEEN_TASKS = {os.path.join(ASYNCIO, f"{name}.py") for name in ("locks", "queues", "taskgroups", "tasks")}


class Answer(asyncio.Future[Any]):
    """What focus will answer."""


class PlacedTask(asyncio.Task[Any]):
    """Has the same hash in each run, so the sets that asyncio.wait returns have the same order."""

    def __init__(self, number: int, coroutine: Any, options: dict[str, Any]) -> None:
        self.number = number
        super().__init__(coroutine, **options)

    def __hash__(self) -> int:
        return self.number


class Member:
    """A task. Its place is that of its parent, and then its number among what the parent has started."""

    def __init__(self, coroutine: Any, place: tuple[int, ...]) -> None:
        self.coroutine = coroutine
        self.place = place
        self.started = 0


class Tasks:
    """Has the tasks that the user's own code has started. Those of a client can run for ever, so they do not count."""

    def __init__(self, coroutine: Any, seed: int, changed: Callable[[object], None]) -> None:
        self.main = asyncio.current_task()
        self.seed = seed  # asyncio keeps the tasks of all calls in one set, so their hashes must differ
        self.code = coroutine.cr_code
        self.members: dict[Any, Member] = {self.main: Member(coroutine, ())}
        self.ended: list[Any] = []  # with an error that nobody had read at that time
        self.needy: list[Any] = []  # whose needs are not sent yet
        self.changed = changed

    @functools.cached_property
    def files(self) -> set[str]:
        return {code.co_filename for code in (self.code, *OBJECT_CODE)}

    def is_own(self, file: str) -> bool:
        return file in self.files or bool(root_of(file))

    def next_place(self) -> tuple[int, ...]:
        """Returns the place of what the running task starts or needs now."""
        member = self.members.get(asyncio.current_task())
        if not member:
            return ()
        member.started += 1
        return (*member.place, member.started)

    def place_of_need(self) -> tuple[int, ...]:
        self.needy.append(asyncio.current_task())
        return self.next_place()

    def ordered(self, needs: list[Any]) -> list[Any]:
        """Returns the needs of a round as they are sent."""
        self.needy = []
        return sorted(needs, key=lambda need: need.place)

    def counts(self, task: Any) -> bool:
        """Says whether the needs of a round wait for a member."""
        return True

    def is_of_thread(self, future: Any) -> bool:
        return type(future) is asyncio.Future  # a task and a gather have other types

    def follows(self, callers: set[Any]) -> bool:
        """Says whether a task becomes a member if these functions of asyncio have started it."""
        return True

    def start(self, coroutine: Any, wrapped: Any, options: dict[str, Any]) -> asyncio.Task[Any]:
        """Returns a task that runs wrapped, which awaits the coroutine."""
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

    def remove(self, task: Any) -> None:
        del self.members[task]
        if task._log_traceback:
            self.ended.append(task)
        self.changed(task)

    def are_settled(self) -> bool:
        """Says whether only focus can let any task go on. If not, `changed` is called when that may be so."""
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

    def waits_outside(self, coroutine: Any, awaited: Any) -> bool:
        """Says whether a task waits for a clock, a thread or a service, and not for focus or another task."""
        codes = []
        while hasattr(coroutine, "cr_code"):
            codes.append(coroutine.cr_code)
            coroutine = coroutine.cr_await
        codes = [code for code in codes if not code.co_filename.startswith("<focus>")]  # as between `ask` and its tool
        foreign = [code for code in codes if not self.is_own(code.co_filename)]
        if not foreign:
            return self.is_of_thread(awaited)
        return any(code.co_filename not in BETWEEN_TASKS or code.co_name == "sleep" for code in foreign)

    def have_ended(self) -> bool:
        """Says whether only the first task is left. It raises an error of another one that nobody has read."""
        for task in [*self.ended, *self.members]:
            if task._log_traceback:
                task.result()
        return all(task is self.main or task.done() for task in self.members)

    def cancel(self) -> None:
        for task in self.members:
            if task is not self.main:
                task.cancel()
