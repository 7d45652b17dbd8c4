"""Guesses from its source whether a class is a game in text or has tools."""

from __future__ import annotations

import ast
import inspect
import textwrap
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
            return owner in ("self", "super()") and answers_text(kind if owner == "self" else kind.__mro__[1], name, depth - 1)
        assigned = [n.value for n in nodes if isinstance(n, ast.Assign) and ast.unparse(value) in map(ast.unparse, n.targets)]
        return any(is_step(one, depth - 1) for one in assigned)

    hint = getattr(function, "returns", None)
    if isinstance(hint, ast.Subscript) and ast.unparse(hint.value).lower().endswith("tuple") and is_step(hint.slice, 0):
        return True
    return any(isinstance(node, ast.Return) and is_step(node.value, depth) for node in nodes)
