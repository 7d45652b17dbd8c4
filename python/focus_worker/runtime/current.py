"""Has the variables that all workers share when several of them run inside the user's own process."""

from __future__ import annotations

import contextvars
from collections.abc import Callable
from typing import Any

RESTORE: dict[str, Callable[[], object]] = {}  # each function gives a global random generator the user's state back
# The Dialogue that the running asyncio task belongs to. All workers share it, because their event loop has only one
# task factory, which reads it.
CURRENT: contextvars.ContextVar[Any] = contextvars.ContextVar("dialogue", default=None)
