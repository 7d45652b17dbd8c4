"""Runs the user's blocking code in threads, if the job sets `threads`."""

from __future__ import annotations

import contextlib
import ctypes
import functools
import queue
import signal
import sys
import threading
import weakref
from collections.abc import Callable
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from signal import _HANDLER

GENERATORS = {"random": "Random", "numpy.random": "RandomState"}
# A thread that runs the user's code has two attributes here. `generators` has its own random generators, and
# `refuse(why)` returns an error that stops its job.
LOCAL = threading.local()


class Lane:
    """The thread of one session or one call of a reward.

    Objects such as a sqlite3 connection need the same thread each time.
    """

    def __init__(self) -> None:
        self.work: queue.SimpleQueue[Callable[[], None] | None] = queue.SimpleQueue()
        self.thread = threading.Thread(target=serve, args=(self.work,), daemon=True)
        self.thread.start()
        weakref.finalize(self, self.work.put, None)

    def submit(self, function: Callable[[], object]) -> Future[tuple[Any, BaseException | None]]:
        """Runs a function in the thread. The future gets (value, None) or (None, error)."""
        future: Future[tuple[Any, BaseException | None]] = Future()
        future.set_running_or_notify_cancel()

        def run() -> None:
            try:
                future.set_result((function(), None))
            except BaseException as error:  # noqa: BLE001 (the caller raises it)
                future.set_result((None, error))

        prepare()
        self.work.put(run)
        return future

    def interrupt(self, error: type[BaseException]) -> None:
        """Raises an error in the thread as soon as it runs Python code again. The lane cannot be used afterwards."""
        ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(self.thread.ident or 0), ctypes.py_object(error))

    def hand_over(self) -> None:
        """Moves the functions that wait for this thread to a new thread, which ends when it has run them."""
        waiting = []
        with contextlib.suppress(queue.Empty):
            while True:
                waiting.append(self.work.get_nowait())
        if waiting:
            successor = Lane()
            for run in waiting:
                successor.work.put(run)


def serve(work: queue.SimpleQueue[Callable[[], None] | None]) -> None:
    LOCAL.generators = {}
    while run := work.get():
        run()
        del run  # it would keep the Lane alive, and this thread ends only when the Lane is collected


def prepare() -> None:
    """Patches random, numpy.random and signal for use in threads.

    Call it before the user's code imports names from them.
    """
    refuse_alarms()
    for name in GENERATORS:
        if hasattr(sys.modules.get(name), "seed"):
            separate_random_numbers(name)


@functools.cache
def separate_random_numbers(module: str) -> None:
    """Lets the functions of a module use one generator for each thread, so that results do not depend on the order of threads."""
    values = vars(sys.modules[module])
    kind = values[GENERATORS[module]]

    def separate(name: str, shared: Callable[..., object]) -> Callable[..., object]:
        def draw(*args: object, **kwargs: object) -> object:
            generators = getattr(LOCAL, "generators", None)
            if generators is None:
                return shared(*args, **kwargs)
            if kind not in generators:
                generators[kind] = kind()
            return getattr(generators[kind], name)(*args, **kwargs)

        draw.__module__, draw.__qualname__ = module, name  # pickle finds a function by these names
        return draw

    values.update({name: separate(name, values[name]) for name in values["__all__"] if hasattr(kind, name)})


@functools.cache
def refuse_alarms() -> None:
    """Stops the job if code in a thread sets an alarm.

    Python raises ValueError there, which many graders turn into the score 0.
    """
    install = signal.signal

    def checked(number: int, handler: _HANDLER) -> _HANDLER:
        if number == signal.SIGALRM and hasattr(LOCAL, "generators"):
            raise LOCAL.refuse("this code sets an alarm signal, which only the main thread can do")
        return install(number, handler)

    vars(signal)["signal"] = checked
