"""Keeps the `args` of objects in this process. focus sees only their JSON, and the worker exchanges it for them."""

from __future__ import annotations

import collections
import contextlib
import hashlib
import json
import math
import os
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from .._protocol._wire import plain
from ._values import Column

type Named = dict[str, Any]
_STAND_IN = "<object "


class Given(NamedTuple):
    """The values that one setting gives to the object with this path. They belong into the dict at `place` of its `args`."""

    path: str
    place: tuple[str, ...]
    sent: Named
    own: Mapping[Any, Any]

    def differences(self, args: Named) -> int:
        return sum(name not in args or not _agree(sent, args[name]) for name, sent in self.sent.items())


class Arguments(list[Given]):
    """The arguments of all objects of a job. The config hash covers their JSON, so that has no mark if it needs none."""

    def keep(self, path: str, names: list[str], value: Any) -> object:
        """Returns the JSON for the `args` of an object, or for the value to which some names lead in them."""
        own = {names[-1]: value} if names else {str(name): one for name, one in value.items()}
        sent = {name: _as_json(one) for name, one in own.items()}
        place = tuple(names[:-1])
        for other in self._at(path, place):
            shared = sent.keys() & other.sent.keys()
            equal = {name for name in shared if _agree(sent[name], other.sent[name])}
            # Two sources can give one class two clients, or (1, 2) and [1, 2]. The JSON must tell them apart.
            for name in equal:
                if own[name] is other.own[name]:
                    continue
                if _has_stand_in(sent[name]) or equal == shared and repr(own[name]) != repr(other.own[name]):
                    sent[name] = f"{_stand_in(own[name])} {len(self)}"
        self.append(Given(path, place, sent, own))
        return sent[names[-1]] if names else sent

    def restore(self, path: str, args: Named, place: tuple[str, ...] = (), outer: Sequence[Given] = ()) -> Named:
        """Returns the script's values for what focus has sent. Values from a job file or from a text in `set` stay."""
        # The settings of another source, and those that were overridden, differ in more values.
        settings = sorted((*outer, *self._at(path, place)), key=lambda one: one.differences(args))
        found = collections.defaultdict(list)
        keys: Named = {}  # JSON has "1" for the key 1
        for one in settings:
            for (name, sent), (key, own) in zip(one.sent.items(), one.own.items()):
                found[name].append((sent, own))
                keys.setdefault(name, key)
        restored = {}
        for name in dict.fromkeys(name for name in (*keys, *args) if name in args):  # focus sorts the names
            value = args[name]
            if same := [own for sent, own in found[name] if _agree(sent, value)]:
                value = _Argument(name).carried(same[0])
            elif isinstance(value, dict):  # a later setting has changed a part of it
                inner = (*place, name)
                parts = [Given(path, inner, sent, own) for sent, own in found[name] if isinstance(sent, dict)]
                value = self.restore(path, value, inner, parts)
            restored[keys.get(name, name)] = value
        return restored

    def _at(self, path: str, place: tuple[str, ...]) -> list[Given]:
        return [one for one in self if one.path == path and one.place == place]


class _Argument(Column):
    """Carries an argument as a value of a row is carried, except for NaN and paths."""

    def carried(self, value: object) -> object:
        """Returns a copy of plain data, so that one run cannot change the job of the next. A client stays itself."""
        if _has_stand_in(_as_json(value)):
            return value
        try:
            return self.split(value)[1]
        except TypeError:  # such as a mapping that is no dict
            return value

    def _float(self, value: float) -> float:
        return value  # NaN stands for a missing value only in a table

    def _stand_in(self, value: object) -> Any:
        # Objects have always got a path as a text, and their code may join it with `+`.
        return NotImplemented if isinstance(value, os.PathLike) else super()._stand_in(value)


def _as_json(value: object) -> object:
    def convert(inner: object) -> object:
        with contextlib.suppress(TypeError):
            return dict(inner) if isinstance(inner, Mapping) else plain(inner)
        return _stand_in(inner)

    try:
        return json.loads(json.dumps(value, default=convert))
    except (TypeError, ValueError):  # a tuple is a key, or the value contains itself
        return _stand_in(value)


def _stand_in(value: object) -> str:
    """Names a value that has no JSON. The digest lets a resumed run notice other data, and stores no secret."""
    name = getattr(value, "__name__", type(value).__name__)
    try:
        data = json.dumps(Column("args").split(value)[0])
    except (TypeError, ValueError, RecursionError):  # it is no plain data, as a client or a model
        return f"{_STAND_IN}{name}>"
    return f"{_STAND_IN}{name} {hashlib.sha256(data.encode()).hexdigest()[:16]}>"


def _has_stand_in(sent: object) -> bool:
    return _STAND_IN in json.dumps(sent)


def _agree(sent: object, got: object) -> bool:
    """Says whether focus makes `got` of `sent`. It reads JSON as YAML, with numbers of 64 bits."""
    if isinstance(sent, dict) and isinstance(got, dict):
        return sent.keys() == got.keys() and all(_agree(sent[key], got[key]) for key in sent)
    if isinstance(sent, list) and isinstance(got, list):
        return len(sent) == len(got) and all(map(_agree, sent, got))
    if isinstance(sent, (int, float)) and not abs(sent) < 2**53:
        text = json.dumps(sent)
        is_rounded = isinstance(sent, float) or not -(2**63) <= sent < 2**64
        if is_rounded and isinstance(got, (int, float)) and math.isfinite(float(text)):
            return float(text) == float(json.dumps(got))
        return text in (got, json.dumps(got))
    return sent == got and isinstance(sent, bool) == isinstance(got, bool)


def changes_in(args: object) -> list[str]:
    """Names the types among some arguments that code in a file does not get."""
    column = Column("args")
    with contextlib.suppress(TypeError, ValueError):  # the job refuses such a value
        column.split(args)
    return sorted(column.for_files | column.for_all)
