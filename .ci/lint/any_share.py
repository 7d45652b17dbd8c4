"""Fails if too many parameters have the type `Any`, in all of these Python files or in one package.

    any_share.py FILE...

`Any | None`, an alias of `Any` and a missing hint count too. The share with a container such as `dict[str, Any]` is
printed, and has no limit.
"""

import ast
import pathlib
import re
import sys
from collections.abc import Callable, Iterable

MAX_SHARE = 0.08
PACKAGES = ("python/focus_rollouts/", "python/focus_worker/")


def outer_names(hint: str) -> set[str]:
    """Returns the names of a hint that stand outside of each container."""
    hint = re.sub(r"\b(Optional|Union)\[(.*)\]", r"\2", hint)
    return all_names(re.sub(r"\[.*\]", "", hint))


def all_names(hint: str) -> set[str]:
    return set(re.findall(r"\w+", hint))


def names_for_any(trees: Iterable[ast.Module], names_of: Callable[[str], set[str]]) -> set[str]:
    """Returns `Any` and each alias that leads to it."""
    aliases = [
        (ast.unparse(node.targets[0] if isinstance(node, ast.Assign) else node.target), ast.unparse(node.value))
        for tree in trees
        for node in ast.walk(tree)
        if isinstance(node, (ast.Assign, ast.AnnAssign))
        and isinstance(node.value, (ast.Name, ast.Attribute, ast.Subscript, ast.BinOp))
    ]
    names = {"Any"}
    while more := {name for name, hint in aliases if name[0].isupper() and names & names_of(hint)} - names:
        names |= more
    return names


def share(trees: list[ast.Module], names_of: Callable[[str], set[str]]) -> float:
    hints = [
        ast.unparse(node.annotation) if node.annotation else "Any"
        for tree in trees
        for function in ast.walk(tree)
        if isinstance(function, (ast.FunctionDef, ast.AsyncFunctionDef))
        for node in ast.walk(function.args)
        if isinstance(node, ast.arg) and node.arg not in ("self", "cls")
    ]
    names = names_for_any(trees, names_of)
    return sum(bool(names & names_of(hint)) for hint in hints) / max(len(hints), 1)


def main(*files: str) -> None:
    trees = {file: ast.parse(pathlib.Path(file).read_text()) for file in files}
    too_many = []
    for folder in ("", *PACKAGES):
        chosen = [tree for file, tree in trees.items() if file.startswith(folder)]
        plain = share(chosen, outer_names)
        print(f"{folder or 'all files'}: {plain:.1%} are Any, {share(chosen, all_names):.1%} with containers")
        if plain > MAX_SHARE:
            too_many.append(folder or "all files")
    if too_many:
        sys.exit(f"more than {MAX_SHARE:.0%} of the parameters are Any in {', '.join(too_many)}: give them their types")


main(*sys.argv[1:])
