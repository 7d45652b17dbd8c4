"""Notices a method that keeps the data of one rollout in an object which serves all of them.

Small data is compared after each call. Large data is compared after the calls 1, 2, 4 and so on, and when focus sends
`verify`, which it does before it stores a group.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from ..runtime.blame import fatal
from ..runtime.calls import Call
from ..runtime.contents import CONTAINERS, Contents
from .loading import definition_of

if TYPE_CHECKING:
    from collections.abc import Callable

DEPTH = 8  # containers that are nested deeper are not compared
MAX_ITEMS = 1000  # the most items that are compared after each call; the smallest attributes are taken first
PLAIN = (str, int, float, *CONTAINERS)


class Attribute:
    """A snapshot of the plain data in one attribute of the user's object."""

    def __init__(self, value: object) -> None:
        self.value = value
        self.text = text_of(value)
        self.contents = Contents(value, DEPTH)
        self.is_large = False

    def is_intact(self, value: object) -> bool:
        return value is self.value and self.contents.is_intact()

    def equals(self, value: object) -> bool:
        """Says whether a value has the plain data of the snapshot.

        Other objects in it, such as a client, may differ.
        """
        if self.is_intact(value):
            return True
        if text_of(value) != self.text:
            return False
        self.value = value
        self.contents = Contents(value, DEPTH)
        return True

    def seems_equal(self, value: object) -> bool:
        """Is a quick form of `equals`, in which a large container counts as unchanged if it has kept its length."""
        return self.is_large and value is self.value and self.contents.has_same_length() or self.equals(value)


class Unshared:
    """Stops the job if a method changes its own object.

    With `self.steps += 1`, the rows would silently depend on which rollouts share a worker.
    """

    def __init__(self, objects: list[object]) -> None:
        self.objects = [one for one in objects if one is not None]
        self.attributes: dict[tuple[int, str], Attribute] = {}  # by the id of the object or class, and the name
        self.calls = 0
        self.has_large = False
        self.unverified = False  # a call has ended since the large data was last compared
        self.changed = ""  # the name of the first attribute that was found changed
        self.last: tuple[Any, str] = (None, "")  # the function of the last check, and the advice for it
        self.renew()

    def renew(self) -> None:
        """Takes a new snapshot of the objects, which later calls are compared with."""
        self.catch_up()
        known = self.attributes
        self.attributes = {
            key: known[key] if key in known and known[key].is_intact(value) else Attribute(value)
            for key, value in self.present()
        }
        items = 0
        for attribute in sorted(self.attributes.values(), key=lambda one: len(one.contents.items)):
            items += len(attribute.contents.items)
            attribute.is_large = items > MAX_ITEMS
        self.has_large = items > MAX_ITEMS

    def present(self) -> Iterator[tuple[tuple[int, str], object]]:
        """Yields the attributes of the objects and of their classes that are plain data.

        A client, for example, is none.
        """
        for one in self.objects:
            for holder in (one, *type(one).__mro__[:-1]):
                for name, value in list(getattr(holder, "__dict__", {}).items()):
                    if isinstance(value, PLAIN) and not name.startswith("__"):
                        yield (id(holder), name), value

    def check(self, function: Callable[..., object], advice: str) -> None:
        """Stops the job if an attribute has changed. In large data, only `verify` is sure to find that."""
        if not self.objects:
            return
        self.last = (function, advice)
        self.calls += 1
        is_power_of_two = self.calls & (self.calls - 1) == 0
        # If the user's training script can run unannounced, a later comparison could not tell who has made a change.
        may_wait = Call.guard is None or Call.guard.hears_of_pauses()
        self.unverified = self.has_large and may_wait and not is_power_of_two
        self.compare()
        self.refuse_change()

    def catch_up(self) -> None:
        """Compares the large data, if a call may have changed it. The next `check` or `verify` reports a change."""
        if self.unverified:
            self.unverified = False
            self.compare()

    def verify(self) -> None:
        """Stops the job if any call so far has changed an attribute."""
        self.catch_up()
        self.refuse_change()

    def compare(self) -> None:
        same = Attribute.seems_equal if self.unverified else Attribute.equals
        now = dict(self.present())
        names = [key[1] for key, known in self.attributes.items() if key in now and not same(known, now[key])]
        names += [key[1] for key in self.attributes.keys() - now.keys()]
        names += [key[1] for key in now.keys() - self.attributes.keys() if not self.had(key[1], now[key])]
        self.changed = self.changed or min(names, default="")

    def had(self, name: str, value: object) -> bool:
        """Says whether a new attribute only repeats one of a class, as after `self.limit = max(self.limit, 1)`."""
        return any(key[1] == name and known.text == text_of(value) for key, known in self.attributes.items())

    def refuse_change(self) -> None:
        if self.changed:
            function, advice = self.last
            raise fatal(
                f"{definition_of(function)}: self.{self.changed} has changed, but one object serves all rollouts. {advice}, and a cache in a global variable"
            )


def plain_data(value: object, depth: int = DEPTH) -> Any:
    """Returns a copy of the numbers, texts and containers in a value.

    Any other object, such as a client, counts as None.
    """
    if isinstance(value, (str, int, float)):
        return value
    if depth and isinstance(value, dict):
        return {key: plain_data(inner, depth - 1) for key, inner in value.items()}
    if depth and isinstance(value, (list, tuple, set, deque)):
        return [plain_data(inner, depth - 1) for inner in value]
    return None


def text_of(value: object) -> str:
    return value if isinstance(value, str) else repr(plain_data(value))
