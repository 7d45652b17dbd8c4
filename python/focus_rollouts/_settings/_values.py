"""Turns a value of a task into JSON for focus, and keeps what objects get in its place."""

from __future__ import annotations

import copy
import dataclasses
import datetime
import decimal
import enum
import fractions
import json
import math
import os
import re
import uuid
from collections import deque
from collections.abc import Mapping, Sequence
from typing import Any

from .._protocol._wire import plain

SCALARS = frozenset({str, int, bool, type(None)})
"""The types that JSON carries as they are."""


class Column:
    """Converts the values of one column, and notes what that changes."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.for_all: set[str] = set()  # the changes that all code sees, as the manual states them
        self.for_files: set[str] = set()  # the types that only objects get
        self.differs = False  # `split` has met such a type

    def split(self, value: Any) -> tuple[Any, Any]:
        """Returns a value for `json.dumps`, and a copy for objects. The ids of stored tasks depend on the first."""
        kind = type(value)
        if kind in SCALARS:
            return value, value
        if kind is float:
            return value, self._float(value)
        if isinstance(value, dict):
            return self._dict(value)
        if isinstance(value, (list, tuple)):
            return self._sequence(value)
        if isinstance(value, (bytes, bytearray)):
            return self._bytes(value)
        if hasattr(value, "tolist"):
            return self._array(value)
        if (sent := self._stand_in(value)) is not NotImplemented:
            self._keep(kind.__name__)
            return sent, copy.deepcopy(value)
        sent = plain(value)
        if sent is None:
            self.for_all.add("a missing value becomes None")
        elif isinstance(value, (datetime.date, datetime.time)):
            self.for_all.add("a date becomes a text")
        return sent, sent

    def _keep(self, what: str) -> None:
        self.differs = True
        self.for_files.add(what)

    def _float(self, value: float) -> float | None:
        if math.isnan(value):
            self.for_all.add("NaN becomes None")
            return None
        return value

    def _dict(self, value: dict[object, object]) -> tuple[Any, Any]:
        if type(value) is not dict:
            self._keep(type(value).__name__)
        sent, own = {}, copy.copy(value)
        for key, inner in value.items():
            if type(key) is not str:
                self._keep(f"{type(key).__name__} as a key")
            name = key if key is None or isinstance(key, (str, int, float)) else self._text(key)
            sent[name], own[key] = self.split(inner)
        return sent, own

    def _sequence(self, value: Sequence[object]) -> tuple[Any, Any]:
        if SCALARS.issuperset(map(type, value)):
            sent = own = list(value)
        else:
            sent, own = map(list, zip(*map(self.split, value)))
        kind = type(value)
        if kind is list:
            return sent, own
        self._keep(kind.__name__)
        if kind is tuple:
            return sent, tuple(own)
        return sent, value._make(own) if hasattr(value, "_make") else copy.deepcopy(value)

    def _bytes(self, value: bytes | bytearray) -> tuple[Any, Any]:
        try:
            picture = plain(value)
        except TypeError:
            if re.search("image|picture|img", self.name, re.IGNORECASE):  # the model would not see it
                raise
        else:
            return picture, picture
        self._keep("bytes")
        try:
            return value.decode(), copy.copy(value)
        except UnicodeDecodeError:
            return None, copy.copy(value)

    def _array(self, value: Any) -> tuple[Any, Any]:
        sent, own = self.split(value.tolist())
        if isinstance(sent, list):
            self.for_all.add("an array becomes a list")
        if str(getattr(value, "dtype", "")) in ("datetime64[ns]", "timedelta64[ns]"):  # tolist gives bare integers
            self._keep(str(value.dtype))
            _, own = self.split(value.astype(str(value.dtype).replace("ns", "us")).tolist())
        return sent, own

    def _stand_in(self, value: object) -> Any:
        """Returns the JSON of a value that objects get whole, or NotImplemented. It is the same in each process."""
        if isinstance(value, (str, int, float)):
            return value
        if isinstance(value, enum.Enum):
            return self._json(value.value)
        if isinstance(value, os.PathLike):
            return os.fspath(value)
        if isinstance(value, decimal.Decimal):
            return _number(value)
        if isinstance(value, (uuid.UUID, fractions.Fraction, complex)):
            return str(value)
        if isinstance(value, datetime.timedelta):
            return value.total_seconds()
        if isinstance(value, (set, frozenset)):
            return sorted(map(self._json, value), key=json.dumps)
        if isinstance(value, (range, deque)):
            return self._json(list(value))
        if isinstance(value, type):
            return NotImplemented
        if dataclasses.is_dataclass(value):
            return self._json({field.name: getattr(value, field.name) for field in dataclasses.fields(value)})
        if hasattr(value, "model_dump"):
            return self._json(value.model_dump())
        return self._json(dict(value)) if isinstance(value, Mapping) else NotImplemented

    def _json(self, value: object) -> Any:
        return Column(self.name).split(value)[0]

    def _text(self, key: object) -> str:
        sent = self._json(key)
        return sent if isinstance(sent, str) else json.dumps(sent)


def _number(value: decimal.Decimal) -> int | float | str:
    """Returns a number if that loses no digit, and otherwise a text."""
    if not value.is_finite():
        return str(value)
    if value == value.to_integral_value():
        return int(value)
    return float(value) if decimal.Decimal(repr(float(value))) == value else str(value)
