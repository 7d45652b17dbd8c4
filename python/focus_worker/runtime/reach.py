"""Finds the code and the variables that an object uses. It reads bytecode, because an object need not have a source."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import itertools
import re
import sys
import types
from collections.abc import Iterable, Iterator
from typing import Any

from .blame import is_library
from .bytecode import NOWHERE, steps_of

SCALARS = (type(None), bool, int, float, complex, str, bytes)
CODE = (types.FunctionType, types.MethodType, functools.partial, type)
CONTAINERS = (tuple, list, dict, set, frozenset)
MAX_ITEMS = 64  # the most items of one container that are searched for code
MAX_VALUES = 20_000  # the most values that are followed from one object, or hashed in one container
CHANGES = {
    "STORE_SUBSCR",
    "DELETE_SUBSCR",
    "add",
    "append",
    "clear",
    "extend",
    "insert",
    "pop",
    "remove",
    "setdefault",
    "update",
}
VARIABLES = ("LOAD_FAST", "LOAD_GLOBAL", "LOAD_DEREF", "LOAD_NAME")


class Reach:
    """The user's code and values that one object uses.

    A library is read only if it is the module that defines the object.
    """

    def __init__(self, root: object, trigger: object) -> None:
        self.home = getattr(root.func if isinstance(root, functools.partial) else root, "__module__", None)
        self.codes: list[types.CodeType] = []
        self.packages: set[str] = set()  # the packages that the code imports or uses
        self.named: set[int] = set()  # the id() of each value that the code reaches through a global variable
        self.defining: set[object] = set()  # the modules that define the object itself and the functions that it wraps
        self.modules: dict[types.CodeType, object] = {}
        self.written: list[str] = []  # the texts of default and partial arguments, which count as part of the code
        self.variables: list[tuple[str, Any]] = []
        found = [("", root), ("trigger", trigger)]
        seen = set()
        for name, value in itertools.islice(found, MAX_VALUES):
            if type(value) in (*SCALARS, *CONTAINERS, re.Pattern):
                self.variables.append((name, value))
            if type(value) not in SCALARS and id(value) not in seen:
                seen.add(id(value))
                parts = list(self.parts(name, value))
                found += parts
                if id(value) in self.named and value is not root:
                    self.named.update(id(part) for _, part in parts)

    def is_own(self, module: object) -> bool:
        package = str(module).partition(".")[0]
        self.packages.add(package)
        if module in (self.home, "__main__"):
            return True
        file = attributes(sys.modules.get(str(module))).get("__file__") or ""
        return package not in ("focus_rollouts", *sys.builtin_module_names) and not is_library(file)

    def parts(self, name: str, value: Any) -> Iterable[tuple[str, Any]]:
        kind = type(value)  # isinstance would make a lazy proxy load its target
        if kind is types.FunctionType:
            return self.parts_of_function(value)
        if kind is types.MethodType:
            return [(name, value.__func__), (name, value.__self__)]
        if kind in (staticmethod, classmethod):
            return [(name, value.__func__)]
        if kind is property:
            return [(name, value.fget)]
        if issubclass(kind, functools.partial):
            self.written.append(text_of([value.args, value.keywords]))
            return [(name, part) for part in (value.func, *value.args, *value.keywords.values())]
        if kind is tuple:
            return [(name, item) for item in value[:MAX_ITEMS]]
        if kind in (list, dict):  # the code may have collected their items, so only the class of such an item counts
            items = itertools.islice(value.values() if kind is dict else value, MAX_ITEMS)
            return [(name, item if issubclass(type(item), (*CODE, list, dict)) else type(item)) for item in items]
        if issubclass(kind, type):
            members = [item for base in value.__mro__ if self.is_own(base.__module__) for item in vars(base).items()]
            return [
                (key, member)
                for key, member in members
                if not key.startswith("__") or type(member) is types.FunctionType
            ]
        if self.is_own(kind.__module__) or str(kind.__module__).startswith("focus_rollouts.context."):
            return [(name, kind), *attributes(value).items()]
        return [item for item in attributes(value).items() if item[0] == "__wrapped__"]

    def parts_of_function(self, function: types.FunctionType) -> Iterable[tuple[str, Any]]:
        for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
            with contextlib.suppress(ValueError):  # it has no value yet
                yield name, cell.cell_contents
        # A decorator of a library has the __module__ of the user's function, but not its globals.
        if not self.is_own(function.__globals__.get("__name__")):
            return
        codes = list(nested(function.__code__))
        self.codes += codes
        if id(function) not in self.named:
            self.defining.add(function.__globals__.get("__name__"))
        self.modules.update(dict.fromkeys(codes, function.__globals__.get("__name__")))
        defaults = defaults_of(function)
        filled = filled_by(codes)  # as in `def score(response, cache={})`
        self.written.append(text_of({name: value for name, value in defaults.items() if name not in filled}))
        yield from ((name, value) for name, value in defaults.items() if callable(value))
        steps = [step for code in codes for step in steps_of(code)]
        self.packages.update(step.argval for step in steps if step.opname == "IMPORT_NAME")
        read = {step.argval for step in steps if step.opname in ("LOAD_GLOBAL", "LOAD_NAME")}
        names = {name for code in codes for name in code.co_names}
        used = [(name, function.__globals__[name]) for name in sorted(read & function.__globals__.keys())]
        modules = []
        for name, value in used:
            if not issubclass(type(value), types.ModuleType):
                self.named.add(id(value))
                yield name, value
            elif self.is_own(value.__name__) and value not in modules:
                modules.append(value)
                used += [(key, vars(value)[key]) for key in sorted(names & vars(value).keys())]

    def code_digest(self) -> str:
        """Returns a SHA-256 that depends on no file name and no line number, so a cell that runs again keeps it."""
        return digest(sorted(map(text_of_code, self.codes)) + sorted(self.written))

    def variables_digest(self) -> str:
        """Returns a SHA-256 of the plain values that the code reads.

        Values that the code changes, such as a counter, are left out.
        """
        assigned: set[str] = set()
        filled = filled_by(self.codes)
        for code in self.codes:
            steps = steps_of(code) if code.co_name != "__init__" else []
            assigned.update(
                step.argval for step in steps if step.opname in ("STORE_GLOBAL", "STORE_DEREF", "STORE_ATTR")
            )
        kept = [
            (name, value)
            for name, value in self.variables
            if name not in assigned and not (name in filled and type(value) in (list, dict, set))
        ]
        return digest(f"{name}={text_of(value)}" for name, value in kept)

    def names(self) -> set[str]:
        """Returns the attributes and the global variables that the code names."""
        return {name for code in self.codes for name in code.co_names}

    def texts(self) -> set[str]:
        return {constant for code in self.codes for constant in code.co_consts if isinstance(constant, str)}

    def source(self) -> str:
        """Returns a line of Python for each name or text that the code reads, such as `sample.label` or `m['content']`.

        Imported helpers are left out, as they are for a reward in a file. For example, `['content']` in the client of a
        judge does not show that the reward reads messages.
        """
        return "\n".join(
            line for code in self.codes if self.modules[code] in self.defining for line in expressions(code)
        )


def attributes(value: object) -> dict[str, Any]:
    """Returns the variables of an object, and runs none of its code."""
    with contextlib.suppress(AttributeError, TypeError):
        return dict(object.__getattribute__(value, "__dict__"))
    return {}


def defaults_of(function: types.FunctionType) -> dict[str, Any]:
    positional = function.__code__.co_varnames[: function.__code__.co_argcount]
    return {**dict(zip(reversed(positional), reversed(function.__defaults__ or ()))), **(function.__kwdefaults__ or {})}


def filled_by(codes: list[types.CodeType]) -> set[object]:
    """Returns the names of the containers that some code changes, such as `log` in `self.log.append(x)`.

    It finds each name whose expression starts at the same place in the source as the expression of a change.
    """
    steps = [step for code in codes for step in steps_of(code) if step.start != NOWHERE]
    starts = {
        step.start for step in steps if step.opname in CHANGES or step.opname == "LOAD_ATTR" and step.argval in CHANGES
    }
    return {step.argval for step in steps if step.start in starts and isinstance(step.argval, str)}


def nested(code: types.CodeType) -> Iterator[types.CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield from nested(constant)


def expressions(code: types.CodeType) -> list[str]:
    lines = ["_"]
    steps = steps_of(code)
    for step, after in itertools.pairwise(steps):
        values = step.argval if isinstance(step.argval, (tuple, frozenset)) else [step.argval]
        if step.opname in VARIABLES:
            lines += [name for name in values if name.isidentifier()]
        elif step.opname == "LOAD_ATTR":
            lines[-1] += f".{step.argval}"
        elif step.opname != "LOAD_CONST":
            continue
        elif not isinstance(step.argval, str):
            lines += [repr(value) for value in values if isinstance(value, str)]
        elif after.opname == "BINARY_SUBSCR":
            lines[-1] += f"[{step.argval!r}]"
        elif lines[-1].endswith(".get"):
            lines[-1] += f"({step.argval!r})"
        else:
            lines.append(repr(step.argval))
    return lines


def text_of_code(code: types.CodeType) -> str:
    if "__firstlineno__" not in code.co_names:
        return repr((code.co_name, code.co_code, code.co_names, code.co_varnames, list(map(text_of, code.co_consts))))
    # Since Python 3.13, the body of a class stores the number of its line, which also shifts its other constants.
    steps = [step for step, after in itertools.pairwise(steps_of(code)) if after.argval != "__firstlineno__"]
    return repr((code.co_name, [(step.opname, text_of(step.argval)) for step in steps]))


def text_of(value: Any, depth: int = 3) -> str:
    """Returns a text for a value that is the same in each process. It has no memory address, and sets are sorted."""
    kind = type(value)
    if kind in SCALARS:
        return hex(value) if kind is int else repr(value)
    if kind is slice:  # since Python 3.14, the slice in `text[:80]` is one constant
        return text_of((value.start, value.stop, value.step))
    if kind is re.Pattern:
        return repr((value.pattern, value.flags))
    if depth == 0 or kind not in CONTAINERS:
        return kind.__name__
    if kind in (set, frozenset):
        return str(sorted(text_of(item, depth - 1) for item in value))
    items = value if kind is tuple else itertools.islice(value.items() if kind is dict else value, MAX_VALUES)
    return f"{len(value)}({', '.join(text_of(item, depth - 1) for item in items)})"


def digest(texts: Iterable[str]) -> str:
    return hashlib.sha256(ascii(list(texts)).encode()).hexdigest()
