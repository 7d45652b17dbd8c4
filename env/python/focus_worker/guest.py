"""Runs the worker inside the Python process that has started focus, for the objects of its job.

focus_rollouts imports this package anew for each connection. It owns the thread, the event loop and the signals.
"""

from __future__ import annotations

import asyncio
import functools
import random
import sys
import threading
import traceback
from collections.abc import Callable, Mapping
from typing import Any

from . import objects, threads
from .blame import fatal, owner_of
from .calls import Call, numpy_random
from .current import RESTORE
from .operations import OPERATIONS
from .programs import PLAYING
from .wire import UNWINDING, Wire

NO_ALARM = "Wait for the job in the main thread, or put the code into a file"


class Guest(Wire):
    """Answers the frames of one connection.

    It calls interrupt with an exception that is meant for the caller. It calls check before each answer, which may silence it.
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
        Call.guard = Guard(interrupt)
        objects.GIVEN.maps.append(given)  # type: ignore[arg-type]  # it is only read

    def write(self, answer: str) -> None:
        self.check()
        try:
            super().write(answer)
        except OSError:  # focus has ended the connection
            self.silence()

    def begin(self) -> None:
        """Accepts what the caller has changed in its methods since the last wait, as for a schedule."""
        for adapter in self.of_methods("ADAPTERS").values():
            adapter.unshared.renew()

    def of_methods(self, name: str) -> dict[str, Any]:
        """Returns a table of the module `methods`, which most jobs never import."""
        return dict(getattr(sys.modules.get(f"{__package__}.methods"), name, {}))

    def excuse(self, seconds: float) -> None:
        """Keeps the time in which the caller did its own work out of the time of the open calls."""
        Call.busy += seconds

    def silence(self) -> None:
        """Lets no call begin or answer any more. Any thread and a signal handler may call it."""
        Call.ending = True

    def leave(self) -> None:
        """Gives the caller its random numbers back."""
        vars(threads.LOCAL).clear()
        for restore in RESTORE.values():
            restore()
        RESTORE.clear()

    def close_all(self) -> None:
        """Also ends programs and methods, because the event loop lives on."""
        self.silence()
        for name in list(PLAYING):
            self.start({"op": "cancel", "id": 0, "s": name})
        for name in self.of_methods("DIALOGUES"):
            self.start({"op": "drop", "id": 0, "s": name})
        super().close_all()
        self.finish(tuple(OPERATIONS), UNWINDING)


class Guard:
    """Sees each piece of the user's code begin, and what it raises."""

    def __init__(self, interrupt: Callable[[BaseException], None]) -> None:
        self.interrupt = interrupt
        self.generators: dict[type, object] = {}

    def enter(self) -> None:
        """Puts the caller's random generators aside until `Guest.leave`. That takes longer than a quick call, so many calls share it."""
        if threading.current_thread() is not threading.main_thread():
            # The main thread goes on meanwhile, and must not draw from a generator that a call has seeded.
            threads.prepare()
            threads.LOCAL.generators = self.generators
            threads.LOCAL.refuse = lambda why: fatal(f"{why}. {NO_ALARM}")
            return
        if "random" not in RESTORE:
            RESTORE["random"] = functools.partial(random.setstate, random.getstate())
        if "numpy" not in RESTORE and (numpy := numpy_random()):
            state = numpy.get_state(legacy=False)
            if state["bit_generator"] == "MT19937":
                state["state"]["key"] = state["state"]["key"].tolist()  # set_state reads a list ten times as fast
            RESTORE["numpy"] = functools.partial(numpy.set_state, state)

    def raised(self, error: object) -> None:
        """Passes on what the person at the keyboard has caused. A tool's other exceptions are shown to the model."""
        if not isinstance(error, BaseException) or not error.__traceback__:
            return
        *_, (last, _) = traceback.walk_tb(error.__traceback__)
        quits = (
            type(error).__name__ == "BdbQuit"
            or isinstance(error, SystemExit)
            and last.f_globals.get("__name__") == "pdb"
        )
        if quits or isinstance(error, KeyboardInterrupt) and owner_of(last, None) != "model":
            self.interrupt(error)
