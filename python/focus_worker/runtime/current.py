"""Has what all workers of one process share."""

from __future__ import annotations

import contextvars
from collections.abc import Callable
from typing import Any

RESTORE: dict[str, Callable[[], object]] = {}  # each puts a random generator of the caller back
# The Dialogue that a task belongs to. An event loop has only one task factory, which reads it.
CURRENT: contextvars.ContextVar[Any] = contextvars.ContextVar("dialogue", default=None)
