"""Collects the warnings about what a user's code leaves undeclared, and reads the keywords that a function has bound."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, TypedDict

from .hints import layers_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    class NewGuesses(TypedDict, total=False):
        """The part of an answer that has warnings."""

        guesses: Sequence[str] | None


class Guesses:
    """The warnings about what the code of a reward or an environment leaves undeclared. Each is sent once."""

    def __init__(self) -> None:
        self.texts: list[str] = []
        self.sent = 0

    def add(self, text: str) -> None:
        if text and text not in self.texts:
            self.texts.append(text)

    def news(self) -> NewGuesses:
        """Returns the warnings that have not been sent yet, and counts them as sent."""
        new = self.texts[self.sent :]
        self.sent = len(self.texts)
        return {"guesses": new} if new else {}


def bound_keywords(function: object) -> set[str]:
    """Returns the keywords that functools.partial has bound. No column takes their place."""
    return {name for one in layers_of(function) if isinstance(one, functools.partial) for name in one.keywords}
