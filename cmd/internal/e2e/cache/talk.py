"""An environment whose conversations share nothing after their first reply."""

import random


class Talk:
    def reset(self, turns: int) -> None:
        self.left = turns

    def step(self, reply: str) -> tuple[str, float, bool]:
        self.left -= 1
        return " ".join(random.choices("123456789", k=64)), float(self.left == 0), self.left == 0
