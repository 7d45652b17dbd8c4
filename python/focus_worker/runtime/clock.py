"""Measures the time of the main thread without the time in which it waited for a free core."""

import os
import time

try:
    STATISTICS = os.open("/proc/self/schedstat", os.O_RDONLY)
except OSError:  # only Linux has it
    STATISTICS = -1

GRAIN = 0.001  # seconds for which an answer of the system is used again; to ask costs more than a quick call
asked = waited = cpu = 0.0  # when it was last asked, and the seconds that it named


def now() -> float:
    """Returns seconds since some fixed moment, exact to GRAIN. A busy machine does not make them pass faster."""
    global asked, waited, cpu
    at = time.monotonic()
    if at - asked > GRAIN:
        waited = int(os.pread(STATISTICS, 128, 0).split()[1]) / 1e9 if STATISTICS >= 0 else 0.0
        asked = at = time.monotonic()
        cpu = time.process_time()
    return at - waited
