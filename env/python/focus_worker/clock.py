"""Measures the time of the main thread without the time in which it waited for a free core."""

import os
import time

try:
    STATISTICS = os.open("/proc/self/schedstat", os.O_RDONLY)
except OSError:  # only Linux has it
    STATISTICS = -1


def now() -> float:
    """Returns seconds since some fixed moment. A busy machine does not make them pass faster."""
    waited = int(os.pread(STATISTICS, 128, 0).split()[1]) if STATISTICS >= 0 else 0
    return time.monotonic() - waited / 1e9
