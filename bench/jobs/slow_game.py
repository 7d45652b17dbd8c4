"""A tool that takes 2 simulated seconds at the median, and prints 100 to 800 tokens. The plain loop of `focus bench` plays the same."""

import asyncio
import random


class Game:
    def reset(self, turns: int, speed: float) -> None:
        self.left, self.speed = turns + random.randint(-5, 5), speed

    async def step(self, reply: str) -> tuple[str, float, bool]:
        await asyncio.sleep(min(60, random.lognormvariate(0.7, 1)) / self.speed)
        self.left -= 1
        digits = str(random.randrange(10**799, 10**800))[: random.randint(100, 800)]
        return digits, float(self.left == 0 and len(reply) % 2), self.left == 0
