"""Carries values between the reply and the checker. python.go puts this text before reply.py and checker.py."""

import json
import os
import sys
from collections import deque
from collections.abc import Callable
from io import BufferedReader, BufferedWriter

TYPE_CHECKING = False  # importing typing would slow each start
if TYPE_CHECKING:
    from typing import Any

COLLECTIONS = {"list": list, "tuple": tuple, "set": set, "frozenset": frozenset, "deque": deque}
# The results of Mbpp/255 would take gigabytes and minutes to copy.
MAX_COPIED_ENTRIES = 1_000_000


def encode(value: "Any") -> "Any":
    """Returns a value as JSON can hold it. What is no data arrives as an object that is equal to nothing.

    A subclass becomes its base. So an int whose __eq__ always returns True arrives as an ordinary int.
    """
    kind = type(value)
    if value is None or isinstance(value, (bool, float, str)):
        return value
    if isinstance(value, int):
        # Large integers go as hex, which Python converts in linear time. Decimal digits take quadratic time.
        return value if value.bit_length() < 64 else ["int", hex(value)]
    for name, collection in COLLECTIONS.items():
        if isinstance(value, collection):
            return [name, [encode(entry) for entry in value]]
    if isinstance(value, dict):
        return ["dict", [[encode(key), encode(entry)] for key, entry in value.items()]]
    if isinstance(value, (bytes, bytearray)):
        return ["bytes", value.hex()]
    if isinstance(value, complex):
        return ["complex", [value.real, value.imag]]
    if isinstance(value, range):
        return ["range", [value.start, value.stop, value.step]]
    # These types are known by their names, because importing their modules would slow each start.
    if kind.__module__ in ("decimal", "fractions") and kind.__name__ in ("Decimal", "Fraction"):
        return [kind.__name__, str(value)]
    if kind.__module__ == "numpy" and hasattr(value, "tolist"):
        return encode(value.tolist())
    return ["other", None]


def decode(data: "Any") -> "Any":
    """Undoes encode. It makes only the types that are named here, whatever the data says."""
    if data is None or isinstance(data, (int, float, str)):
        return data
    name, content = data
    if name in COLLECTIONS:
        return COLLECTIONS[name]([decode(entry) for entry in content])
    if name == "dict":
        return {decode(key): decode(entry) for key, entry in content}
    makers: dict[str, Callable[[], Any]] = {
        "int": lambda: int(content, 16),
        "bytes": lambda: bytes.fromhex(content),
        "complex": lambda: complex(*content),
        "range": lambda: range(*content),
        "Decimal": lambda: __import__("decimal").Decimal(content),
        "Fraction": lambda: __import__("fractions").Fraction(content),
        "other": object,
    }
    return makers[name]()


def is_copied_exactly(value: "Any", seen: "set[int]") -> bool:
    """Reports whether no test can tell a value from its copy. `seen` has the lists, sets and dicts that were met before."""
    kind = type(value)
    if value is None or kind in (bool, int, str, bytes, range):
        return True
    if kind in (float, complex):
        return bool(value == value)  # noqa: PLR0124 - a list with nan is equal to itself, but not to its copy
    if kind not in (tuple, list, set, frozenset, dict) or id(value) in seen:
        return False
    if kind is not tuple:
        seen.add(id(value))
    if kind in (set, frozenset) and list(kind(list(value))) != list(value):
        return False
    entries = [*value, *value.values()] if kind is dict else value
    return all(is_copied_exactly(entry, seen) for entry in entries)


class Copies:
    """Remembers the values that have a copy in the other sandbox."""

    def __init__(self) -> None:
        self.values: list[tuple[Any, Any]] = []
        self.room = MAX_COPIED_ENTRIES

    def encode(self, value: "Any") -> "Any":
        """Encodes a value to send. It raises, and the copies are then unfaithful, if that fails or the value is too large."""
        self.values.append((object(), None))
        entries = [value]
        for entry in entries:
            if type(entry) in (tuple, list, set, frozenset, dict):
                self.room -= len(entry)
                if self.room < 0:
                    raise MemoryError
                entries += entry.items() if type(entry) is dict else entry
        data = encode(value)
        self.values[-1] = (value, data)
        return data

    def decode(self, data: "Any") -> "Any":
        value = decode(data)
        self.values.append((value, data))
        return value

    def are_faithful(self) -> bool:
        """Reports whether each copy was exact, and no value has been changed since."""
        try:
            return all(is_copied_exactly(value, set()) and encode(value) == data for value, data in self.values)
        except RecursionError:
            return False


def connect() -> "tuple[BufferedReader, BufferedWriter]":
    """Takes standard input and output for the lines to and from focus, so that print and input do not disturb them."""
    reader = open(os.dup(0), "rb")  # noqa: SIM115 - it ends with the process
    writer = open(os.dup(1), "wb")  # noqa: SIM115 - it ends with the process
    nothing = os.open(os.devnull, os.O_RDWR)
    os.dup2(nothing, 0)
    os.dup2(nothing, 1)
    return reader, writer


def send_ready(stream: BufferedWriter) -> None:
    """Tells focus that Python has started. Any end before this line is not the fault of the reply."""
    stream.write(b"ready\n")
    stream.flush()


def send(stream: BufferedWriter, prefix: str, data: "object") -> None:
    stream.write((prefix + json.dumps(data) + "\n").encode())
    stream.flush()


sys.setrecursionlimit(10_000)
