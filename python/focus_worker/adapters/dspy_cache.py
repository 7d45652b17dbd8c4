"""Keeps the caches of frameworks from answering in place of the policy.

DSPy 3.5.1 stores each reply in memory and on disk, under a key without the address and the API key (dspy/clients/cache.py,
execution.py). So a rollout would get replies of another one, or of old weights, and the user's later calls of a real model
would get replies of the policy. If only some requests of a rollout are answered so, focus cannot see it.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any

DSPY_CACHE = "dspy.clients.cache"


def switch_off_caches() -> None:
    """Switches off DSPy's cache of replies in this process, also if DSPy is imported later."""
    if DSPY_CACHE in sys.modules:
        disable_cache(sys.modules[DSPY_CACHE])
    elif not any(isinstance(finder, CacheFinder) for finder in sys.meta_path):
        sys.meta_path.insert(0, CacheFinder())


def disable_cache(module: ModuleType) -> None:
    """Makes DSPy's class Cache store and find nothing, so that a later `dspy.configure_cache` has no effect."""
    cache = getattr(module, "Cache", None)
    if cache is not None:
        cache.get = cache.put = lambda *args, **keywords: None


class CacheFinder:
    """Disables DSPy's cache as soon as its module has been imported."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name == DSPY_CACHE else None
        if spec is None:
            return None
        loader: Any = spec.loader
        execute = loader.exec_module

        def execute_and_disable_cache(module: ModuleType) -> None:
            execute(module)
            disable_cache(module)

        loader.exec_module = execute_and_disable_cache
        return spec
