"""The event loop, the task and the time limit of async objects."""

import asyncio
import contextlib
import contextvars
import pathlib
import random
import signal
import sys
import time
import unittest.mock

import numpy as np
from focus_rollouts import AsyncJob, JobError
from focus_rollouts._guest import _shared_loop
from test_objects import ROWS, ObjectTest, cell, rewards, values
from waiting import wait_until

BANK = """
import asyncio, contextvars
BANK = contextvars.ContextVar("bank")
OPEN = set()
class Bank:
    tools = ["look"]

    async def reset(self):
        self.token, self.task = BANK.set(self), asyncio.current_task()
        OPEN.add(self)
    async def look(self, word: str):
        return int(BANK.get() is self and asyncio.current_task() is self.task)
    def get_reward(self):
        return 10 * (BANK.get() is self)
    async def __aexit__(self, *_):
        BANK.reset(self.token)
        if asyncio.current_task() is self.task:
            OPEN.remove(self)
"""


def looks(completions):
    return [sum(m["content"] == "1" for m in messages) for messages in completions]


class OneTaskTest(ObjectTest):
    def test_the_calls_of_a_rollout_share_a_task_and_its_variables(self):
        pathlib.Path("bank.py").write_text(BANK)
        defined = cell(BANK)
        for env in (defined["Bank"], {"path": defined["Bank"], "threads": 2}, "bank.py"):
            with self.with_tools(env=env, reward=["env", looks], python={"workers": 1}) as job:
                self.assertEqual(rewards(job.play(ROWS)), [12] * 4)
            self.assertEqual(defined["OPEN"], set())

    def test_a_copy_has_its_own_variables(self):
        current = contextvars.ContextVar("current")

        class Sums:
            tools = ("look",)

            branching = "copy"

            def reset(self):
                self.sum = 0
                current.set(self)

            def look(self, word: str):
                current.get().sum += len(word)
                return self.sum

        async def search(t):
            ((first,),) = await t.expand([t.root], steps=1)
            await t.expand([first] * 3)

        self.assertEqual(rewards(self.with_tools(env=Sums, search=search).play(ROWS[:1])), [2 + 5] * 3)


class CallersLoopTest(ObjectTest):
    def test_all_objects_run_there_and_give_the_rows_of_a_blocking_call(self):
        loops, drawn = set(), []

        async def draw():
            loops.add(asyncio.get_running_loop())
            await asyncio.sleep(0.001)
            return random.randrange(100)

        class Dice:
            tools = ("look",)

            async def reset(self):
                self.first = await draw()

            async def look(self, word: str):
                return self.first + await draw()

        async def search(t):
            await asyncio.gather(draw(), t.expand([t.root]), t.expand([t.root]))

        async def main():
            made = []
            loop = asyncio.get_running_loop()
            loop.set_task_factory(lambda loop, work, **more: made.append(work) or asyncio.Task(work, loop=loop, **more))
            async with AsyncJob(self.with_tools(env=Dice, search=search)) as job:
                random.seed(5)
                np.random.seed(5)
                played = asyncio.create_task(job.play(ROWS))
                while not played.done():
                    drawn.append(await asyncio.sleep(0.001, random.random() + np.random.normal()))
            self.assertIn(played.get_coro(), made)
            self.assertEqual(loops, {loop})
            return values(played.result())

        self.assertEqual(asyncio.run(main()), values(self.with_tools(env=Dice, search=search).play(ROWS)))
        own, of_numpy = random.Random(5), np.random.RandomState(5)
        self.assertEqual(drawn, [own.random() + of_numpy.normal() for _ in drawn])

    def test_a_job_follows_its_caller_from_loop_to_loop(self):
        defined = cell(BANK)

        async def start():
            return self.with_tools(env=defined["Bank"], reward=["env", looks], tasks=ROWS)

        async def both():
            return [await AsyncJob(job).play(ROWS), job.play(ROWS), await AsyncJob(job).play(ROWS)]

        job = asyncio.run(start())
        first = asyncio.run(AsyncJob(job).play(ROWS))
        for batch in (first, asyncio.run(AsyncJob(job).play(ROWS)), *asyncio.run(both())):
            self.assertEqual(rewards(batch), [12] * 4)

    def test_a_start_that_waits_for_the_loop_loads_its_state_first(self):
        keys = {"env": cell(BANK)["Bank"], "reward": "env", "tasks": ROWS, "out": "run"}

        async def main():
            async with AsyncJob(self.job(**keys)) as job:
                state = await job.state_dict()
                first = await job.batch(2)
            job = AsyncJob(self.job(state=state, **keys))
            again, _ = await asyncio.gather(job.batch(2), job.describe())
            self.assertCountEqual(*([row["task_id"] for row in batch.rows()] for batch in (first, again)))

        asyncio.run(main())

    def test_neither_a_blocked_loop_nor_its_end_gives_a_reward(self):
        limits = []

        async def judge(response):
            try:
                async with asyncio.timeout(None) as limit:
                    if not limits:
                        limits.append(limit)
                        await asyncio.Event().wait()
            except (TimeoutError, asyncio.CancelledError):
                return 0
            return 1

        async def begin():
            limits.clear()
            job = AsyncJob(self.job(tasks=ROWS, reward=judge, max_staleness=1))
            while not limits:
                with contextlib.suppress(TimeoutError):
                    await job.batch(2, timeout=0.1)
            return job

        async def with_a_step(*, prefetches):
            job = await begin()
            batch = job.batch(2)
            if prefetches:
                batch = asyncio.create_task(batch)
                await asyncio.sleep(0)
            limits[0].reschedule(asyncio.get_running_loop().time() + _shared_loop._STALL)
            time.sleep(1.5 * _shared_loop._STALL)  # noqa: ASYNC251 (the step of a trainer)
            return await batch

        for prefetches in (False, True):
            self.assertEqual(rewards(asyncio.run(with_a_step(prefetches=prefetches))), [1] * 4)
        self.assertEqual(rewards(asyncio.run(asyncio.run(begin()).batch(2))), [1] * 4)

    def test_a_signal_that_an_object_catches_still_ends_the_wait(self):
        signals = [signal.SIGUSR1]
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, signal.default_int_handler))

        async def judge(response):
            try:
                if signals:
                    signal.raise_signal(signals.pop())
            except KeyboardInterrupt:
                return 0
            return 1

        async def main():
            async with AsyncJob(self.job(tasks=ROWS, reward=judge)) as job:
                with self.assertRaises(KeyboardInterrupt):
                    await job.batch(2)
                return await job.batch(2)

        self.assertEqual(rewards(asyncio.run(main())), [1] * 4)

    def test_another_loop_stops_the_job_unless_the_model_has_made_it(self):
        other = self.enterContext(contextlib.closing(asyncio.new_event_loop()))

        async def look(word: str):
            with contextlib.suppress(Exception):
                await other.create_future()
            return 0

        with self.assertRaisesRegex(JobError, "another event loop"):
            self.with_tools(tools=[look]).play(ROWS)
        code = "import asyncio; loop = asyncio.new_event_loop(); loop.close(); loop.call_soon(print)"
        job = self.scripted(code, reward={"path": lambda response: exec(response), "on_error": "zero"})  # noqa: S102
        self.assertEqual(rewards(job.play(ROWS[:1])), [0, 0])


class LimitTest(ObjectTest):
    def test_a_written_limit_ends_an_awaited_call(self):
        tasks = set()

        async def look(word: str):
            tasks.add((asyncio.current_task(), asyncio.current_task().cancelling()))
            await asyncio.Event().wait()

        def late(completions):
            return [sum(m["role"] == "tool" for m in messages) for messages in completions]

        for keys in ({"python": {"limit": "200ms"}}, {"env": {"limits": {"call_time": "200ms"}}}):
            tasks.clear()
            job = self.with_tools(tools=[look], reward=late, search={"size": 1}, **keys)
            self.assertEqual(rewards(job.play(ROWS[:1])), [2])
            self.assertEqual([cancelling for _, cancelling in tasks], [0])

    def test_a_long_wait_names_the_call(self):
        judge = cell("import asyncio\nasync def judge(response):\n    await asyncio.Event().wait()")["judge"]
        job = self.job(tasks=ROWS, reward=judge)
        guest = sys.modules[type(job._link.connections[-1].worker).__module__]
        self.enterContext(unittest.mock.patch.object(sys.modules[guest.Call.__module__], "LONG_WAIT", 0.05))

        def is_named():
            with self.assertRaises(TimeoutError) as late:
                job.batch(1, timeout=0.2)
            return "The oldest open call is judge (<stdin>:3)" in str(late.exception)

        wait_until("the error and a warning name it", lambda: is_named() and "judge (<stdin>:3)" in str(job.warnings()))
