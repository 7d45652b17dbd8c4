"""Time limit and random numbers while code of the user runs."""

import inspect
import random
import sys
import time
import types


class Unsupported(Exception):
    """Something cannot be used. The message says what to do."""


class Limit(BaseException):
    """A call took too long. It is no Exception, so `except Exception` does not catch it."""


class Call:
    """Runs code of the user for one frame, with a time limit and its own random numbers."""

    deadline = None  # of the call that runs now; the signal handler reads it
    busy = 0.0  # the seconds in which code of all calls ran

    def __init__(self, limit, randomness):
        self.limit, self.randomness = limit, randomness
        self.ends = time.monotonic() + limit

    def __enter__(self):
        self.randomness.put()
        self.entered = time.monotonic()
        Call.deadline = self.ends

    def __exit__(self, *_):
        Call.deadline = None
        Call.busy += time.monotonic() - self.entered
        self.randomness.save()

    async def run(self, function, *args, **kwargs):
        """Returns what the function returns; if that is awaitable, what it leads to."""
        with self:
            result = function(*args, **kwargs)
        if not inspect.isawaitable(result):
            return result
        import asyncio

        await asyncio.sleep(0)  # Wire.serve continues from here in the event loop
        task = asyncio.ensure_future(self.in_steps(settle(result)))
        busy = Call.busy
        done, _ = await asyncio.wait({task}, timeout=self.limit)
        if not done:  # it could not go on while code of other calls ran
            done, _ = await asyncio.wait({task}, timeout=min(self.limit, Call.busy - busy))
        if not done:
            task.cancel()
            raise Limit(f"the call took longer than {self.limit:g} s")
        value, error = task.result()
        if error:
            raise error
        return value

    async def in_steps(self, coroutine):
        return await self.steps(coroutine)

    @types.coroutine
    def steps(self, coroutine):
        """Runs a coroutine, and enters this call only while its code runs, not while it waits."""
        resume, value = coroutine.send, None
        while True:
            with self:
                try:
                    awaited = resume(value)
                except StopIteration as end:
                    return end.value
            try:
                resume, value = coroutine.send, (yield awaited)
            except BaseException as error:
                resume, value = coroutine.throw, error


async def settle(awaitable):
    """Returns the value and no error, or the error: SystemExit must not end the event loop."""
    try:
        return await awaitable, None
    except BaseException as error:
        return None, error


def on_signal(*_):
    """Ends the running call if its time is over; the parent's signal may come too late for it."""
    if Call.deadline is not None and time.monotonic() >= Call.deadline:
        Call.deadline = None
        raise Limit("the call took too long")


class Randomness:
    """The state of the global random generators for one session or one call of a reward."""

    def __init__(self, seed):
        self.seed, self.python, self.numpy = seed, None, None

    def put(self):
        if self.python is None:
            random.seed(self.seed)
        else:
            random.setstate(self.python)
        numpy = sys.modules.get("numpy.random")
        if numpy and self.numpy is None:
            numpy.seed(self.seed % 2**32)
        elif numpy:
            numpy.set_state(self.numpy)

    def save(self):
        self.python = random.getstate()
        numpy = sys.modules.get("numpy.random")
        if numpy:
            self.numpy = numpy.get_state()
