"""Notes the data files that the user's code reads, so that focus can tell whether a stored run is out of date."""

from __future__ import annotations

import os
import sys
from typing import Any

from .blame import is_library
from .calls import FRAME

MAX_FILES = 10_000
SYSTEM = ("/dev/", "/etc/", "/proc/", "/run/", "/sys/", "/usr/lib", "/usr/share/")
SEEN: set[str] = set()  # the files that were read or written
NEW: list[str] = []  # those that were read first, and that focus does not know yet
HOOKED: list[bool] = []


def watch() -> None:
    """Starts to note the files. The process of a script runs many jobs, and each must learn of its files."""
    SEEN.clear()
    if not HOOKED:
        HOOKED.append(True)
        sys.addaudithook(audit)


def audit(event: str, args: tuple[Any, ...]) -> None:
    if event not in ("open", "sqlite3.connect") or FRAME.get(None) is None or len(SEEN) >= MAX_FILES:
        return
    try:
        path = os.path.abspath(os.fsdecode(args[0]))
    except (TypeError, OSError):  # a file descriptor, or a working directory that is gone
        return
    # The hashes of the code are compared anyway.
    if path in SEEN or path.endswith((".py", ".pyc")) or path.startswith(SYSTEM) or is_library(path):
        return
    SEEN.add(path)
    # A file that the code has written itself is a log or a scratch file.
    is_read = event != "open" or not args[2] & (os.O_WRONLY | os.O_CREAT)
    if is_read and os.path.isfile(path) and path not in sys.path:
        NEW.append(path)


def news() -> list[str]:
    """Returns the files that focus does not know yet, and counts them as known."""
    return [NEW.pop() for _ in range(len(NEW))]
