"""Guesses from its source whether a class is a game in text, and which of its methods are tools."""

from __future__ import annotations

import ast
import inspect
import textwrap
import types
from typing import Any


def answers_text(kind: type, method: str = "step", depth: int = 3) -> bool:
    """Says whether a method returns an observation, a reward and more, as `step` does in Gymnasium. A tool returns one value."""
    try:
        function: Any = ast.parse(textwrap.dedent(inspect.getsource(getattr(kind, method)))).body[0]
    except (AttributeError, OSError, TypeError, SyntaxError):
        return False
    nodes = list(ast.walk(function))

    def is_step(value: ast.AST | None, depth: int) -> bool:
        if isinstance(value, ast.Tuple):
            return len(value.elts) > 2
        if value is None or depth == 0:
            return False
        if isinstance(value, ast.Await):
            return is_step(value.value, depth)
        if isinstance(value, ast.IfExp):
            return is_step(value.body, depth) or is_step(value.orelse, depth)
        if isinstance(value, ast.Call):
            owner, _, name = ast.unparse(value.func).partition(".")
            return owner in ("self", "super()") and answers_text(
                kind if owner == "self" else kind.__mro__[1], name, depth - 1
            )
        assigned = [
            n.value for n in nodes if isinstance(n, ast.Assign) and ast.unparse(value) in map(ast.unparse, n.targets)
        ]
        return any(is_step(one, depth - 1) for one in assigned)

    hint = getattr(function, "returns", None)
    if isinstance(hint, ast.Subscript) and ast.unparse(hint.value).lower().endswith("tuple") and is_step(hint.slice, 0):
        return True
    return any(isinstance(node, ast.Return) and is_step(node.value, depth) for node in nodes)


NO_TOOLS = ("reset", "step", "get_reward", "close", "render", "seed")


def methods_beside_step(kind: type) -> tuple[list[str], list[str]]:
    """Returns the tools of a class that also has `step`, and its other public methods that nothing calls.

    The attribute `tools` names the tools. Without it, they are the public methods with a docstring that the
    class does not use itself.
    """
    methods = dict(inspect.getmembers(kind, inspect.isfunction))
    named = getattr(kind, "tools", None)
    if isinstance(named, (list, tuple)) and all(isinstance(name, str) and name in methods for name in named):
        return list(named), []
    used = used_by(kind, [name for name in methods if name in NO_TOOLS or name.startswith("__")])
    free = [
        name
        for name, method in methods.items()
        if name[0] != "_" and name not in used and "-packages" not in method.__code__.co_filename
    ]
    return [name for name in free if methods[name].__doc__], [name for name in free if not methods[name].__doc__]


def used_by(kind: type, methods: list[str]) -> list[str]:
    """Returns some methods of a class and all names that they mention, also through other methods."""
    used = list(methods)
    for name in used:
        for base in kind.__mro__:
            body = vars(base).get(name)
            body = getattr(body, "__func__", None) or getattr(body, "fget", body)
            if inspect.isfunction(body):
                used += sorted(names_in(getattr(inspect.unwrap(body), "__code__", None)) - set(used))
    return used


def names_in(code: object) -> set[str]:
    if not isinstance(code, types.CodeType):
        return set()
    return set(code.co_names).union(*map(names_in, code.co_consts))
