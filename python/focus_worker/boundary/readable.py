"""Writes any value as the text that the model reads: whole, and without a memory address.

1. A value keeps the text that Python prints for it, if that has all of its data.
2. Otherwise its data takes its place. That holds for containers, iterators, and the classes in tables.py.
3. An object with its own `__str__` or `__repr__` has its author's text. focus never adds an attribute to that.
4. Any other value is unreadable. The model reads the name of its type, and focus decides whether the job stops.
"""

from __future__ import annotations

import collections
import datetime
import io
import itertools
import operator
import re
import types
from collections.abc import AsyncIterator, Callable, Collection, Iterator, Mapping, MappingView, Sequence
from collections.abc import Set as AbstractSet
from typing import Any

from .forms import is_data, name_of, refusal
from .tables import LAZY, conversion_of, has_no_rows, shows_all, unabridged
from .values import SCALARS

# Some reprs have further words after the address, as in <code object f at 0x7f…, file "a.py">.
ADDRESS = re.compile(r"(?: at | @ )0x[0-9a-fA-F]{6,}(?=.{0,200}>)")
MAX_ITEMS = 100_000  # that the iterators in one value may yield, because one can be endless
CUT = f"<cut after {MAX_ITEMS} items>"
CONTAINERS = (dict, list, tuple, set, frozenset, collections.deque, collections.UserList, MappingView, Mapping)
ADVICE = "Return a text or data, or give the class a method __str__"

# These have the functions that have returned a readable value, and what focus does not know yet; see `values` in wire.md.
READABLE: set[str] = set()
NEWS: dict[str, str] = {}


class Verbatim(str):
    """A text that a container prints without quotes."""

    __slots__ = ()
    __repr__ = str.__str__


class Reader:
    """Writes the parts of one value, and remembers the first type that cannot be read."""

    def __init__(self) -> None:
        self.unreadable = ""
        self.items_left = MAX_ITEMS
        self.enclosing: set[int] = set()

    def text(self, value: object) -> str:
        try:
            return str(value if is_data(value) else self.whole(value, str))
        except RecursionError:
            return self.named(value)

    def whole(self, value: Any, show: Callable[[object], str] = repr) -> object:
        """Returns the value itself if `show` prints all of it, and otherwise what takes its place."""
        if type(value) in SCALARS or type(value) in (bytes, bytearray):
            return value
        if id(value) in self.enclosing:  # Python prints a container within itself in the same way
            return Verbatim("{...}" if isinstance(value, dict) else "[...]" if isinstance(value, list) else "...")
        self.enclosing.add(id(value))
        try:
            return self.of_class(value, show)
        finally:
            self.enclosing.remove(id(value))

    def of_class(self, value: Any, show: Callable[[object], str]) -> object:
        printer = printer_of(value, show)
        package = str(printer.__module__).partition(".")[0]
        if convert := conversion_of(value, package):
            data = convert(value)
            if convert in LAZY:
                return self.whole(data)
            whole, text = self.whole(data), show(value)
            return value if whole is data and not has_address(text, data) and shows_all(text, data) else whole
        if printer is object and printer_of(value, str) is not object:
            return Verbatim(self.of_class(value, str))  # a list would print the address of an object with only __str__
        if package in ("builtins", "collections") and printer is not object and isinstance(value, CONTAINERS):
            return self.of_container(value)
        if isinstance(value, (str, bytes)):
            return value
        if isinstance(value, (io.StringIO, io.BytesIO)):
            return value.getvalue()
        if isinstance(value, io.IOBase):
            return self.named(value)
        return self.of_object(value, show, printer)

    def of_container(self, value: Any) -> object:
        is_mapping = isinstance(value, Mapping)
        items = [part for pair in value.items() for part in pair] if is_mapping else list(value)
        parts = [self.whole(item) for item in items]
        # A defaultdict prints its function too.
        factory = repr(getattr(value, "default_factory", None))
        if all(map(operator.is_, parts, items)) and not ADDRESS.search(factory):
            return value
        if is_mapping:
            pairs = (f"{key!r}: {item!r}" for key, item in itertools.batched(parts, 2))
            return Verbatim(f"{{{', '.join(pairs)}}}")
        if isinstance(value, AbstractSet) and not isinstance(value, MappingView):
            return sorted(parts, key=repr)  # the order of a set of objects depends on their addresses
        return tuple(parts) if isinstance(value, tuple) else parts

    def of_object(self, value: Any, show: Callable[[object], str], printer: type) -> object:
        """Reads an object by its own text, in which a field such as `rows=[…]` of a dataclass is a value of its own."""
        text = rest = own = show(value)
        for name, item in fields_in(own, value):
            if (printed := f"{name}={item!r}") in rest:
                rest = rest.replace(printed, "", 1)
                text = text.replace(printed, f"{name}={self.whole(item)!r}", 1)
        if not ADDRESS.search(rest) and printer is not object:
            text = unabridged(show, value) if text == own else text
            return value if text == own else Verbatim(text)
        if (data := self.contents(value)) is not None:
            return self.whole(data)
        name = self.named(value)
        return name if printer is object else Verbatim(ADDRESS.sub("", text))

    def contents(self, value: Any) -> object:
        """Returns the data of an object that prints none, or None if it is of no known kind."""
        if has_no_rows(value):
            return []
        if isinstance(value, Iterator):
            items = list(itertools.islice(value, self.items_left + 1))
            is_cut = len(items) > self.items_left
            self.items_left = max(0, self.items_left - len(items))
            return [*items[:-1], Verbatim(CUT)] if is_cut else items
        if isinstance(value, memoryview):
            return value.tobytes()
        if isinstance(value, Mapping):
            return dict(value)
        if isinstance(value, (Sequence, AbstractSet)):
            return list(value)
        if isinstance(value, (datetime.datetime, datetime.time)):  # its time zone has printed an address
            return value.isoformat()
        if isinstance(value, BaseException):
            return Verbatim(error_text(value))
        # These are the names that a cursor has by PEP 249.
        if hasattr(type(value), "fetchall") and hasattr(value, "description"):
            return value.fetchall()
        return None

    def named(self, value: object) -> Verbatim:
        """Returns what the model reads of an unreadable value."""
        self.unreadable = self.unreadable or type(value).__name__
        return Verbatim(f"<{type(value).__name__} object>")

    def report(self, name: str, advice: str = ADVICE) -> None:
        """Tells focus whether a function has returned a readable value, unless it has done so before."""
        complaint = self.unreadable and (
            f"{name} returned a value with an object of the class {self.unreadable}, which the model cannot read. "
            f"It has returned no readable value so far. {advice}"
        )
        report(name, complaint)

    def require(self, function: object, place: str) -> None:
        """Stops the job for an unreadable value that no reply of the model can have caused."""
        if self.unreadable:
            value = Verbatim(f"an object of the class {self.unreadable}, which the model cannot read,")
            raise refusal(name_of(function), place, value, ADVICE)


def report(name: str, complaint: str) -> None:
    """Tells focus of a value, unless the function has returned a good one before. A good one has no complaint."""
    if name not in READABLE:
        NEWS[name] = complaint
        if not complaint:
            READABLE.add(name)


def news() -> dict[str, str]:
    """Returns the reports that focus does not know yet, and counts them as known."""
    return dict(NEWS.popitem() for _ in range(len(NEWS)))


async def items_of(generator: AsyncIterator[object]) -> Iterator[object]:
    """Returns the items of an async generator, with one more than a Reader takes if it has that many."""
    items = []
    async for item in generator:
        items.append(item)
        if len(items) > MAX_ITEMS:
            break
    return iter(items)


def error_text(error: BaseException) -> str:
    """Returns the message of an exception for the model."""
    return ADDRESS.sub("", unabridged(str, error))


def has_address(text: str, data: object) -> bool:
    """Says whether a text has an address that is no part of its data, as the output of a debugger would be."""
    return bool(ADDRESS.search(text)) and len(ADDRESS.findall(text)) > len(ADDRESS.findall(repr(data)))


def printer_of(value: object, show: Callable[[object], str]) -> type:
    """Returns the class whose method writes the text of a value."""
    bases = type(value).__mro__
    if show is str and (printer := next(base for base in bases if "__str__" in vars(base))) is not object:
        return printer
    return next(base for base in bases if "__repr__" in vars(base))


def fields_in(text: str, value: object) -> Iterator[tuple[str, object]]:
    """Yields the attributes that a text names, as that of a dataclass, a named tuple or a pydantic model does."""
    kind = type(value)
    slots = [
        name for base in kind.__mro__ for name, one in vars(base).items() if type(one) is types.MemberDescriptorType
    ]
    named: Collection[str] = getattr(kind, "_fields", ()) if isinstance(value, tuple) else ()
    for name in dict.fromkeys([*getattr(value, "__dict__", ()), *slots, *named]):
        if f"{name}=" in text and hasattr(value, name):
            yield name, getattr(value, name)
