"""Shows the progress of `play`. Terminals and notebooks both overwrite a line after a carriage return.

The program writes the figures, in progressParts of cmd/internal/cli/progress.go.
"""

from __future__ import annotations

import math
import os
import shutil
import sys
import time
from collections.abc import Sequence

_CELLS = 20
_LOG_SECONDS = 5


class Bar:
    """One line that is overwritten. A log file gets a new line every few seconds instead."""

    def __init__(self) -> None:
        self._in_notebook = any(kind.__module__.startswith("ipykernel") for kind in type(sys.stdout).__mro__)
        self._file = sys.stdout if self._in_notebook else sys.stderr  # a notebook shows stderr in red
        self._overwrites = self._in_notebook or self._file.isatty() and os.environ.get("TERM") != "dumb"
        self._shown = 0
        self._logged = -math.inf

    def show(self, done: int, total: int, parts: Sequence[str]) -> None:
        """total: is 0 if it is not known. parts: the texts after the bar, the most important one first."""
        if not self._overwrites:
            if done == total > 0 or time.monotonic() - self._logged >= _LOG_SECONDS:
                self._logged = time.monotonic()
                self._write("  ".join(parts) + "\n")
            return
        width = 100 if self._in_notebook else shutil.get_terminal_size().columns - 1
        line = f"[{'#' * (_CELLS * min(done, total) // total):.<{_CELLS}}]" if total and width > 3 * _CELLS else ""
        for part in parts:
            if len(line) + 2 + len(part) <= width:  # a line that wraps cannot be overwritten
                line = f"{line}  {part}".lstrip()
        self._write("\r" + line.ljust(self._shown))
        self._shown = len(line)

    def say(self, text: str) -> None:
        self.end()
        self._write(text + "\n")

    def end(self) -> None:
        """Leaves the line as it is, so that other output begins below it."""
        if self._shown:
            self._write("\n")
        self._shown = 0

    def _write(self, text: str) -> None:
        self._file.write(text)
        self._file.flush()
