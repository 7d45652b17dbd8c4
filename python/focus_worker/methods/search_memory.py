"""Implements the parameters `state` and `shared`, through which a search reads earlier groups and writes to later ones."""

from __future__ import annotations

import json
import numbers
from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING, Any, NoReturn

from focus_rollouts.search import Shared

from ..boundary.values import native, read_state
from .scorers import LARGEST, stored_state
from .search_tree import refuse

if TYPE_CHECKING:
    from .messages import SearchInput, SearchReport, SharedAddition

PARAMETERS = ("state", "shared")
# The Go package internal/batch/shared has the same limits, for a search in Go.
MAX_NAMES = 1024
MAX_NAME_BYTES = 128
MAX_ADDITIONS = 4096


def number_of(name: str, value: object) -> float:
    value = native(value)
    if not isinstance(value, numbers.Real):
        # This is no BadValue, because the made-up turns of a rehearsal can be the cause, as of a reward that is None.
        raise TypeError(f"shared.add: {name} is {value!r:.80}, and must be a number")
    return float(value)


class GivenShared(Shared):
    """The shared numbers as one group sees them, and the additions of that group."""

    def __init__(self, values: Mapping[str, float]) -> None:
        self._values = {name: float(value) for name, value in values.items()}  # Go writes 1.0 as 1
        self._new_names: set[str] = set()
        self._additions: list[SharedAddition] = []

    def __getitem__(self, name: str) -> float:
        return self._values.get(self._checked(name), 0.0)

    def get(self, name: str, default: Any = 0.0) -> Any:
        return self._values.get(self._checked(name), default)

    def __contains__(self, name: object) -> bool:
        return name in self._values

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)

    def __repr__(self) -> str:
        return f"Shared({self._values})"

    def __setitem__(self, name: str, value: float) -> NoReturn:
        refuse("`shared` is read-only: write shared.add(name, amount), with keep=0 to set the value")

    def add(self, name: str, amount: float, keep: float = 1.0) -> None:
        name, amount, keep = self._checked(name), number_of("amount", amount), number_of("keep", keep)
        if len(name.encode()) > MAX_NAME_BYTES:
            refuse(f"shared.add: the name is {name!r:.40}, and must be a text of at most {MAX_NAME_BYTES} bytes")
        if not abs(amount) <= LARGEST:
            raise ValueError(f"shared.add: amount is {amount}, and must be a finite number within ±{LARGEST:g}")
        if not 0 <= keep <= 1:
            raise ValueError(f"shared.add: keep is {keep}, and must be from 0 to 1")
        if len(self._additions) == MAX_ADDITIONS:
            refuse(f"shared.add: one search may add {MAX_ADDITIONS} times: sum the amounts first")
        if name not in self._values and name not in self._new_names:
            if len(self._values) + len(self._new_names) >= MAX_NAMES:
                refuse(
                    f"shared.add: {name!r} is a new name, and there are already {MAX_NAMES}: keep the data of a task in `state`"
                )
            self._new_names.add(name)
        self._additions.append({"name": name, "amount": amount, "keep": keep})

    @staticmethod
    def _checked(name: object) -> str:
        # shared[3] would read as 0.0 for ever.
        if not isinstance(name, str):
            refuse(f"`shared` has texts as names, and got {name!r:.80}")
        return name


class Memory:
    """The arguments `state` and `shared` of one search."""

    def __init__(self, parameters: Collection[str], given: SearchInput, line: str) -> None:
        self._line = line
        self._reported_state = json.dumps(given.get("state", {}))
        self._reported_additions = 0
        self._state = read_state(self._reported_state)
        self._shared = GivenShared(given.get("shared", {}))
        offered = {"state": self._state, "shared": self._shared}
        self.arguments = {name: offered[name] for name in parameters}

    def add_writes(self, report: SearchReport) -> None:
        """Adds to a report what the search has written since the last one.

        Each step reports, because a search that the budget ends never returns.
        """
        if additions := self._shared._additions[self._reported_additions :]:
            report["additions"] = additions
            self._reported_additions += len(additions)
        if "state" not in self.arguments:
            return
        stored = stored_state(self._state, self._line)
        if stored.text != self._reported_state:
            report["state"] = self._reported_state = stored.text
        if stored.changes:
            report["changes"] = sorted(stored.changes)
