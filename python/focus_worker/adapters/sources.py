"""Reads the source of functions that have no type hints, as those of public packages often do not."""

from __future__ import annotations

import ast
import inspect
import textwrap
import types
from contextlib import suppress

type Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda


def definition_of(code: object) -> Definition | None:
    """Returns the syntax tree of a function or of its code, or None if it has no source."""
    code = getattr(inspect.unwrap(code), "__code__", None) if callable(code) else code
    if not isinstance(code, types.CodeType):
        return None
    with suppress(OSError, SyntaxError):
        # A text of several lines in a method can begin at the margin, so the method cannot be dedented.
        tree = ast.parse("if 1:\n" + textwrap.indent(inspect.getsource(code), " "))
        for node in ast.walk(tree):
            is_function = isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda))
            if is_function and getattr(node, "name", "<lambda>") == code.co_name:
                return node  # type: ignore[return-value]
    return None


def name_of(node: ast.AST) -> str:
    """Returns the last name of an expression such as `text` or `self.text`, or ""."""
    return str(getattr(node, "attr", None) or getattr(node, "id", ""))
