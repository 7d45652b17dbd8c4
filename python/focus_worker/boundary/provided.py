"""Lets a job's files import the modules of focus_rollouts that the program has sent, with or without the package."""

from __future__ import annotations

import ast
import sys
import types
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec, module_from_spec
from typing import Any

from . import hints

PACKAGE = "focus_rollouts"
MODULES: dict[str, types.ModuleType] = {}  # by their names in the package
OFFERED: list[SentModules] = []  # it has at most one item


def offer(texts: dict[str, str]) -> None:
    """Makes the modules of focus_rollouts importable from their sources.

    They run only once something asks for the package.
    """
    if OFFERED or not texts:
        return
    OFFERED.append(SentModules(texts))
    sys.meta_path.insert(0, OFFERED[0])
    sys.meta_path.append(StandIn())  # last, so that an installed package is found first


def provide() -> None:
    """Runs the offered modules. It does not import an installed package, which takes long."""
    for sent in OFFERED:
        sys.modules.setdefault(f"{PACKAGE}._hints", hints)  # the package has a copy of it, which is not sent
        # The private modules come last, because they import public ones.
        for name in sorted((name for name in sent.texts if name.count(".") == 1), key=lambda n: ("._" in n, n)):
            if name not in sys.modules:
                sys.modules[name] = module_from_spec(sent.spec_of(name))
                sent.exec_module(sys.modules[name])
            MODULES[name.partition(".")[2]] = sys.modules[name]


def top_level_names() -> dict[str, object]:
    """Returns what the package's own __init__.py imports from the modules that focus has sent."""
    return {
        alias.asname or alias.name: getattr(MODULES[node.module], alias.name)
        for node in ast.parse(OFFERED[0].texts.get(PACKAGE, "")).body
        if isinstance(node, ast.ImportFrom) and node.module in MODULES
        for alias in node.names
    }


class SentModules:
    """Imports the modules of focus_rollouts whose sources focus has sent. The name of a package ends with `.__init__`."""

    def __init__(self, texts: dict[str, str]) -> None:
        self.texts = {name.removesuffix(".__init__"): text for name, text in texts.items()}
        self.packages = self.texts.keys() - texts.keys()

    def spec_of(self, name: str) -> ModuleSpec:
        loader: Any = self
        return ModuleSpec(name, loader, is_package=name in self.packages)

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        if name == PACKAGE:
            provide()
            return self.installed()
        return self.spec_of(name) if name in self.texts else None

    def installed(self) -> ModuleSpec | None:
        """Returns the package that another finder has, if there is one."""
        others = (finder for finder in sys.meta_path if not isinstance(finder, (SentModules, StandIn)))
        specs = (finder.find_spec(PACKAGE, None) for finder in others if hasattr(finder, "find_spec"))
        spec = next((spec for spec in specs if spec), None)
        if spec and spec.loader:
            loader: Any = DeferredLoader(spec)
            spec.loader = loader
        return spec

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: types.ModuleType) -> None:
        code = compile(self.texts[module.__name__], f"<focus>/{module.__name__}", "exec")
        exec(code, vars(module))  # noqa: S102 (the text is part of the program)


class DeferredLoader:
    """Loads an installed package only when a name is missing, because it imports pyarrow into each worker."""

    def __init__(self, spec: ModuleSpec) -> None:
        self.spec = spec
        self.loader: Any = spec.loader

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: types.ModuleType) -> None:
        def missing(name: str) -> object:
            if name.startswith("__") and name not in ("__all__", "__version__"):
                raise AttributeError(name)
            # One of its modules may be asking for another, and __init__.py would find the first one unfinished.
            if find_spec(f"{PACKAGE}.{name}"):
                return import_module(f"{PACKAGE}.{name}")
            self.loader.exec_module(module)
            if vars(module).get("__getattr__") is missing:
                del vars(module)["__getattr__"]
            return getattr(module, name)

        self.spec.loader = self.loader
        vars(module).update(MODULES, **top_level_names(), __getattr__=missing, __loader__=self.loader)


class StandIn:
    """Provides a package focus_rollouts with only the modules that focus has sent, if the real package is not installed."""

    is_loaded = False

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        if name == PACKAGE:
            loader: Any = self  # its base class, in importlib.abc, is slow to import
            return ModuleSpec(name, loader, is_package=True)
        if self.is_loaded and name.startswith(PACKAGE + "."):
            from ..runtime.owner import require_module

            require_module(PACKAGE)
            raise ModuleNotFoundError(
                f"{name} needs the whole package: install it for {sys.executable}, or set python.interpreter",
                name=PACKAGE,
            )
        return None

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: types.ModuleType) -> None:
        vars(module).update(MODULES, **top_level_names())
        self.is_loaded = True
