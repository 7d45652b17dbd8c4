"""The types of the values that a job can have only in Python. The generated package `keys` builds on them."""

import abc
import os
from collections.abc import Callable, Hashable, Iterator, Mapping, MappingView, Sequence
from typing import Any, Protocol, runtime_checkable

from .context import ContextManager

type Text = str | os.PathLike[str]
type Code = Callable[..., object]


@runtime_checkable
class ToolObject(Protocol):
    """A tool that describes and runs itself, as those of tinker-cookbook do."""

    @property
    def to_spec(self) -> Code: ...
    @property
    def run(self) -> Code: ...


type Tools = Sequence[Code | ToolObject]


class Indexed(Protocol):
    """Rows by their position, as in a Dataset or an Arrow table."""

    def __len__(self) -> int: ...
    def __getitem__(self, index: int, /) -> object: ...


class Counted(Protocol):
    """Rows that can only be iterated. `Iterable[str]` would let each dict with a wrong key pass."""

    def __len__(self) -> int: ...
    def __iter__(self) -> Iterator[Mapping[str, Any]]: ...


class Frame(Protocol):
    """A data frame."""

    @property
    def columns(self) -> object: ...


class Searches(Protocol):
    @property
    def search(self) -> Code: ...


class Credits(Protocol):
    @property
    def advantages(self) -> Code: ...


class Values(Protocol):
    @property
    def value(self) -> Code: ...


class Compacts(Protocol):
    @property
    def compact(self) -> Code: ...


class ServedPolicy(abc.ABC):
    """A policy that a plug-in serves from this process. A job takes it in place of the section `policy`."""

    @property
    @abc.abstractmethod
    def version(self) -> str:
        """The name of the weights that sample now."""

    @abc.abstractmethod
    def _job_keys(self) -> dict[str, Any]:
        """Returns the keys of the section."""


type Rows = Sequence[object] | Indexed | Counted | Frame | MappingView
# An object that only has context tools needs no base class and no fixed method. Hashable takes it, but no dict or list.
type Manager = Code | ContextManager | Compacts | Hashable
