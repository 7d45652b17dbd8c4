"""An environment as TRL's environment_factory takes it: its public methods are the tools."""

import asyncio
import random
from typing import Literal, Optional


class Game:
    def reset(self, top=10, **row):
        self.secret, self.tries = random.randint(1, top), 0
        return f"I think of a number from 1 to {top}."

    def guess(self, number: int, mood: Optional[str] = None) -> str:
        """Compares a number with the secret one.

        Args:
            number: The number that you guess,
                as digits.
            mood (str, optional): How you feel.
        """
        self.tries += 1
        self.won = number == self.secret
        return "Yes!" if self.won else f"{'More' if number < self.secret else 'Less'}. Luck: {random.random()}"

    async def hint(self, kind: Literal["parity", "size"], numbers: list[int] = []):
        """Gives a hint."""
        await asyncio.sleep(0.001)
        if kind == "size":
            raise ValueError("no hints about the size")
        return "even" if self.secret % 2 == 0 else "odd"

    def get_reward(self):
        return 1.0 if self.won else 0.0


class Shared:
    """Its copies share one list, so they are no copies."""

    tools = ["write"]

    notes: list = []

    def reset(self, **row):
        return None

    def write(self, text: str):
        self.notes.append(text)
        return len(self.notes)


class Generator:
    """A generator cannot be copied."""

    tools = ["next"]

    def reset(self, **row):
        self.numbers = (n for n in range(10))

    def next(self):
        return next(self.numbers)
