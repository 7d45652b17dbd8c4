"""Runs the user's code with a time limit and with random numbers of its own."""

from __future__ import annotations

import contextvars
import functools
import inspect
import math
import random
import sys
import types
from collections.abc import Awaitable, Callable, Coroutine, Generator, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, ClassVar, Protocol

from . import clock, debugger
from .blame import FATAL, fatal

if TYPE_CHECKING:  # asyncio and the modules that use it take long to import
    from asyncio import Future

    from .frames import Frame
    from .session_task import SessionTask
    from .threads import Lane

FRAME: contextvars.ContextVar[Frame] = contextvars.ContextVar("frame")  # the frame that the running code answers
UNANSWERED: dict[int, Frame] = {}  # the frames that have no answer yet, by their id()
# Each frame with `timed` has a future here, under the frame's id. The future is cancelled when focus sends `stop`.
STOPS: dict[int, Future[None]] = {}
LONG_WAIT = 60.0  # the seconds of waiting after which a call is reported to the Guard
PLAIN = (tuple, str, list, float, type(None))  # common types of results, which skip the slow inspect.isawaitable


class Unsupported(Exception):
    """The user's file, function or arguments cannot be used. The message says what to do."""


class Limit(BaseException):
    """A call took too long. It is no Exception, so `except Exception` does not catch it."""


class CPULimit(Limit):
    """A call without a chosen time limit has computed for too long."""


class Elsewhere(Limit):
    """The user's code needs a sandbox, but this process belongs to a coordinator, and only its workers make sandboxes."""


@contextmanager
def excused() -> Iterator[None]:
    """Does not count a wait for a sandbox towards the time limit of a call. The sandbox has a time limit of its own."""
    wait = [clock.now()]
    if (frame := FRAME.get(None)) is not None:
        frame.setdefault("waits", []).append(wait)
    try:
        yield
    finally:
        wait.append(clock.now())


def host_is_short(error: OSError) -> OSError:
    """Marks an error as a lack of resources for a sandbox.

    The running call ends with it, even if the user's code catches it.
    """
    error.__dict__["host_is_short"] = True
    frame = FRAME.get(None)
    # A thread that the user has started has no frame or an old one. It may work for any open call, so all of them end.
    for hit in [frame] if frame is not None and id(frame) in UNANSWERED else list(UNANSWERED.values()):
        hit["short"] = error
    return error


class Guard(Protocol):
    """Protects the user's own Python process while a worker runs inside it.

    A piece is code that runs between two awaits.
    """

    def enter(self) -> None:
        """Runs before each piece of the user's code."""

    def exit(self) -> None:
        """Runs after each piece of the user's code."""

    def hears_of_pauses(self) -> bool:
        """Says whether the worker is told each time before the caller's own code runs."""

    def has_held(self, call: Call, seconds: float) -> None:
        """Receives the time for which a piece of the user's code has blocked all other calls."""

    def waits_long(self, call: Call) -> None:
        """Receives a call that has waited for LONG_WAIT seconds or more."""

    def raised(self, error: object) -> None:
        """Receives an exception that a piece of the user's code has raised."""


class Scope:
    """The context variables and the asyncio task that all calls of one session share, as if they were one function."""

    def __init__(self) -> None:
        self.inherited = contextvars.copy_context()
        self.context = self.inherited.copy()
        self.task: SessionTask | None = None

    def variables(self) -> dict[contextvars.ContextVar[Any], Any]:
        """Returns the context variables that the session has set."""
        return {
            variable: value
            for variable, value in self.context.items()
            if variable is not FRAME and (variable not in self.inherited or self.inherited[variable] is not value)
        }

    def submit(self, work: Awaitable[object]) -> Future[Any]:
        if not self.task or not self.task.is_usable():
            from .session_task import SessionTask

            self.end()
            self.task = SessionTask()
        return self.task.submit(work)

    def end(self) -> None:
        if self.task:
            self.task.end()
        self.task = None


class Call:
    """Runs code of the user for one frame, with a time limit and its own random numbers."""

    running: Call | None = None  # the call whose code runs in the main thread now; the signal handler reads it
    ending = False  # the worker is shutting down, so only code that closes an environment may still run
    awaited: ClassVar[set[Future[Any]]] = set()  # the waits for async code and threads that a shutdown cancels
    waiting: ClassVar[dict[Call, float]] = {}  # each waiting call with its spent() when the wait began, oldest first
    guard: ClassVar[Guard | None] = None  # is set only if the worker runs inside the user's own process
    busy = 0.0  # the total seconds for which the code of all calls has occupied the thread

    def __init__(self, limit: float, randomness: Randomness, scope: Scope | None = None) -> None:
        self.limit = limit
        self.scope = scope
        self.function: object = None  # the user's function that this call runs
        self.awaitable: object = None  # the coroutine or other awaitable that the function has returned
        self.randomness = randomness
        self.frame = FRAME.get()
        self.used, self.began = 0.0, clock.now()
        self.computed = 0.0  # the part of `used` in which the process has used the CPU
        self.interrupted: Limit | None = None
        self.releases = False  # the call runs `close`, so a shutdown waits for it and does not interrupt it
        self.has_one_task = False  # the call has started no further task, so it is over when its coroutine ends
        self.is_over = False  # the call's code has ended, so the state of its random generators need not be saved
        self.made: Any = None  # the object of an environment that this call has made

    def waited(self) -> float:
        """Returns the seconds for which this call has waited for sandboxes. Waits that overlap count once."""
        total, until = 0.0, self.began
        for wait in list(self.frame.get("waits", ())):
            end = max(until, wait[1] if len(wait) > 1 else clock.now())
            total, until = total + max(0.0, end - max(until, wait[0])), end
        return total

    def __enter__(self) -> None:
        if Call.guard:
            Call.guard.enter()
        self.randomness.put()
        self.entered, self.cpu = clock.now(), clock.cpu
        Call.running = self

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        Call.running = None
        took = clock.now() - self.entered
        self.used += took
        self.computed += min(took, clock.cpu - self.cpu)
        Call.busy += took
        self.frame["ran"] = self.frame.get("ran", 0.0) + took
        if took > clock.GRAIN and not debugger.is_in_use():  # a pause at a breakpoint is no fault of the code
            self.frame["blocked"] += took - (clock.cpu - self.cpu)
        if not self.is_over:
            self.randomness.save()
        if Call.guard:
            Call.guard.exit()
            Call.guard.has_held(self, took)
        if Call.guard and error is not None:
            Call.guard.raised(error)
        if self.interrupted:  # the call ends even if the user's code has caught the Limit
            raise self.interrupted

    async def run(self, function: Callable[..., object], /, *args: object, **kwargs: object) -> Any:
        """Calls a function of the user and returns its result. If the result is awaitable, it is awaited first."""
        self.check_end()
        self.function, self.awaitable = function, None
        try:
            if self.frame.get("threads") and self.frame["op"] != "load":
                result = await self.in_thread(lambda: function(*args, **kwargs))
            elif is_async_def(function):  # none of its code runs yet, so it needs no random numbers
                result = function(*args, **kwargs)
            else:
                with self:
                    result = self.in_scope(function, *args, **kwargs)
            if type(result) not in PLAIN and inspect.isawaitable(result):
                result = await self.result_of(result)
            return result
        finally:
            if FATAL:
                raise FATAL[0].with_traceback(None)
            if "short" in self.frame:
                # With `except Exception: return 0`, a full host would become a reward.
                raise self.frame["short"]

    def in_scope(self, function: Callable[..., object], /, *args: object, **kwargs: object) -> Any:
        """Calls a function with the context variables of the session."""
        if not self.scope:
            return function(*args, **kwargs)
        self.scope.context.run(FRAME.set, self.frame)
        return self.scope.context.run(function, *args, **kwargs)

    async def result_of(self, awaitable: Awaitable[object]) -> Any:
        async def begin() -> Any:
            # The event loop runs each task that is ready before it stops, so Ctrl-C would wait for 100 slow rewards.
            self.check_end()
            return await self.in_steps(awaitable)

        steps = begin()
        try:
            return await self.wait(value_or_error(steps), self.scope)
        finally:
            if Call.ending:
                close_unstarted(steps)
                close_unstarted(awaitable)

    async def in_thread(self, function: Callable[[], object]) -> Any:
        import asyncio

        from .threads import LOCAL, Lane

        own, context = self.randomness, contextvars.copy_context()
        lane = own.lane = own.lane or Lane()
        is_over = False

        def run() -> Any:
            if is_over and not self.releases:  # the time limit has passed before the thread got to this call
                return None
            LOCAL.refuse = lambda why: fatal(f"{why}. Remove `threads`, and raise python.workers")
            own.put()
            try:
                return self.in_scope(function)
            finally:
                if own.lane is lane:
                    own.save()

        async def outcome() -> tuple[Any, BaseException | None]:
            return await asyncio.wrap_future(lane.submit(lambda: context.run(run)))

        try:
            return await self.wait(outcome())
        except Limit:
            is_over = True
            own.lane = None
            if self.scope:  # the old thread may still use the context, and two threads cannot share one
                self.scope.context = self.scope.context.copy()
            # The thread may never come back from a blocking call, and the `close` of its rollout can wait behind that.
            lane.hand_over()
            lane.interrupt(Limit)
            raise

    def spent(self) -> float:
        """Returns seconds since some fixed moment. The time in which code of other calls runs does not count."""
        return clock.now() - Call.busy + self.used - self.waited()

    async def wait(self, outcome: Awaitable[tuple[object, BaseException | None]], scope: Scope | None = None) -> Any:
        """Awaits a pair of a value and an error within the time limit. With a scope, the session's task awaits it."""
        import asyncio

        await asyncio.sleep(0)  # Wire.start continues from here in the event loop
        task = scope.submit(outcome) if scope else asyncio.ensure_future(outcome)
        if not self.releases:
            Call.awaited.add(task)
            task.add_done_callback(Call.awaited.discard)
            if Call.ending:
                task.cancel()
        began = Call.waiting[self] = self.spent()
        try:
            while not task.done() and (seconds := self.spent() - began) < (limit := self.limit_now()):
                if Call.guard and seconds >= LONG_WAIT:
                    Call.guard.waits_long(self)
                await asyncio.wait({task}, timeout=min(limit - seconds, LONG_WAIT / 10))
            # Only focus knows whether the call is late because it waits behind the calls of other workers.
            if not task.done() and self.frame["id"] in STOPS:
                either: set[Future[Any]] = {task, STOPS[self.frame["id"]]}
                await asyncio.wait(either, return_when=asyncio.FIRST_COMPLETED)
        finally:
            Call.waiting.pop(self, None)
        if not task.done():
            task.cancel()
            raise Limit(f"the call took longer than {self.limit:g} s (python.limit)")
        self.check_end()
        value, error = task.result()
        if error is not None:
            raise error
        return value

    def limit_now(self) -> float:
        """Returns the time limit. A safety limit does not end a call that the user may hold at a breakpoint."""
        return math.inf if Call.guard and "cpu" in self.frame and debugger.is_in_use() else self.limit

    def check_end(self) -> None:
        """Raises Limit if the worker is shutting down, unless this call closes an environment."""
        if Call.ending and not self.releases:
            self.interrupted = Limit("the job has ended")
            raise self.interrupted

    def check_time(self) -> None:
        """Raises Limit if the running call has used up its time."""
        took = clock.now() - self.entered
        # The threads of a library can use several seconds of CPU time in one second.
        if self.computed + min(took, clock.cpu - self.cpu) >= (cpu := self.frame.get("cpu", math.inf)):
            self.interrupted = CPULimit(f"the call computed for more than {cpu:g} s (python.limit)")
            raise self.interrupted
        if self.used + took - self.waited() >= self.limit:
            self.interrupted = Limit(f"the call took longer than {self.limit:g} s (python.limit)")
            raise self.interrupted

    async def in_steps(self, awaitable: Awaitable[object]) -> Any:
        self.awaitable = self.awaitable or awaitable  # later awaitables belong to tasks that the function has started

        async def result() -> Any:
            return await awaitable

        return await self.steps(result())

    @types.coroutine
    def steps(self, coroutine: Coroutine[object, Any, object]) -> Generator[Any, Any, Any]:
        """Runs a coroutine.

        The call's clock and random numbers apply only while the coroutine runs, not while it waits.
        """
        resume: Callable[[Any], Any] = coroutine.send
        value = None
        while True:
            with self:
                try:
                    awaited = self.in_scope(resume, value)
                except StopIteration as end:
                    self.is_over = self.has_one_task
                    return end.value
            try:
                resume, value = coroutine.send, (yield awaited)
            except BaseException as error:  # noqa: BLE001 (it is passed on)
                resume, value = coroutine.throw, error
                if Call.guard:  # the user's code may catch it
                    Call.guard.raised(error)


def is_async_def(function: object) -> bool:
    """Says whether calling a function runs none of its code.

    inspect.iscoroutinefunction also accepts some plain wrappers.
    """
    while type(function) is functools.partial:
        function = function.func
    plain = function.__func__ if isinstance(function, types.MethodType) else function
    return type(plain) is types.FunctionType and bool(plain.__code__.co_flags & inspect.CO_COROUTINE)


@types.coroutine
def first_round_of(task: Future[tuple[object, BaseException | None]]) -> Generator[Any, None, None]:
    """Lets a new task run up to its first wait.

    Await this only outside of any task, where Wire.proceed drives the code.
    """
    yield task


def close_unstarted(awaitable: Awaitable[object]) -> None:
    """Keeps Python from warning that nobody has awaited a coroutine."""
    if inspect.iscoroutine(awaitable) and inspect.getcoroutinestate(awaitable) == inspect.CORO_CREATED:
        awaitable.close()


async def value_or_error(awaitable: Awaitable[object]) -> tuple[Any, BaseException | None]:
    """Returns (value, None) or (None, error). Nothing is raised, because SystemExit would end the event loop."""
    try:
        return await awaitable, None
    except BaseException as error:  # noqa: BLE001 (it is passed on)
        return None, error


def numpy_random() -> types.ModuleType | None:
    module = sys.modules.get("numpy.random")
    return module if module and hasattr(module, "set_state") else None  # another thread may be importing it


def usual_generator(numpy: types.ModuleType) -> Any:
    """Returns the generator of numpy.random or of a RandomState, if it is the default kind and all threads share it."""
    # With `threads`, randint is a function that chooses the generator of its thread.
    generator = getattr(getattr(numpy.randint, "__self__", None), "_bit_generator", None)
    return generator if type(generator).__name__ == "MT19937" else None


@functools.cache
def spare_generator(numpy: types.ModuleType) -> Any:
    """Returns a RandomState that no code of the user draws from. To make one takes longer than a quick call."""
    return numpy.RandomState()


def next_word(numpy: types.ModuleType) -> int:
    """Draws exactly one 32-bit number from the generator of numpy.random or of a RandomState."""
    if generator := usual_generator(numpy):
        return int(generator.random_raw())  # gives the same number as randint, but faster
    return int(numpy.randint(2**32, dtype="uint32"))


class Randomness:
    """The state of the global random generators for one session or one call of a reward."""

    lane: Lane | None = None  # the thread that holds these generators, if the job sets `threads`

    def __init__(self, seed: int) -> None:
        self.seed = seed
        self.first: int | None = None  # the first 32-bit number that this seed gives; computed when first needed
        self.python: Any = None  # the state of the module random; None until the user's code has drawn a number
        self.numpy: Any = None
        self.first_of_numpy: int | None = None
        self.has_seeded_numpy = False

    def __copy__(self) -> Randomness:
        other = Randomness(self.seed)
        other.first = self.first
        other.python, other.numpy = self.python, self.numpy
        return other

    def put(self) -> None:
        if self.python is None:
            random.seed(self.seed)
        else:
            random.setstate(self.python)
        numpy = numpy_random()
        if numpy and self.numpy is None:
            # save_numpy predicts the first number with a spare generator, which works only for NumPy's default kind.
            if self.first_of_numpy is None and not usual_generator(numpy):
                numpy.seed(self.seed % 2**32)
                self.first_of_numpy = next_word(numpy)
            numpy.seed(self.seed % 2**32)
            self.has_seeded_numpy = True
        elif numpy:
            numpy.set_state(self.numpy)

    def save(self) -> None:
        # A saved state takes 25 KB, so it is saved only if the code has drawn a number. If the code has drawn
        # none, the next number is still the first one of the seed.
        if self.first is None:
            self.first = random.Random(self.seed).getrandbits(32)
        if self.python is not None:
            self.python = random.getstate()
        elif random.getrandbits(32) != self.first:
            version, (*words, position), gauss = random.getstate()
            self.python = version, (*words, position - 1), gauss  # undoes the draw of the test above
        if numpy := numpy_random():
            self.save_numpy(numpy)

    def save_numpy(self, numpy: types.ModuleType) -> None:
        if self.numpy is not None or not self.has_seeded_numpy:
            self.numpy = numpy.get_state()
            return
        if self.first_of_numpy is None:
            spare = spare_generator(numpy)
            spare.seed(self.seed % 2**32)
            self.first_of_numpy = next_word(spare)
        if next_word(numpy) != self.first_of_numpy:
            self.numpy = numpy.get_state(legacy=False)
            if self.numpy["bit_generator"] == "MT19937":
                self.numpy["state"]["pos"] -= 1
