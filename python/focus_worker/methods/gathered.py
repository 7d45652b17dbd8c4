"""Keeps the order of a manager's questions free of timing, without refusing what only a search must avoid."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

from .tasks import Answer, Tasks

# A task that sleeps may be polling for the answer to another one's question. Then waiting for it would never end.
MOST_WAIT = 5.0


class GatheredTasks(Tasks):
    """Waits only for tasks that are awaited, since this code may leave others in the background."""

    def __init__(self, coroutine: Any, seed: int, changed: Callable[[object], None], limit: float) -> None:
        super().__init__(coroutine, seed, changed)
        self.most_wait = min(MOST_WAIT, limit / 2) if limit > 0 else MOST_WAIT
        self.timer: asyncio.TimerHandle | None = None
        self.has_waited_outside = False
        self.is_impatient = False

    def follows(self, callers: set[Any]) -> bool:
        return callers.isdisjoint((asyncio.as_completed.__code__, asyncio.wait.__code__))

    def start(self, coroutine: Any, wrapped: Any, options: dict[str, Any]) -> asyncio.Task[Any]:
        task = super().start(coroutine, wrapped, options)
        asyncio.get_running_loop().call_soon(self.watch, task)
        return task

    def watch(self, task: Any) -> None:
        """Runs after each step of a task, so it also notices the shortest wait."""
        if task not in self.members or task.done() or self.has_waited_outside:
            return
        awaited = task._fut_waiter
        if awaited is None:
            asyncio.get_running_loop().call_soon(self.watch, task)
        elif not isinstance(awaited, Answer) and self.waits_outside(self.members[task].coroutine, awaited):
            self.has_waited_outside = True
        else:
            awaited.add_done_callback(lambda _: self.watch(task))

    def is_of_thread(self, future: Any) -> bool:
        return type(future) is asyncio.Future and (future.done() or "asyncio.futures" in waiters_of(future))

    def counts(self, task: Any) -> bool:
        return task is self.main or any("asyncio" in module for module in waiters_of(task))

    def are_settled(self) -> bool:
        # Nothing says when the code will await a question that it has started in the background.
        if self.is_impatient or not all(task in self.members and self.counts(task) for task in self.needy):
            return True
        if super().are_settled():
            return True
        self.timer = self.timer or asyncio.get_running_loop().call_later(self.most_wait, self.stop_waiting)
        return False

    def stop_waiting(self) -> None:
        self.is_impatient = True
        self.changed(None)

    def ordered(self, needs: list[Any]) -> list[Any]:
        """Keeps the order of the event loop where no timing can have changed it."""
        if self.timer:
            self.timer.cancel()
            self.timer = None
        by_place = super().ordered(needs)
        return by_place if self.has_waited_outside else needs


def waiters_of(future: Any) -> list[str]:
    """Returns the module of each callback of a future. That of a task which awaits it counts as asyncio."""
    callbacks = [getattr(callback, "func", callback) for callback, _ in future._callbacks or ()]
    return [getattr(callback, "__module__", None) or ("asyncio" if wakes(callback) else "") for callback in callbacks]


def wakes(callback: object) -> bool:
    return isinstance(getattr(callback, "__self__", None), asyncio.Task)
