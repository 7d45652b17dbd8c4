"""Names the call of a method that a task belongs to. An event loop has one task factory, so all workers of a process share this."""

from __future__ import annotations

import contextvars
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .dialogue import Dialogue

CURRENT: contextvars.ContextVar[Dialogue | None] = contextvars.ContextVar("dialogue", default=None)
