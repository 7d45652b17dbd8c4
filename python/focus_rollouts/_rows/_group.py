"""A group of a batch. Its rows become Python objects only if somebody reads them, which takes eight times the memory."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Protocol, Self, cast

from ..row import Row

type Sequences = Iterable[Row] | Iterable[Iterable[Row]]
"""Training sequences, or groups of them, such as a `Batch`."""


class Source(Protocol):
    """The rows of a group in Arrow's form."""

    def __len__(self) -> int: ...
    def rows(self) -> list[Row]: ...
    def views(self) -> list[Row]: ...


class _Unread:
    """Holds the place of a row. Only code in C that bypasses the methods of a `Group` sees it, and then fails."""

    def __repr__(self) -> str:
        return "<a training sequence that nobody has read: pass list(group)>"


class Group(list[Row]):
    """The training sequences of one task in a `Batch`, as a list of `Row`. They become Python objects when you first read one.

    rows: The training sequences.
    figures: After `Job.play` across updates, a text with all that `Job.record_step` needs of the group. A checkpoint can keep it.
    """

    def __init__(self, rows: Iterable[Row] = (), figures: str = "") -> None:
        super().__init__(rows)
        self.figures = figures
        self._source: Source | None = None

    @classmethod
    def _unread(cls, source: Source, figures: str) -> Self:
        group = cls([cast(Row, _Unread())] * len(source), figures)
        group._source = source
        return group

    def views(self) -> list[Row]:
        """Returns the training sequences without copying their tokens, and with None as `messages`.

        A read-only `memoryview` stands for each list of T entries. You can index it and loop over it, and `numpy.asarray`
        takes it without a copy. It never equals a list, and cannot be pickled.
        If you have read the group already, you get those rows, with your changes.
        """
        source = self._source
        return list(self) if source is None else source.views()

    def _read(self) -> None:
        source = self._source
        if source is not None:
            list.__setitem__(self, slice(None), source.rows())
            self._source = None  # it would keep the memory of the whole batch

    def __radd__(self, _: object) -> Any:
        self._read()
        return NotImplemented  # the other list now adds the rows itself, also in place

    def __reduce__(self) -> tuple[Any, ...]:
        source = self._source
        return (Group, (list(self), self.figures)) if source is None else (Group._unread, (source, self.figures))


def _after_reading(method: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(method)
    def call(*arguments: Any, **keywords: Any) -> Any:
        for argument in arguments:
            if isinstance(argument, Group):
                argument._read()
        return method(*arguments, **keywords)

    return call


# All other methods of a list read or move its entries.
for _name in vars(list).keys() - {
    "__new__",
    "__init__",
    "__getattribute__",
    "__class_getitem__",
    "__len__",
    "__sizeof__",
}:
    if callable(vars(list)[_name]):
        setattr(Group, _name, _after_reading(vars(list)[_name]))


def viewed(given: Sequences) -> list[Row]:
    """Returns the training sequences in one flat list. Those of a `Group` that nobody has read are views."""
    if isinstance(given, Group):
        return given.views()
    found: list[Row] = []
    for item in given:
        if isinstance(item, Mapping):
            found.append(cast(Row, item))
        elif isinstance(item, Iterable) and not isinstance(item, str):
            found += viewed(item)
        else:
            raise TypeError(
                f"expected a batch, groups or a list of training sequences, but got an entry of type {type(item).__name__}"
            )
    return found


def listed[T](values: list[T]) -> list[T]:
    """Returns a column of a row as a list, also if it is a view."""
    return cast(list[T], values.tolist()) if isinstance(values, memoryview) else values
