"""The environment of the agent batch, which focus and the plain loop both play."""

import asyncio
import random
import time


class Game:
    """A tool takes `wait` seconds at the median, and prints about `size` digits, each of which is a token.

    All clients get the same sizes and waits. A game that has ended adds a line to the file `clock`, with the times of
    its start and its end, so the start of a client's program is no part of the batch.
    """

    def reset(self, number: int, turns: int, size: int, wait: float, clock: str) -> None:
        self.draw, self.began = random.Random(number), time.time()
        self.left, self.size, self.wait, self.clock = turns, size, wait, clock

    async def step(self, reply: str) -> tuple[str, float, bool]:
        await asyncio.sleep(self.wait * min(10, self.draw.lognormvariate(0, 1)))
        self.left -= 1
        if not self.left:
            with open(self.clock, "a") as file:  # noqa: ASYNC230 - one short line
                file.write(f"{self.began} {time.time()}\n")
            return "", len(reply) % 2, True
        digits = round(self.size * self.draw.uniform(0.25, 1.75))
        return str(self.draw.randrange(10 ** (digits - 1), 10**digits)), 0, False
