"""Runs the worker inside the Python process that has started focus, for the objects of its job.

That process is called the caller, and such a worker a guest. focus_rollouts imports this package anew for each
connection. The thread, the event loop and the signals belong to focus_rollouts.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import ctypes
import functools
import random
import sys
import threading
import time
import traceback
from collections.abc import Callable, Coroutine, Iterator, Mapping
from typing import TYPE_CHECKING, Any

from . import own_values
from .boundary.results import to_json
from .operations import OPERATIONS
from .programs import PLAYING
from .runtime import objects, other_loop, threads
from .runtime.blame import FATAL, fatal, is_library, owner_of
from .runtime.calls import FRAME, Call, numpy_random
from .runtime.current import RESTORE
from .runtime.files import short
from .wire import UNWIND_SECONDS, Wire

if TYPE_CHECKING:
    from types import ModuleType

    from .runtime.frames import Frame

MT19937_BYTES = 4 * 625  # the size of the state of NumPy's default generator: 624 words and a position
MAX_DELAY_SECONDS = 0.002  # quick answers are collected for so long, and then sent together
# These operations can block for long, so the collected answers are sent before one of them starts.
SLOW_OPERATIONS = frozenset(("open", "step", "outcome", "score", "fork"))
NO_ALARM = "Wait for the job in the main thread, or put the code into a file"


class Guest(Wire):
    """Answers the frames of one connection.

    It calls `interrupt` with each exception that is meant for the caller, such as KeyboardInterrupt. It calls `check`
    before it sends answers, and `check` may call `silence`.
    """

    def __init__(
        self,
        sink: int,
        given: Mapping[str, object],
        loop: asyncio.AbstractEventLoop,
        interrupt: Callable[[BaseException], None],
        check: Callable[[], None],
    ) -> None:
        super().__init__(sink)
        self.loop = loop
        self.check = check
        self.guard = Guard(self, interrupt)
        Call.guard = self.guard
        self.values_at: Callable[[str], Mapping[str, object]] = lambda _: {}  # see own_values.restore
        self.arguments: own_values.Arguments | None = None
        self.knows_loop = True  # if focus_rollouts clears this, async code waits until `settle` names its event loop
        self.unsent: list[str] = []
        self.unsent_since = 0.0
        self.held: list[Callable[[], None]] = []
        objects.GIVEN.maps.append(given)  # type: ignore[arg-type]  # it is only read

    def handle(self, frame: Frame) -> None:
        if not self.knows_loop and (self.held or frame.get("timed") or "later" in frame):
            self.held.append(functools.partial(self.handle, frame))
        elif not Call.ending:
            own_values.restore(frame, self.values_at)
            if self.arguments and frame["op"] == "load":
                own_values.restore_args(frame, self.arguments)
            if frame["op"] in SLOW_OPERATIONS:
                self.flush()
            super().handle(frame)

    def go_on(self, answer: Coroutine[asyncio.Task[None] | None, None, None], operation: str) -> None:
        if self.knows_loop:
            super().go_on(answer, operation)
        else:
            self.held.append(functools.partial(contextvars.copy_context().run, self.go_on, answer, operation))

    def settle(self, loop: asyncio.AbstractEventLoop) -> None:
        """Runs async code in this loop from now on."""
        self.loop = loop
        self.knows_loop = True
        while self.held:
            self.held.pop(0)()

    def open_calls(self) -> list[tuple[float, str]]:
        """Returns, for each call that is waiting, the seconds that it has waited and the name of the user's function."""
        return [(call.spent() - began, name_of(call)) for call, began in list(Call.waiting.items())]

    def feed(self, chunk: bytes) -> None:
        super().feed(chunk)
        self.flush()

    def write(self, answer: str) -> None:
        """Collects quick answers and sends them together, because the `check` before each sending costs more than a quick call."""
        now = time.monotonic()
        if not self.unsent:
            self.unsent_since = now
            if loop := asyncio._get_running_loop():
                loop.call_soon(self.flush)
        self.unsent.append(answer)
        if now - self.unsent_since > MAX_DELAY_SECONDS:
            self.flush()

    def flush(self) -> None:
        if not self.unsent:
            return
        answers = "\n".join(self.unsent)
        self.unsent = []
        self.check()
        try:
            super().write(answers)
        except OSError:  # focus has ended the connection
            self.silence()

    def begin(self) -> None:
        """Accepts the changes that the caller has made to its method objects between two waits, such as a scheduled value."""
        for adapter in self.method_table("ADAPTERS").values():
            adapter.unshared.renew()

    def end(self) -> None:
        """Checks whether the methods have changed their own objects during this wait, before the caller's code runs again."""
        for adapter in self.method_table("ADAPTERS").values():
            adapter.unshared.catch_up()

    def method_table(self, name: str) -> dict[str, Any]:
        """Returns a copy of a dict of the module `methods.loading`.

        It is empty if the job has not imported that module.
        """
        return dict(getattr(sys.modules.get(f"{__package__}.methods.loading"), name, {}))

    def excuse(self, seconds: float) -> None:
        """Does not count the seconds of the caller's own work towards the time limits of the open calls."""
        Call.busy += seconds
        self.report_hold(seconds, 0)

    def report_hold(self, seconds: float, frame_id: int) -> None:
        """Tells focus how long a frame has blocked all other calls. The id 0 stands for the caller's own work."""
        if seconds > MAX_DELAY_SECONDS:
            self.write(to_json({"held": seconds, "by": frame_id}))
            self.flush()

    def silence(self) -> None:
        """Lets no call begin or answer any more. Any thread and a signal handler may call it."""
        Call.ending = True

    def leave(self) -> None:
        """Sends the last answers, and gives the caller its random numbers back."""
        self.flush()
        vars(threads.LOCAL).clear()
        if threading.current_thread() is not threading.main_thread():
            return  # the main thread may be within a call
        for restore in RESTORE.values():
            restore()
        RESTORE.clear()

    def closing(self) -> Iterator[tuple[list[asyncio.Task[None]], float | None]]:
        """Closes all sessions as Wire does.

        It also cancels programs and methods, because the caller's event loop lives on.
        """
        self.silence()
        for name in list(PLAYING):
            self.start_own("cancel", name, {})
        for name in self.method_table("DIALOGUES"):
            self.start_own("drop", name, {})
        yield from super().closing()
        yield self.tasks_of(*OPERATIONS), UNWIND_SECONDS


def name_of(call: Call) -> str:
    """Returns the user's function that a call waits for, with the last of the user's lines that it has reached."""
    frames = []
    awaitable: Any = call.awaitable
    while frame := getattr(awaitable, "cr_frame", None):
        if not frame.f_code.co_filename.startswith("<focus>"):
            frames.append(frame)
        awaitable = awaitable.cr_await
    own = [frame for frame in frames if not is_library(frame.f_code.co_filename)] or frames[:1]
    if not own:
        return str(getattr(call.function, "__name__", type(call.function).__name__))
    return f"{own[0].f_code.co_name} ({short(own[-1].f_code.co_filename)}:{own[-1].f_lineno})"


class Guard:
    """Protects the caller's random generators from the user's code that a guest runs, and passes on Ctrl-C to the caller."""

    def __init__(self, guest: Guest, interrupt: Callable[[BaseException], None]) -> None:
        self.guest = guest
        # In the caller's event loop, the caller's own tasks run whenever a call awaits. focus_rollouts then sets
        # `around`, a context manager that is entered for each piece of a call between two awaits.
        self.around: Callable[[], contextlib.AbstractContextManager[None]] | None = None
        self.entered = contextlib.ExitStack()
        self.interrupt = interrupt
        self.generators: dict[type, object] = {}
        self.numpy_memory: bytes | None = None
        self.numpy_state: Any = None

    def enter(self) -> None:
        """Saves the state of the caller's random generators until `Guest.leave`.

        Saving is slow, so it is done once for many calls.
        """
        if self.around:
            self.entered.enter_context(self.around())
            if (frame := FRAME.get(None)) and frame["op"] == "begin":
                self.guest.begin()
        if threading.current_thread() is not threading.main_thread():
            # The main thread goes on meanwhile, and must not draw from a generator that a call has seeded.
            threads.prepare()
            threads.LOCAL.generators = self.generators
            threads.LOCAL.refuse = lambda why: fatal(f"{why}. {NO_ALARM}")
            return
        if "random" not in RESTORE:
            RESTORE["random"] = functools.partial(random.setstate, random.getstate())
        if "numpy" not in RESTORE and (numpy := numpy_random()):
            RESTORE["numpy"] = functools.partial(numpy.set_state, self.state_of(numpy))

    def state_of(self, numpy: ModuleType) -> Any:
        """Returns the state of NumPy's generator. That is slow, so it is read again only if its memory has changed."""
        generator = numpy.get_bit_generator() if hasattr(numpy, "get_bit_generator") else None
        is_usual = type(generator) is numpy.MT19937
        memory = ctypes.string_at(generator.ctypes.state_address, MT19937_BYTES) if generator and is_usual else None
        # The second of two normal numbers is kept elsewhere, so drawing it leaves this memory as it is.
        if not memory or memory != self.numpy_memory or self.numpy_state["has_gauss"]:
            state = numpy.get_state(legacy=False)
            if state["bit_generator"] == "MT19937":
                state["state"]["key"] = state["state"]["key"].tolist()  # set_state reads a list ten times as fast
            self.numpy_memory, self.numpy_state = memory, state
        return self.numpy_state

    def exit(self) -> None:
        if self.around:
            self.entered.close()

    def hears_of_pauses(self) -> bool:
        return not self.around

    def has_held(self, call: Call, seconds: float) -> None:
        if call.frame.get("timed"):  # focus measures the other calls itself, because they run one at a time
            self.guest.report_hold(seconds, call.frame["id"])

    def waits_long(self, call: Call) -> None:
        self.guest.write(to_json({"waits": name_of(call)}))

    def raised(self, error: object) -> None:
        """Interrupts the caller after Ctrl-C or a quit in the debugger.

        Stops the job after an error about another event loop.
        """
        if not isinstance(error, BaseException) or not error.__traceback__:
            return
        if not FATAL and (why := other_loop.complaint(error)):
            fatal(why)
        *_, (last, _) = traceback.walk_tb(error.__traceback__)
        quits = (
            type(error).__name__ == "BdbQuit"
            or isinstance(error, SystemExit)
            and last.f_globals.get("__name__") == "pdb"
        )
        if quits or isinstance(error, KeyboardInterrupt) and owner_of(last, None) != "model":
            self.interrupt(error)
