"""The function through which Python tests wait for a condition."""

import time
from collections.abc import Callable

HUNG_AFTER = 600  # seconds; unittest has no deadline, so this is the default of `go test`


def wait_until(what: str, done: Callable[[], object], pause: float = 0.05) -> None:
    """Asks `done` until its result is true. `what` completes "waited until"."""
    deadline = time.monotonic() + HUNG_AFTER
    while not done():
        if time.monotonic() > deadline:
            raise AssertionError(f"{HUNG_AFTER} s have passed while the test waited until {what}")
        time.sleep(pause)
