"""Reads and checks the table of arms. README.md describes its keys."""

import dataclasses
import functools
import hashlib
import importlib.util
import inspect
import json
import os
import pathlib
import sys
import types
from collections.abc import Callable, Iterator
from typing import Any

import yaml  # type: ignore[import-untyped, unused-ignore]
from measure import Point

KEYS = {"seeds": list, "common": dict, "arms": dict, "differences": dict}


class PlanError(Exception):
    """Says what is wrong with a plan or its results, and what to do."""


@dataclasses.dataclass(frozen=True)
class Plan:
    path: pathlib.Path
    seeds: list[int]
    arms: dict[str, dict[str, Any]]
    """The keys of each arm, with the common ones."""
    differences: dict[str, list[str]]
    """The two sides of each difference. A side is `ARM` for the last measurement of an arm, or `ARM@ROUND`."""

    def seeds_of(self, arm: str) -> list[int]:
        return self.seeds[: self.arms[arm].get("first_seeds")]

    def digest(self) -> str:
        """Returns a hash of the plan and of the files that it names. The comments of YAML files do not count."""
        contents = list(_contents(self.path, set()))
        return hashlib.sha256(json.dumps(contents, default=str).encode()).hexdigest()[:16]

    def trial(self, arm: str) -> tuple[Callable[..., list[Point]], dict[str, Any]]:
        """Returns the function that plays an arm, and its keyword arguments."""
        keys = {key: value for key, value in self.arms[arm].items() if key != "first_seeds"}
        where = f"{self.path}: arm {arm!r}"
        function = _function(str(keys.pop("trial")), self.path.parent, where)
        signature = inspect.signature(function, eval_str=True)
        try:
            signature.bind(None, **keys)
        except TypeError as error:
            known = ", ".join(list(signature.parameters)[1:])
            raise PlanError(f"{where}: {error}; the keys of its trial are {known}") from None
        for name, parameter in signature.parameters.items():
            if name in keys:
                _check_number(keys[name], parameter.annotation, f"{where}: {name}")
        return function, keys


def read_plan(path: pathlib.Path) -> Plan:
    table = _read_yaml(path)
    if not isinstance(table, dict) or table.keys() != KEYS.keys():
        raise PlanError(f"{path}: a plan needs exactly the keys {', '.join(KEYS)}")
    for key, kind in KEYS.items():
        if not isinstance(table[key], kind):
            raise PlanError(f"{path}: {key} must be a {'list' if kind is list else 'mapping'}")
    seeds = table["seeds"]
    if not all(isinstance(seed, int) for seed in seeds) or not 2 <= len(seeds) == len(set(seeds)):
        raise PlanError(f"{path}: seeds must list at least two whole numbers, and each only once")
    if not table["arms"]:
        raise PlanError(f"{path}: arms must have at least one arm")
    arms = {str(name): _arm(table["common"], own, f"{path}: arm {name!r}") for name, own in table["arms"].items()}
    for name, sides in table["differences"].items():
        is_pair = isinstance(sides, list) and len(sides) == 2
        if not is_pair or not all(isinstance(side, str) and side.partition("@")[0] in arms for side in sides):
            raise PlanError(f"{path}: difference {name!r} must list two of these arms: {', '.join(arms)}")
    return Plan(path, seeds, arms, table["differences"])


def _arm(common: dict[str, Any], own: object, where: str) -> dict[str, Any]:
    # The default estimator depends on the search, so two arms could differ in it without saying so.
    if not isinstance(own, dict) or "credit" not in own:
        raise PlanError(f"{where} must name its own credit, as in {{credit: grpo}}")
    arm = common | own
    if "trial" not in arm:
        raise PlanError(f"{where} needs the key trial: training, evaluation or FILE.py:FUNCTION")
    first_seeds = arm.get("first_seeds", 1)
    if not isinstance(first_seeds, int) or first_seeds < 1:
        raise PlanError(f"{where}: first_seeds is {first_seeds!r}: write a whole number above 0")
    settings = [keys["set"] for keys in (common, own) if "set" in keys]
    if not all(isinstance(keys, dict) for keys in settings):
        raise PlanError(f"{where}: set must be a mapping, such as {{search.size: 4}}")
    if settings:
        arm["set"] = {key: value for keys in settings for key, value in keys.items()}
    return arm


def _function(name: str, folder: pathlib.Path, where: str) -> Callable[..., list[Point]]:
    file, _, function = name.rpartition(":")
    path = (folder / file).resolve() if file else pathlib.Path(__file__).resolve().with_name("trials.py")
    if not path.is_file():
        raise PlanError(f"{where}: trial: there is no file {path}")
    found: Callable[..., list[Point]] | None = getattr(_module(path), function, None)
    if found is None:
        raise PlanError(f"{where}: trial: {path.name} has no function {function!r}")
    return found


@functools.cache
def _module(path: pathlib.Path) -> types.ModuleType:
    """Loads exactly this file. An import by its name could return another module of that name."""
    sys.path.insert(0, str(path.parent))
    spec = importlib.util.spec_from_file_location(f"trial_file_{path.stem}", path)
    if spec is None or spec.loader is None:
        raise PlanError(f"{path}: the name of a trial's file must end with .py")
    module = importlib.util.module_from_spec(spec)
    sys.modules[spec.name] = module
    spec.loader.exec_module(module)
    return module


def _check_number(value: object, wanted: object, where: str) -> None:
    if wanted is int and not isinstance(value, int):
        raise PlanError(f"{where} is {value!r}: write a whole number")
    if wanted is float and not isinstance(value, int | float):
        raise PlanError(f"{where} is {value!r}: write a number, such as 3.0e-4; YAML reads 3e-4 as a text")


def _read_yaml(path: pathlib.Path) -> Any:
    try:
        return yaml.safe_load(path.read_bytes())
    except (OSError, yaml.YAMLError) as error:
        raise PlanError(f"{path}: {error}") from None


def _contents(path: pathlib.Path, seen: set[pathlib.Path]) -> Iterator[object]:
    """Yields what a file has, and what the files have that a YAML file names."""
    if path.resolve() in seen:
        return
    seen.add(path.resolve())
    if path.suffix not in (".yaml", ".yml"):
        yield hashlib.sha256(path.read_bytes()).hexdigest()
        return
    content = _read_yaml(path)
    yield content
    for text in _texts(content):
        named = path.parent / text.partition(":")[0]
        if os.path.isfile(named):  # Path.is_file raises an error for a long text, such as a prompt
            yield from _contents(named, seen)


def _texts(value: object) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict):
        yield from _texts(list(value.values()))
    elif isinstance(value, list):
        for item in value:
            yield from _texts(item)
