"""Draws the training sequences of typical jobs. The seed chooses their ids, and each length within ± 30 %."""

import random
from typing import Any

import words
from focus_rollouts import Row


class Sequences:
    """Each method returns the sequences of one job.

    scale: multiplies all lengths.
    """

    def __init__(self, seed: int, vocabulary: int, scale: float) -> None:
        self._random, self._vocabulary, self._scale = random.Random(seed), vocabulary, scale

    def nothing_shared(self) -> list[Row]:
        return [self.row(self.ids(500), self.ids(1500)) for _ in range(8)]

    def long_prompt(self) -> list[Row]:
        prompt = self.ids(5000)
        return [self.row(prompt, self.ids(600)) for _ in range(8)]

    def tree(self) -> list[Row]:
        """Two rollouts, which each fork in two places."""
        prompt = self.ids(1000)
        rows = []
        for _ in range(2):
            trunk = self.ids(2000)
            for _ in range(2):
                branch = trunk + self.ids(1000)
                rows += [self.row(prompt, branch + self.ids(1000)) for _ in range(2)]
        return rows

    def rewritten_history(self) -> list[Row]:
        """Each turn is a sequence, because later turns see only a part of its reply."""
        history = self.ids(500)
        rows = []
        for _ in range(12):
            rows.append(self.row(history, self.ids(300)))
            history = history + self.ids(500)
        return rows

    def ids(self, about: int) -> list[int]:
        count = max(2, round(about * self._scale * self._random.uniform(0.7, 1.3)))
        return self._random.choices(range(words.FIRST_WORD, self._vocabulary), k=count)

    def row(self, prompt: list[int], reply: list[int]) -> Row:
        length = len(prompt) + len(reply)
        row: Any = {
            "valid": 1,
            "temperature": 1.0,
            "token_ids": prompt + reply,
            "loss_mask": [0] * len(prompt) + [1] * len(reply),
            "logprobs": [0.0] * length,
            "anchor_logprobs": None,
            "advantages": [self._random.gauss()] * length,
            "weights": [1.0] * length,
        }
        return row  # type: ignore[no-any-return]
