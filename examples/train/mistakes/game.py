"""A long task with silent mistakes. Each turn shows a symbol, and the reply is one letter.

A decisive symbol has one right letter, and any reply will do for the others. One wrong letter makes the reward 0.
"""

import mmap
import random
from typing import Any

TURNS, DECISIVE_TURNS = 32, 12
LETTERS = "abcd"
SYMBOLS = [f"{n:02}" for n in range(96)]
RIGHT = {symbol: LETTERS[n % len(LETTERS)] for n, symbol in enumerate(SYMBOLS[:36])}

counters: dict[str, memoryview] = {}


class Game:
    def __init__(self, counter: str) -> None:
        """Takes a file of 8 bytes, in which the only worker counts the steps that really ran."""
        if counter not in counters:
            with open(counter, "r+b") as file:
                counters[counter] = memoryview(mmap.mmap(file.fileno(), 8)).cast("Q")
        self.counter = counter

    def reset(self, symbols: str) -> None:
        self.left = symbols.split()[1:]  # the prompt shows the first

    def step(self, reply: str) -> tuple[str, float, bool]:
        counters[self.counter][0] += 1
        return (self.left.pop(0), 0.0, False) if self.left else ("", 0.0, True)


def score(completion: list[dict[str, Any]], symbols: str, wrong: float = 0) -> dict[str, int]:
    """Names the first mistake. With the probability `wrong`, it names any other turn."""
    replies = [message["content"] for message in completion if message["role"] == "assistant"]
    mistakes = [
        turn
        for turn, (symbol, reply) in enumerate(zip(symbols.split(), replies, strict=True))
        if RIGHT.get(symbol, reply) != reply
    ]
    if not mistakes:
        return {"score": 1}
    chance = random.Random(f"{symbols} {replies}")
    shift = chance.randrange(1, TURNS) if chance.random() < wrong else 0
    return {"score": 0, "mistake_turn": (mistakes[0] + shift) % TURNS}


def tasks(chance: random.Random, count: int) -> list[list[str]]:
    """Returns the symbols of each task. None comes twice in a task, so a reply cannot be copied from an earlier turn."""
    decisive, others = list(RIGHT), SYMBOLS[len(RIGHT) :]
    return [
        chance.sample(chance.sample(decisive, DECISIVE_TURNS) + chance.sample(others, TURNS - DECISIVE_TURNS), TURNS)
        for _ in range(count)
    ]


def demonstration(chance: random.Random, symbols: list[str], noise: float = 0) -> list[str]:
    """Returns right replies, of which the share `noise` is replaced by any letter."""
    return [
        RIGHT[symbol] if symbol in RIGHT and chance.random() >= noise else chance.choice(LETTERS) for symbol in symbols
    ]
