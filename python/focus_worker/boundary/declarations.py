"""Reads what a user has declared of a function, through the wrappers around it."""

from __future__ import annotations

import functools
from typing import Any

from .hints import layers_of


class Guesses:
    """The warnings about what the code of a reward or an environment leaves undeclared. Each is sent once."""

    def __init__(self) -> None:
        self.texts: list[str] = []
        self.sent = 0

    def add(self, text: str) -> None:
        if text and text not in self.texts:
            self.texts.append(text)

    def news(self) -> dict[str, list[str]]:
        """Returns the part of an answer that has the new warnings."""
        new = self.texts[self.sent :]
        self.sent = len(self.texts)
        return {"guesses": new} if new else {}


def bound_keywords(function: Any) -> set[str]:
    """Returns the keywords that functools.partial has bound. No column takes their place."""
    return {name for one in layers_of(function) if isinstance(one, functools.partial) for name in one.keywords}
