"""Notices a method that keeps the data of one rollout in an object which serves all of them."""

from __future__ import annotations

from collections import deque
from typing import Any

from .blame import fatal
from .methods import definition_of


class Unshared:
    """Watches objects. With `self.steps += 1`, rows would depend on which rollouts share a worker, without any error."""

    def __init__(self, objects: list[Any]) -> None:
        self.objects = [one for one in objects if one is not None]
        self.renew()

    def renew(self) -> None:
        self.attributes = attributes_of(self.objects)

    def check(self, function: Any, advice: str) -> None:
        """Stops the job if an attribute has changed."""
        if self.objects and (changed := attributes_of(self.objects) ^ self.attributes):
            name, _ = min(changed)
            raise fatal(
                f"{definition_of(function)}: self.{name} has changed, but one object serves all rollouts. {advice}, and a cache in a global variable"
            )


def plain_data(value: Any, depth: int = 8) -> Any:
    """Returns a copy of the numbers, texts and containers in a value. Any other object, such as a client, counts as None."""
    if isinstance(value, (str, int, float)):
        return value
    if depth and isinstance(value, dict):
        return {key: plain_data(inner, depth - 1) for key, inner in value.items()}
    if depth and isinstance(value, (list, tuple, set, deque)):
        return [plain_data(inner, depth - 1) for inner in value]
    return None


def attributes_of(shared: list[Any]) -> set[tuple[str, str]]:
    """Returns the plain data in some objects and in their classes, by name."""
    found = set()
    for one in shared:
        for holder in (one, *type(one).__mro__[:-1]):
            for name, value in getattr(holder, "__dict__", {}).items():
                if not name.startswith("__") and (data := plain_data(value)) is not None:
                    found.add((name, data if isinstance(data, str) else repr(data)))
    return found
