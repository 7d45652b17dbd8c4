"""Lets the processes that multiprocessing starts with spawn or forkserver import the user's files."""

from __future__ import annotations

from multiprocessing import spawn
from typing import Any

from . import versions

FILES: dict[str, str] = {}  # the file of each module that was loaded by its path, by the module's name

FINDER = """
import importlib.util, sys

class Finder:
    def find_spec(self, name, path=None, target=None):
        if name in files:
            return importlib.util.spec_from_file_location(name, files[name])

sys.meta_path.insert(0, Finder())
"""


class InstallFinder:
    """Runs FINDER in the process that unpickles it.

    A child cannot import that code, because the worker has no files.
    """

    def __reduce__(self) -> tuple[Any, ...]:
        return exec, (FINDER, {"files": FILES})


def prepare_children() -> None:
    """Makes multiprocessing send an InstallFinder to each new process, before the function that the process runs."""
    usual = spawn.get_preparation_data

    def preparation(name: str) -> dict[str, Any]:
        for file in list(versions.USED):
            versions.check(file)
        return {**usual(name), "focus": InstallFinder()}

    spawn.get_preparation_data = preparation
