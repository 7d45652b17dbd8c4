"""Measures the time of the main thread without the time in which it waited for a free core."""

import os
import time

try:
    STATISTICS = os.open("/proc/self/schedstat", os.O_RDONLY)
except OSError:  # only Linux has it
    STATISTICS = -1

# The kernel's statistics are read at most once in so many seconds, because reading them costs more than a quick call.
GRAIN = 0.001
# The time of the last reading, the seconds spent waiting for a core until then, and the CPU seconds until then.
asked = waited = cpu = 0.0


def now() -> float:
    """Returns seconds since some fixed moment, exact to GRAIN. Time spent waiting for a free core does not count."""
    global asked, waited, cpu
    at = time.monotonic()
    if at - asked > GRAIN:
        waited = int(os.pread(STATISTICS, 128, 0).split()[1]) / 1e9 if STATISTICS >= 0 else 0.0
        asked = at = time.monotonic()
        cpu = time.process_time()
    return at - waited
