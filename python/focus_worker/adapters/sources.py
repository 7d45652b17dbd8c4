"""Reads the source of functions that have no type hints, as those of public packages often do not."""

from __future__ import annotations

import ast
import functools
import inspect
import types

type Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda


def definition_of(code: object) -> Definition | None:
    """Returns the syntax tree of a function or of its code, or None if it has no source."""
    code = getattr(inspect.unwrap(code), "__code__", None) if callable(code) else code
    if not isinstance(code, types.CodeType):
        return None
    try:
        definitions = definitions_in("".join(inspect.findsource(code)[0]))
    except (OSError, SyntaxError):
        return None
    found = [node for node in definitions.get(code.co_firstlineno, ()) if name_of_function(node) == code.co_name]
    # Of several lambdas in one line, it is the innermost one around all expressions of the code.
    places = [(line, column) for line, _, column, _ in code.co_positions() if line and column]
    around = [node for node in found if all((node.lineno, node.col_offset) < at < end_of(node) for at in places)]
    return max(around or found, key=lambda node: node.col_offset, default=None)


@functools.lru_cache(16)
def definitions_in(source: str) -> dict[int, list[Definition]]:
    """Returns the functions of a file by their first lines, which can be those of their decorators."""
    definitions: dict[int, list[Definition]] = {}
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)):
            first = min(one.lineno for one in (node, *getattr(node, "decorator_list", ())))
            definitions.setdefault(first, []).append(node)
    return definitions


def name_of_function(node: Definition) -> str:
    return "<lambda>" if isinstance(node, ast.Lambda) else node.name


def end_of(node: Definition) -> tuple[int, int]:
    return node.end_lineno or 0, node.end_col_offset or 0


def name_of(node: ast.AST) -> str:
    """Returns the last name of an expression such as `text` or `self.text`, or ""."""
    return str(getattr(node, "attr", None) or getattr(node, "id", ""))
