"""The random numbers of calls that take turns. Generators with the same seeds are the oracle."""

import asyncio
import random
import unittest
from collections.abc import Callable
from typing import Any

from focus_worker.methods.dialogue import Dialogue
from focus_worker.runtime.calls import FRAME, Randomness

SEEDS = (2**40 + 7, 8)


class Draws(unittest.TestCase):
    def check_pieces(self, draw: Callable[[], float], oracle: Callable[[int], Any]) -> None:
        for counts in ([0, 0, 2, 0, 1], [1, 0, 700, 1]):
            calls = [(Randomness(seed), oracle(seed)) for seed in SEEDS]
            for count in counts:
                for randomness, own in calls:
                    randomness.put()
                    self.assertEqual([draw() for _ in range(count)], [own.random() for _ in range(count)], counts)
                    randomness.save()

    def test_the_pieces_of_a_call_go_on_with_its_numbers(self) -> None:
        self.check_pieces(random.random, random.Random)

    def test_a_task_that_outlives_its_method_goes_on_with_its_numbers(self) -> None:
        drawn, tasks = [], []

        async def background() -> None:
            drawn.append(random.random())

        async def method() -> dict[str, Any]:
            tasks.append(asyncio.create_task(background()))
            drawn.append(random.random())
            return {}

        async def main() -> None:
            frame = {"id": 1, "op": "begin", "limit": 60, "seed": 8, "blocked": 0.0}
            FRAME.set(frame)
            await Dialogue(frame).start(method())
            await asyncio.gather(*tasks)

        asyncio.run(main())
        own = random.Random(8)
        self.assertEqual(drawn, [own.random(), own.random()])
