"""Fails if too many parameters have the type `Any`, in all of these Python files or in one package.

    any_share.py FILE...

`Any | None` and a missing hint count too, and so does an alias that hides `Any`, such as `Json = dict[str, Any]`.
A container that is written out, such as `dict[str, Any]`, has no limit. The share with those is only printed.
"""

import ast
import pathlib
import re
import sys
from collections.abc import Iterator

MAX_SHARE = 0.08
PACKAGES = ("python/focus_rollouts/", "python/focus_worker/")


def names_in(hint: str) -> set[str]:
    return set(re.findall(r"\w+", hint))


def is_any(hint: str) -> bool:
    """Says whether `Any` stands in a hint outside of each container."""
    hint = re.sub(r"\b(Optional|Union)\[(.*)\]", r"\2", hint)
    # The innermost brackets go first, so that the `Any` in `list[int] | Any | set[int]` stays.
    while (shorter := re.sub(r"\[[^\[\]]*\]", "", hint)) != hint:
        hint = shorter
    return "Any" in names_in(hint)


def aliases_in(tree: ast.Module) -> Iterator[tuple[str, set[str]]]:
    """Yields the name of each type alias, and the names in its definition."""
    for node in ast.walk(tree):
        if not isinstance(node, (ast.Assign, ast.AnnAssign)):
            continue
        name = ast.unparse(node.targets[0] if isinstance(node, ast.Assign) else node.target)
        if name.lstrip("_")[:1].isupper() and isinstance(node.value, (ast.Name, ast.Subscript, ast.BinOp)):
            yield name, names_in(ast.unparse(node.value))


def imports_in(tree: ast.Module) -> Iterator[tuple[str, str, str]]:
    """Yields the last part of the module, the name there and the name here, for each imported name."""
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.module:
            for alias in node.names:
                yield node.module.rpartition(".")[2], alias.name, alias.asname or alias.name


def module_of(file: str) -> str:
    path = pathlib.PurePath(file)
    return path.parent.name if path.stem == "__init__" else path.stem


def hiding_names(trees: dict[str, ast.Module]) -> dict[str, set[str]]:
    """Returns the aliases that lead to `Any` in each file. Modules of the same name share them, which errs upwards."""
    aliases = {file: list(aliases_in(tree)) for file, tree in trees.items()}
    imports = {file: list(imports_in(tree)) for file, tree in trees.items()}
    hiding: dict[str, set[str]] = {file: set() for file in trees}
    while True:
        known = {(module_of(file), name) for file in trees for name in hiding[file]}
        more = {
            file: {name for name, used in aliases[file] if used & {"Any", *hiding[file]}}
            | {here for module, there, here in imports[file] if (module, there) in known}
            for file in trees
        }
        if more == hiding:
            return hiding
        hiding = more


def hints_in(tree: ast.Module) -> Iterator[str]:
    """Yields the hint of each parameter of each function."""
    for function in ast.walk(tree):
        if isinstance(function, (ast.FunctionDef, ast.AsyncFunctionDef)):
            for node in ast.walk(function.args):
                if isinstance(node, ast.arg) and node.arg not in ("self", "cls"):
                    yield ast.unparse(node.annotation) if node.annotation else "Any"


def main(*files: str) -> None:
    trees = {file: ast.parse(pathlib.Path(file).read_text()) for file in files}
    hiding = hiding_names(trees)
    too_many = []
    for folder in ("", *PACKAGES):
        hints = [(hint, hiding[file]) for file in files if file.startswith(folder) for hint in hints_in(trees[file])]
        counted = sum(is_any(hint) or bool(names_in(hint) & hidden) for hint, hidden in hints) / len(hints)
        written = sum(bool(names_in(hint) & {"Any", *hidden}) for hint, hidden in hints) / len(hints)
        print(f"{folder or 'all files'}: {counted:.1%} are Any or hide it, {written:.1%} with containers")
        if counted > MAX_SHARE:
            too_many.append(folder or "all files")
    if too_many:
        sys.exit(f"more than {MAX_SHARE:.0%} of the parameters are Any in {', '.join(too_many)}: give them their types")


main(*sys.argv[1:])
