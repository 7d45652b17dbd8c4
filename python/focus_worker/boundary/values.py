"""Converts the flags and numbers of the user's code to Python's own, and stores its state from one call to the next."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

TUPLE = "<focus: tuple>"  # the only key of the JSON object that stands for a tuple
SCALARS = frozenset({str, int, float, bool, type(None)})


def native(value: Any) -> Any:
    """Turns one boolean or number of NumPy or torch into Python's. Any other value stays, also an array of length 1."""
    return value.item() if hasattr(type(value), "item") and getattr(value, "ndim", None) == 0 else value


def plain(value: object) -> Any:
    """Turns arrays and numbers of NumPy and torch, tuples and generators into lists and numbers."""
    if hasattr(value, "tolist"):
        return value.tolist()
    return list(value) if isinstance(value, (tuple, range, Iterator)) else value


def read_state(text: str) -> Any:
    """Returns the state that a StoredState has written."""
    if TUPLE not in text:
        return json.loads(text)
    return json.loads(text, object_hook=lambda found: tuple(found[TUPLE]) if TUPLE in found else found)


class StoredState:
    """The state of a manager or an estimator as JSON. What JSON cannot hold raises TypeError or ValueError."""

    def __init__(self, state: object) -> None:
        self.changes: set[str] = set()
        try:
            self.text = json.dumps(self.as_json(state), allow_nan=False)
        except RecursionError:
            raise ValueError("it contains itself, or is nested too deeply") from None

    def as_json(self, value: object) -> object:
        if type(value) in SCALARS:
            return value
        if isinstance(value, dict):
            self.note_change(value, dict)
            return {self.as_key(key): self.as_json(inner) for key, inner in value.items()}
        # As a list, the position (1, 2) would equal no position in the next call.
        if isinstance(value, tuple):
            self.note_change(value, tuple)
            return {TUPLE: list(map(self.as_json, value))}
        if isinstance(value, list):
            self.note_change(value, list)
            return list(map(self.as_json, value))
        value = native(value)
        for kind in (bool, int, float, str):
            if isinstance(value, kind):
                self.note_change(value, kind)
                break
        return value

    def as_key(self, key: object) -> object:
        # The key 1 would come back as "1", and state.get(1, 0) would begin anew in each call.
        if not isinstance(key, str):
            raise TypeError(f"the key {key!r} is no text: use texts as its keys")
        if key == TUPLE:
            raise ValueError(f"focus itself uses the key {key!r}: choose another one")
        return self.as_json(key)

    def note_change(self, value: object, becomes: type) -> None:
        """Adds a text, which stops the job, if the next call gets a value as another type than it has."""
        kind = type(value)
        # The result of c.ask is meant to be kept as a text.
        if kind is not becomes and not kind.__module__.startswith("focus_rollouts."):
            own, stored = kind.__name__, becomes.__name__
            advice = f"Store a plain {stored}, and convert it where you read it"
            self.changes.add(f"the next call gets each {own} in the state as a plain {stored}. {advice}")
