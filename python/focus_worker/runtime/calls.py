"""Time limit and random numbers while code of the user runs."""

from __future__ import annotations

import contextvars
import functools
import inspect
import random
import sys
import types
from collections.abc import Awaitable, Callable, Coroutine, Generator, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, ClassVar, Protocol

from . import clock
from .blame import FATAL, fatal

if TYPE_CHECKING:  # they take long to import
    from asyncio import Future

    from .session_task import SessionTask
    from .threads import Lane

FRAME: contextvars.ContextVar[dict[str, Any]] = contextvars.ContextVar("frame")  # that is being answered
UNANSWERED: dict[int, dict[str, Any]] = {}  # the frames that have no answer yet, by their id()
STOPS: dict[
    int, Future[None]
] = {}  # by the id of a frame that focus times: a future that is done when its time is over
LONG_WAIT = 60.0  # the seconds after which the guard hears of a call
PLAIN = (tuple, str, list, float, type(None))  # usual results, for which the slow test of awaitables is not needed


class Unsupported(Exception):
    """Something cannot be used. The message says what to do."""


class Limit(BaseException):
    """A call took too long. It is no Exception, so `except Exception` does not catch it."""


class Elsewhere(Limit):
    """The code needs a sandbox, and this process belongs to the owner of a run, whose workers make them."""


@contextmanager
def excused() -> Iterator[None]:
    """Keeps a wait for a sandbox out of the time of a call. The sandbox has its own limit, which load does not change."""
    wait = [clock.now()]
    FRAME.get({}).setdefault("waits", []).append(wait)
    try:
        yield
    finally:
        wait.append(clock.now())


def host_is_short(error: OSError) -> OSError:
    """Marks the error of a sandbox, and lets the present call end with it even if the user's code catches it."""
    error.__dict__["host_is_short"] = True
    frame = FRAME.get({})
    # A thread of the user, as in a ThreadPoolExecutor, has no frame or an old one. Any open call may be the one that it works for.
    for hit in [frame] if id(frame) in UNANSWERED else list(UNANSWERED.values()):
        hit["short"] = error
    return error


class Guard(Protocol):
    """Protects the caller's process while the worker is a guest in it."""

    def enter(self) -> None:
        """Runs before each piece of the user's code."""

    def exit(self) -> None:
        """Runs after each piece."""

    def hears_of_pauses(self) -> bool:
        """Says whether the worker is told each time before the caller's own code runs."""

    def has_held(self, call: Call, seconds: float) -> None:
        """Gets the time for which a piece has kept the thread from other calls."""

    def waits_long(self, call: Call) -> None:
        """Gets a call that has waited for LONG_WAIT."""

    def raised(self, error: object) -> None:
        """Gets what such a piece has raised."""


class Scope:
    """What the calls of one session share, as they would in one function: context variables and a task."""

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

    def submit(self, work: Awaitable[Any]) -> Future[Any]:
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
    ending = False  # the process ends, so only code that releases something may run
    awaited: ClassVar[set[Future[Any]]] = set()  # the async code and the threads that the end interrupts
    waiting: ClassVar[dict[Call, float]] = {}  # with `spent` at the start of their waits, oldest first
    guard: ClassVar[Guard | None] = None  # only in the process of the caller
    busy = 0.0  # the seconds in which code of all calls ran there

    def __init__(self, limit: float, randomness: Randomness, scope: Scope | None = None) -> None:
        self.limit = limit
        self.scope = scope
        self.function: object = None  # of the user, and what it has returned to be awaited
        self.awaitable: object = None
        self.randomness = randomness
        self.frame = FRAME.get()
        self.used, self.began = 0.0, clock.now()
        self.interrupted: Limit | None = None
        self.releases = False  # it runs `close`, which the end of the process waits for
        self.has_one_task = False  # so none of its code runs after the coroutine of `steps` has ended
        self.is_over = False  # so nothing will draw from its random generators again
        self.made: Any = None  # the object of an environment that this call has made

    def waited(self) -> float:
        """Returns the excused seconds since this call began. Waits that overlap count once."""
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
        Call.busy += took
        if took > clock.GRAIN:
            self.frame["blocked"] += took - (clock.cpu - self.cpu)
        if not self.is_over:
            self.randomness.save()
        if Call.guard:
            Call.guard.exit()
            Call.guard.has_held(self, took)
        if Call.guard and error is not None:
            Call.guard.raised(error)
        if self.interrupted:  # also if the user's code has caught it
            raise self.interrupted

    async def run(self, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        """Returns what the function returns; if that is awaitable, what it leads to."""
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

    def in_scope(self, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        """Calls a function with the context variables of the session."""
        if not self.scope:
            return function(*args, **kwargs)
        self.scope.context.run(FRAME.set, self.frame)
        return self.scope.context.run(function, *args, **kwargs)

    async def result_of(self, awaitable: Awaitable[Any]) -> Any:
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

    async def in_thread(self, function: Callable[[], Any]) -> Any:
        import asyncio

        from .threads import LOCAL, Lane

        own, context = self.randomness, contextvars.copy_context()
        lane = own.lane = own.lane or Lane()
        is_over = False

        def run() -> Any:
            if is_over and not self.releases:  # its time has run out before its turn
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
            if self.scope:  # the thread may still be in that context, and only one can be
                self.scope.context = self.scope.context.copy()
            # The thread may never come back from a blocking call, and the `close` of its rollout can wait behind that.
            lane.hand_over()
            lane.interrupt(Limit)
            raise

    def spent(self) -> float:
        """Returns seconds since some fixed moment. The time in which code of other calls runs does not count."""
        return clock.now() - Call.busy + self.used - self.waited()

    async def wait(self, outcome: Awaitable[tuple[Any, BaseException | None]], scope: Scope | None = None) -> Any:
        """Waits for a coroutine that returns a value and an error. With a scope, it runs in the task of that."""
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
            while not task.done() and (seconds := self.spent() - began) < self.limit:
                if Call.guard and seconds >= LONG_WAIT:
                    Call.guard.waits_long(self)
                await asyncio.wait({task}, timeout=min(self.limit - seconds, LONG_WAIT / 10))
            if not task.done() and self.frame["id"] in STOPS:  # focus sees whether it waits in a queue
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

    def check_end(self) -> None:
        """Ends the call if the process ends."""
        if Call.ending and not self.releases:
            self.interrupted = Limit("the job has ended")
            raise self.interrupted

    def check_time(self) -> None:
        """Ends the running call if its time is over."""
        if self.used + clock.now() - self.entered - self.waited() >= self.limit:
            self.interrupted = Limit(f"the call took longer than {self.limit:g} s (python.limit)")
            raise self.interrupted

    async def in_steps(self, awaitable: Awaitable[Any]) -> Any:
        self.awaitable = self.awaitable or awaitable  # the later ones are tasks that it has started

        async def result() -> Any:
            return await awaitable

        return await self.steps(result())

    @types.coroutine
    def steps(self, coroutine: Coroutine[Any, Any, Any]) -> Generator[Any, Any, Any]:
        """Runs a coroutine, and enters this call only while its code runs, not while it waits."""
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
    """Says whether a call only makes a coroutine. inspect.iscoroutinefunction is also true for some wrappers."""
    while type(function) is functools.partial:
        function = function.func
    plain = function.__func__ if isinstance(function, types.MethodType) else function
    return type(plain) is types.FunctionType and bool(plain.__code__.co_flags & inspect.CO_COROUTINE)


@types.coroutine
def first_round_of(task: Future[Any]) -> Generator[Any, None, None]:
    """Lets a new task run once. Only an answer that is in no task yet may await it; see Wire.proceed."""
    yield task


def close_unstarted(awaitable: Awaitable[Any]) -> None:
    """Keeps Python from warning that nobody has awaited a coroutine."""
    if inspect.iscoroutine(awaitable) and inspect.getcoroutinestate(awaitable) == inspect.CORO_CREATED:
        awaitable.close()


async def value_or_error(awaitable: Awaitable[Any]) -> tuple[Any, BaseException | None]:
    """Returns the value and no error, or the error: SystemExit must not end the event loop."""
    try:
        return await awaitable, None
    except BaseException as error:  # noqa: BLE001 (it is passed on)
        return None, error


def numpy_random() -> types.ModuleType | None:
    module = sys.modules.get("numpy.random")
    return module if module and hasattr(module, "set_state") else None  # another thread may be importing it


def usual_generator(numpy: Any) -> Any:
    """Returns the generator of numpy.random or of a RandomState, if it is the default kind and all threads share it."""
    # With `threads`, randint is a function that chooses the generator of its thread.
    generator = getattr(getattr(numpy.randint, "__self__", None), "_bit_generator", None)
    return generator if type(generator).__name__ == "MT19937" else None


@functools.cache
def spare_generator(numpy: types.ModuleType) -> Any:
    """Returns a RandomState that no code of the user draws from. To make one takes longer than a quick call."""
    return numpy.RandomState()


def next_word(numpy: Any) -> int:
    """Takes exactly one word from the generator of numpy."""
    if generator := usual_generator(numpy):
        return int(generator.random_raw())  # the same word, but faster
    return int(numpy.randint(2**32, dtype="uint32"))


class Randomness:
    """The state of the global random generators for one session or one call of a reward."""

    lane: Lane | None = None  # with `threads`, the thread that has these generators

    def __init__(self, seed: int) -> None:
        self.seed = seed
        self.first: int | None = None  # the first word of a generator with this seed, once it is needed
        self.python: Any = None  # None until the code has used the generator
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
            # The spare generator of `save_numpy` can stand in only for a usual one.
            if self.first_of_numpy is None and not usual_generator(numpy):
                numpy.seed(self.seed % 2**32)
                self.first_of_numpy = next_word(numpy)
            numpy.seed(self.seed % 2**32)
            self.has_seeded_numpy = True
        elif numpy:
            numpy.set_state(self.numpy)

    def save(self) -> None:
        # A state takes 25 KB, and most code draws nothing. Then the next number is still the first.
        if self.first is None:
            self.first = random.Random(self.seed).getrandbits(32)
        if self.python is not None:
            self.python = random.getstate()
        elif random.getrandbits(32) != self.first:
            version, (*words, position), gauss = random.getstate()
            self.python = version, (*words, position - 1), gauss  # puts that number back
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
