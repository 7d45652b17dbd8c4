"""The calculator of the quickstart. Each result comes with its picture."""

import re

from drawing import draw
from PIL import Image


def calculate(expression: object) -> str:
    match = re.fullmatch(r"(-?\d{1,9})([-+*])(-?\d{1,9})", str(expression))
    if not match:
        return "one + - or * of two integers, such as 3*4"
    left, right = int(match[1]), int(match[3])
    return str({"+": left + right, "-": left - right, "*": left * right}[match[2]])


class Sums:
    def reset(self, truth: dict[str, int], **row: object) -> None:
        self.answer = truth["answer"]
        self.reward = 0.0

    def calculator(self, expression: str) -> list[str | Image.Image]:
        """One operation on two integers."""
        result = calculate(expression)
        return [result, draw(result)]

    def submit(self, answer: int) -> str:
        """Give the answer."""
        self.reward = float(answer == self.answer)
        self.done = True
        return "done"

    def get_reward(self) -> float:
        return self.reward
