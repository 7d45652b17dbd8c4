"""Keeps the plug-ins and their stand-ins to the names that the trainers really have."""

import contextlib
import dis
import functools
import inspect
from collections.abc import Iterator
from unittest import mock

from focus_rollouts.plugins import _releases


def unmarked(subclass: type) -> list[str]:
    """Returns the methods of a plug-in's class that override one of the trainer, and lack `typing.override`."""
    ours = [base for base in subclass.__mro__ if base.__module__.startswith("focus_rollouts.")]
    theirs = {name for base in subclass.__mro__ if base not in ours for name in vars(base)}
    return [
        f"{base.__name__}.{name}"
        for base in ours
        for name, member in vars(base).items()
        if name in theirs and not name.startswith("__")
        if callable(function := _releases._function(member)) and not isinstance(function, type)
        if not hasattr(function, "__override__")
    ]


@functools.cache
def names_of(kind: type) -> list[str]:
    """Returns the attributes of a class, its fields, and the attributes that its methods set."""
    members = [member for base in kind.__mro__ for member in vars(base).values()]
    steps = [step for one in members if inspect.isfunction(one) for step in dis.get_instructions(inspect.unwrap(one))]
    assigned = [step.argval for step in steps if step.opname == "STORE_ATTR"]
    return [*dir(kind), *getattr(kind, "__dataclass_fields__", ()), *assigned]


def like(kind: type, **attributes: object) -> mock.Mock:
    """Returns a mock that fails if someone reads or sets an attribute which an object of this class lacks."""
    return mock.Mock(spec_set=names_of(kind), **attributes)


@contextlib.contextmanager
def removed(owner: type, name: str) -> Iterator[None]:
    """Takes one of its own attributes from a class, as a later release might."""
    member = vars(owner)[name]
    delattr(owner, name)
    try:
        yield
    finally:
        setattr(owner, name, member)
