"""Turns the keys of a job that is written in Python into settings for the program. Its objects stay here."""

from __future__ import annotations

import contextlib
import copy
import dataclasses
import itertools
import json
import os
import pathlib
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from .._forms import ServedPolicy, ToolObject
from .._protocol import _wire
from ..context import Trigger
from ..context._sections import is_built_in, section_of
from . import _arguments, _guesses, _tasks

if TYPE_CHECKING:
    from .. import keys as _types
    from .._guest._lines import Line

    JobKeys = _types.JobKeys
else:  # The generated types would slow the import down, and `typing.get_type_hints` only needs some value.
    JobKeys = Any

type Settings = Mapping[str, object] | Sequence[str]

# These match a key without its numbers: `mix.0.reward.1` is `mix.reward`.
_CODE = re.compile(r"(mix\.)?(reward|env|player|context|search|value|credit(\.terms\.method)*)(?P<path>\.path)?")
_ARGS = re.compile(r"(?P<section>.+?)\.args(?P<within>\..+)?")
_TASKS = re.compile(r"(mix\.)?tasks(?P<path>\.path)?")
_WHERE = "An object can be the reward, env, tools, player, context, search, credit or value. Only such an object can get other objects, in its `args` or with functools.partial"
_ADVICE = {
    "reward_funcs": "Write reward=[…]",
    "environment_factory": "Write env=…",
    "policy.path": "Write each scripted reply as a text, a dict or a list",
    **dict.fromkeys(
        ("policy", "model"),
        "Save the model, and write policy={'kind': 'local', 'model': FOLDER}. Only FocusTrainer samples with a loaded model",
    ),
}


@dataclasses.dataclass(frozen=True)
class Tools:
    """An environment whose tools are plain functions, beside the methods of what `make` returns. The worker reads both fields."""

    functions: tuple[Any, ...]
    make: Any = None


class Keys:
    """A job as `file` and `settings`, which name each of the `objects` by its path."""

    def __init__(
        self, job: object = None, keywords: Mapping[str, object] | None = None, settings: Settings = ()
    ) -> None:
        self.file = os.devnull
        self.settings: list[str] = []
        self.objects: dict[str, object] = {}
        self.tables = _tasks.Tables()
        self.arguments = _arguments.Arguments()
        self.lines: list[Line] = []  # to the other ranks of a trainer, if they run rewards and environments too
        self._paths: dict[str, str] = {}  # of the objects, by the keys of their sections
        self._changed_args: list[str] = []
        self.version = ""  # of the weights, if the policy is an object that names them
        keys = dict(keywords or {})
        if isinstance(job, Keys):
            vars(self).update({name: copy.copy(value) for name, value in vars(job).items()})
        elif isinstance(job, Mapping):
            keys = {**job, **keys}
        elif isinstance(job, (str, os.PathLike)):
            self.file = os.fspath(job)
        elif job is not None:
            raise TypeError(
                f"a job is the path of a job file or a dict of its keys, and this is a {type(job).__name__}. Name each argument, as in tasks=rows, reward=score"
            )
        _guesses.check_keywords(keys)
        self.settings += self.assignments(keys) + self.assignments(settings)

    def assignments(self, settings: Settings) -> list[str]:
        """Returns settings as `--set` takes them, and keeps their objects."""
        if not isinstance(settings, Mapping):
            return [settings] if isinstance(settings, str) else list(settings)
        plain = self._members("", _with_tools(settings))
        return [f"{key}={json.dumps(value, ensure_ascii=False)}" for key, value in plain.items()]

    def converted(self, tables: Iterable[_tasks.Table]) -> list[str]:
        """Returns the warnings about the columns and `args` that the job's Python code gets in another form."""
        written = " ".join(self.settings)
        with contextlib.suppress(OSError):  # focus reports that
            if os.path.isfile(self.file):  # a pipe can be read only once
                written += " " + pathlib.Path(self.file).read_text(errors="replace")
        has_files = bool(re.search(r"\.py\b", written))
        texts = [text for one in tables for text in one.warnings(has_objects=bool(self.objects), has_files=has_files)]
        return texts + self._changed_args

    def has_object_in(self, section: str) -> bool:
        """Says whether a section such as `reward` has an object, in the job or in one of its sources."""
        return any(_place_of(key).removeprefix("mix.") == section for key in self._paths)

    def _members(self, prefix: str, values: Mapping[str, object]) -> dict[str, Any]:
        """Converts some keys. It takes `args` last, because the path beside them says whether an object gets them."""
        keys = {name: re.sub(r"\[(\d+)\]", r".\1", f"{prefix}{name}") for name in values}
        args = {name: _ARGS.fullmatch(key) for name, key in keys.items() if not _ARGS.fullmatch(prefix[:-1])}
        of_code = {name: key for name, key in args.items() if key and _CODE.fullmatch(_place_of(key["section"]))}
        plain = {name: self._plain(keys[name], values[name]) for name in values if name not in of_code}
        plain |= {name: self._args(key, values[name]) for name, key in of_code.items()}
        return {name: plain[name] for name in values}

    def _args(self, key: re.Match[str], value: object) -> object:
        """Converts the value of a key such as `env.args` or `env.args.goal`."""
        names = (key["within"] or "").split(".")[1:]
        path = self._paths.get(key["section"])
        if not path or not names and not isinstance(value, Mapping):
            if changes := ", ".join(_arguments.changes_in(value)):
                self._changed_args.append(f"{key[0]}: code in a file gets JSON, which changes these values: {changes}")
            sent = self._plain(key[0], value)
            try:
                json.dumps(sent, allow_nan=False)
            except ValueError:
                raise TypeError(
                    f'{key[0]}: code in a file cannot get infinity or NaN. Pass a large number, or the text "inf"'
                ) from None
            return sent
        return self.arguments.keep(path, names, value)

    def _plain(self, key: str, value: object) -> Any:
        place = _place_of(key)
        if isinstance(value, ServedPolicy):
            if place == "policy":
                self.version = value.version
            value = value._job_keys()
        if (tasks := _TASKS.fullmatch(place)) and _tasks.are_rows(value):
            table = _tasks.Table()
            path = _tasks.store(value, table)
            self.tables[os.path.basename(path)] = table
            return path if tasks["path"] else {"path": path}
        # An object can be a trigger and a manager of the user's own at once.
        if is_built_in(value) or isinstance(value, Trigger) and not hasattr(value, "compact"):
            value = _section(key, place, value)
        code = _CODE.fullmatch(place)
        if code and not code["path"]:
            _guesses.check_section(key, code[2], value)
        if code and code[2] == "env" and isinstance(value, (list, tuple)):
            value = _tools(key, value, None)
        kind = {"kind": "program" if code and code[2] == "player" else "python"}
        if code and _is_object(value):
            path = self._paths[key.removesuffix(".path")] = self._keep(value)
            return path if code["path"] else kind | {"path": path}
        if code and isinstance(value, (str, os.PathLike)):  # a file takes the place of an object
            self._paths.pop(key.removesuffix(".path"), None)
        if isinstance(value, Mapping):
            inner = self._members(f"{key}.", _with_tools(value) if place == "mix" else value)
            return kind | inner if code and str(inner.get("path")) in self.objects else inner
        if isinstance(value, (list, tuple)):
            return [self._plain(f"{key}.{i}", one) for i, one in enumerate(value)]
        if value is None or isinstance(value, (str, int, float)):
            return value
        try:
            return self._plain(key, _wire.plain(value))
        except TypeError as error:
            advice = _ADVICE.get(place) or _ADVICE.get(place.partition(".")[0], _WHERE)
            raise TypeError(f"{key}: {error}. {advice}") from None

    def _keep(self, value: object) -> str:
        name = _name_of(value)
        paths = itertools.chain([f"object:{name}"], (f"object:{name}_{n}" for n in itertools.count(2)))
        return next(path for path in paths if self.objects.setdefault(path, value) is value)


def _place_of(key: str) -> str:
    return re.sub(r"\.\d+", "", key)


def _section(key: str, place: str, value: object) -> dict[str, Any]:
    """Returns the keys of a trigger or a built-in manager."""
    if isinstance(value, Trigger) and not place.endswith((".trigger", ".triggers")):
        raise TypeError(f"{key}: this is a trigger. Give it to a manager, as in context=Summarize(trigger=…)")
    if is_built_in(value) and place not in ("context", "mix.context"):
        raise TypeError(f"{key}: this is a context manager. Write context={_name_of(value)}(…)")
    try:
        return section_of(value)
    except TypeError as error:
        raise TypeError(f"{key}: {error}") from None


def _is_object(value: object) -> bool:
    return value is not None and not isinstance(value, (str, bytes, int, float, Mapping, list, tuple, os.PathLike))


def _name_of(value: object) -> str:
    if isinstance(value, Tools):
        return "tools" if value.make is None else _name_of(value.make)
    name = getattr(value, "__name__", None) or getattr(getattr(value, "func", None), "__name__", type(value).__name__)
    return re.sub(r"\W+", "_", str(name).strip("<>"))


def _with_tools(keys: Mapping[str, object]) -> dict[str, Any]:
    """Moves the key `tools` of a job or a source into its `env`."""
    rest = {key: value for key, value in keys.items() if key != "tools"}
    if not keys.get("tools"):
        return rest
    env = rest.pop("env", None)
    section = dict(env) if isinstance(env, Mapping) else {"path": env}
    make = section.get("path")
    if section.get("kind", "python") != "python" or make is not None and not _is_object(make):
        raise TypeError(
            "tools: functions can be added only to an env that is an object too: pass its class, or make them its methods"
        )
    return {"env": section | {"path": _tools("tools", keys["tools"], make)}} | rest


def _tools(key: str, functions: object, make: object) -> Tools:
    rule = f"{key}: must be a list of functions, such as [search, calculator]"
    if not isinstance(functions, (list, tuple)):
        raise TypeError(rule)
    for one in functions:
        if not callable(one) and not isinstance(one, ToolObject):
            name = getattr(one, "name", None) or f"{one!r:.80}"
            raise TypeError(f"{rule}, and {name} is a {type(one).__name__}. If a decorator has made it, remove that")
    return Tools(tuple(functions), make)
