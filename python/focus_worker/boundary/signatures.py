"""Reads the parameters of a function, from its source or from the function itself."""

import ast
import inspect
from collections.abc import Container
from contextlib import suppress

from .hints import signature_of


def is_async(function: object) -> bool:
    """Says whether a function is async, or the method that runs when an object is called."""
    function = getattr(function, "func", function)  # of functools.partial
    return inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(getattr(function, "__call__", None))


class Signature:
    """The parameters of a function, read from its source or from the function itself."""

    def __init__(self, names, optional, keywords, preset=(), defaults=()):
        self.names = names  # what can be given by name, in order
        self.optional = optional  # those with a default
        self.preset = set(preset)  # those whose default is a number or a text, and not 0 or empty
        self.defaults = dict(defaults)  # by name; of a function that is read from its source, only the literals
        self.keywords = keywords  # True if it has **kwargs

    @classmethod
    def of_node(cls, node: ast.FunctionDef) -> "Signature":
        a = node.args
        positional = [p.arg for p in a.posonlyargs + a.args]
        optional = positional[len(positional) - len(a.defaults) :]
        optional += [p.arg for p, default in zip(a.kwonlyargs, a.kw_defaults) if default is not None]
        names = positional + [p.arg for p in a.kwonlyargs]
        defaults = {}
        for name, default in zip(optional, filter(None, a.defaults + a.kw_defaults)):
            with suppress(ValueError, TypeError):
                defaults[name] = ast.literal_eval(default)
        return cls([n for n in names if n != "self"], set(optional), a.kwarg is not None, defaults=defaults)

    @classmethod
    def of(cls, function: object) -> "Signature":
        try:
            parameters = signature_of(function).parameters.values()
        except (TypeError, ValueError):
            return cls([], set(), True)
        named = [p for p in parameters if p.kind not in (p.VAR_POSITIONAL, p.VAR_KEYWORD)]
        return cls(
            [p.name for p in named],
            {p.name for p in named if p.default is not p.empty},
            any(p.kind == p.VAR_KEYWORD for p in parameters),
            {p.name for p in named if isinstance(p.default, (int, float, str)) and p.default},
            {p.name: p.default for p in named if p.default is not p.empty},
        )

    def missing(self, offered: Container[str]) -> list[str]:
        return [name for name in self.names if name not in offered and name not in self.optional]

    def accepted(self, offered: dict[str, object]) -> dict[str, object]:
        """Returns what the function accepts of the offered arguments, and None for what it lacks: null is no column."""
        offered = {**dict.fromkeys(self.missing(offered)), **offered}
        return offered if self.keywords else {name: offered[name] for name in self.names if name in offered}

    def __str__(self):
        shown = [f"{n}=..." if n in self.optional else n for n in self.names]
        return f"({', '.join(shown + ['**'] * self.keywords)})"
