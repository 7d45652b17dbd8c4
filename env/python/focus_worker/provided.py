"""Lets a method import the modules of focus_rollouts that the program has sent, with or without the installed package."""

from __future__ import annotations

import sys
import types
from collections.abc import Sequence
from importlib.machinery import ModuleSpec
from typing import Any

PACKAGE = "focus_rollouts"
MODULES: dict[str, types.ModuleType] = {}  # by their names in the package


def provide(texts: dict[str, str]) -> None:
    """Makes the modules importable. It does not import an installed package, which takes long."""
    if MODULES:
        return
    for name, text in sorted(texts.items()):
        if name not in sys.modules:
            module = sys.modules[name] = types.ModuleType(name)
            exec(compile(text, f"<focus>/{name}", "exec"), vars(module))  # noqa: S102 (the text is part of the program)
        MODULES[name.partition(".")[2]] = sys.modules[name]
    sys.meta_path.append(StandIn())  # last, so that an installed package is found first


class StandIn:
    """Finds and loads a package that has only those modules."""

    is_loaded = False

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        if name == PACKAGE:
            loader: Any = self  # its base class, in importlib.abc, is slow to import
            return ModuleSpec(name, loader, is_package=True)
        if self.is_loaded and name.startswith(PACKAGE + "."):
            from .owner import need_module

            need_module(PACKAGE)
            raise ModuleNotFoundError(
                f"{name} needs the whole package: install it for {sys.executable}, or set python.interpreter",
                name=PACKAGE,
            )
        return None

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: types.ModuleType) -> None:
        vars(module).update(MODULES)
        self.is_loaded = True
