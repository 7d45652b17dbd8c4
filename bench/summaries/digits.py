"""Answers each of 41 replies with 720 random digits. For Qwen3 and the embedded model, each digit is a token."""

import random


class Game:
    def reset(self, question: str) -> None:
        self.left = 41
        self.random = random.Random(question)

    def step(self, reply: str) -> tuple[str, float, bool]:
        self.left -= 1
        return "".join(self.random.choices("0123456789", k=720)), 0.0, self.left == 0
