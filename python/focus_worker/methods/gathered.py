"""Makes the order of a method's requests independent of timing. Unlike a search, the method may leave tasks running."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from .tasks import Answer, Request, Tasks

if TYPE_CHECKING:
    from collections.abc import Coroutine
    from types import CodeType, CoroutineType

# Requests are held back for other tasks at most so long. A sleeping task may be polling for the answer to one of these
# requests, and then the wait for that task would never end.
MAX_WAIT_SECONDS = 5.0


class GatheredTasks(Tasks):
    """The tasks of a manager, an estimator or a value model. Requests wait only for tasks that some code awaits."""

    def __init__(
        self, coroutine: CoroutineType[Any, Any, object], seed: int, changed: Callable[[object], None], limit: float
    ) -> None:
        super().__init__(coroutine, seed, changed)
        self.max_wait = min(MAX_WAIT_SECONDS, limit / 2) if limit > 0 else MAX_WAIT_SECONDS
        self.timer: asyncio.TimerHandle | None = None
        self.has_waited_outside = False
        self.is_impatient = False

    def follows(self, callers: set[CodeType]) -> bool:
        return callers.isdisjoint((asyncio.as_completed.__code__, asyncio.wait.__code__))

    def start(
        self, coroutine: object, wrapped: Coroutine[Any, Any, object], options: dict[str, Any]
    ) -> asyncio.Task[Any]:
        task = super().start(coroutine, wrapped, options)
        asyncio.get_running_loop().call_soon(self.watch, task)
        return task

    def watch(self, task: Any) -> None:
        """Notes whether a task ever waits for a clock, a thread or a service. It runs after each step of the task."""
        if task not in self.members or task.done() or self.has_waited_outside:
            return
        awaited = task._fut_waiter
        if awaited is None:
            asyncio.get_running_loop().call_soon(self.watch, task)
        elif not isinstance(awaited, Answer) and self.waits_outside(self.members[task].coroutine, awaited):
            self.has_waited_outside = True
        else:
            awaited.add_done_callback(lambda _: self.watch(task))

    def is_of_thread(self, future: asyncio.Future[object]) -> bool:
        return type(future) is asyncio.Future and (future.done() or "asyncio.futures" in waiters_of(future))

    def counts(self, task: asyncio.Task[object]) -> bool:
        return task is self.main or any("asyncio" in module for module in waiters_of(task))

    def are_settled(self) -> bool:
        # Nothing says when the code will await a question that it has started in the background.
        if self.is_impatient or not all(task in self.members and self.counts(task) for task in self.requesters):
            return True
        if super().are_settled():
            return True
        self.timer = self.timer or asyncio.get_running_loop().call_later(self.max_wait, self.stop_waiting)
        return False

    def stop_waiting(self) -> None:
        self.is_impatient = True
        self.changed(None)

    def ordered(self, requests: list[Request]) -> list[Request]:
        """Sorts the requests by their places if timing can have changed their order. Otherwise their order stays."""
        if self.timer:
            self.timer.cancel()
            self.timer = None
        by_place = super().ordered(requests)
        return by_place if self.has_waited_outside else requests


def waiters_of(future: asyncio.Future[object]) -> list[str]:
    """Returns the module of each callback of a future. A callback that wakes an awaiting task counts as "asyncio"."""
    callbacks = [getattr(callback, "func", callback) for callback, _ in future._callbacks or ()]
    return [getattr(callback, "__module__", None) or ("asyncio" if wakes(callback) else "") for callback in callbacks]


def wakes(callback: object) -> bool:
    return isinstance(getattr(callback, "__self__", None), asyncio.Task)
