"""Keeps a run to one version of the user's files: a file that has changed since the start is not imported."""

from __future__ import annotations

import ast
import glob
import hashlib
import itertools
import os
from collections.abc import Iterator
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType

from .blame import fatal

MAX_FILES = 500  # the most files that one scan hashes before anything has imported them
DIGESTS: dict[str, str] = {}  # the SHA-256 of each file when it was first seen, by its absolute path
USED: set[str] = set()  # the files that are imported, or that an import statement names


def digest(file: str) -> str:
    try:
        return hashlib.sha256(Path(file).read_bytes()).hexdigest()
    except OSError:
        return ""


def check(file: str) -> None:
    if file in DIGESTS and digest(file) != DIGESTS[file]:
        raise fatal(
            f"{file} has changed since the job started, and a run has one version of your code. "
            "Undo the change and continue with --resume, or start a new run"
        )


def guard_imports() -> None:
    read = SourceFileLoader.get_code

    def get_code(self: SourceFileLoader, fullname: str) -> CodeType | None:
        file = os.path.abspath(self.path)
        check(file)
        if file in DIGESTS:  # Python's cache misses an edit that keeps the size and the second
            return self.source_to_code(self.get_data(file), self.path)
        return read(self, fullname)

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]


def record(file: str, root: str) -> None:
    """Notes the version of a file, and of the files below root that it can import later."""
    files = [file]
    for path in itertools.islice(files, MAX_FILES):
        if path not in USED:
            USED.add(path)
            DIGESTS.setdefault(path, digest(path))
            files += sorted(set(imported(path, root)) - USED - set(files))


def record_folder(folder: str) -> None:
    """Notes the versions of the files in a folder and its subfolders, because code can import them by a name that it computes."""
    for pattern in ("*.py", "*/*.py"):
        for file in itertools.islice(glob.iglob(os.path.join(glob.escape(folder), pattern)), MAX_FILES):
            if file not in DIGESTS and os.path.isfile(file):
                DIGESTS[file] = digest(file)


def imported(file: str, root: str) -> Iterator[str]:
    """Yields the files that the import statements of a file name, also those inside of functions."""
    try:
        tree = ast.parse(Path(file).read_bytes())
    except (OSError, SyntaxError, ValueError):
        return
    for level, name in imports(tree):
        for start in [os.path.join(file, *[".."] * level)] if level else [root, os.path.dirname(file)]:
            path = os.path.normpath(start)
            for part in name.split("."):
                path = os.path.join(path, part)
                yield from filter(os.path.isfile, [path + ".py", os.path.join(path, "__init__.py")])


def imports(tree: ast.AST) -> Iterator[tuple[int, str]]:
    """Yields the number of leading dots and the dotted name of everything that is imported."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from ((0, alias.name) for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield from ((node.level, f"{node.module or ''}.{alias.name}".lstrip(".")) for alias in node.names)
