"""Reads from the methods of a class without type hints how it is played. Many public games are such classes.

A class declares these things with a type hint of `step`, and with the attributes `tools` and `add_get_reward`.
"""

from __future__ import annotations

import ast
import inspect
import textwrap
import types
from typing import Any

from ..sources import definition_of


def returns_one_value(step: object) -> bool:
    """Says whether the source of a method shows that it returns a text or a dict, as a tool does."""
    nodes = list(getattr(definition_of(step), "body", [])) if getattr(step, "__name__", "") != "<lambda>" else []
    for node in nodes:
        if isinstance(node, ast.Return):
            values = [node.value.body, node.value.orelse] if isinstance(node.value, ast.IfExp) else [node.value]
            if any(isinstance(value, (ast.Constant, ast.JoinedStr, ast.Dict)) for value in values):
                return True
        elif not isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
            nodes += ast.iter_child_nodes(node)
    return False


def returns_game_step(kind: type, method: str = "step", depth: int = 3) -> bool:
    """Says whether a method returns an observation, a reward and more, as `step` does in Gymnasium.

    A tool returns one value.
    """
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
            return owner in ("self", "super()") and returns_game_step(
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


def used_by(kind: type, methods: list[str]) -> list[str]:
    """Returns the given methods of a class, and all names that they mention directly or through other methods."""
    used = list(methods)
    for name in used:
        for base in kind.__mro__:
            body = vars(base).get(name)
            body = getattr(body, "__func__", None) or getattr(body, "fget", body)
            if inspect.isfunction(body):
                used += sorted(names_in(getattr(inspect.unwrap(body), "__code__", None)) - set(used))
    return used


def names_in(code: object) -> set[str]:
    """Returns the global names and attributes that compiled code mentions, also in its inner functions."""
    if not isinstance(code, types.CodeType):
        return set()
    return set(code.co_names).union(*map(names_in, code.co_consts))
