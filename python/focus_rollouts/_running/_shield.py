"""Stands between a worker of Ray and `focus job`: `python _shield.py WORKER_PID PROGRAM ARG...`.

Ray kills the direct children of a worker that ends. If that is this process, the program sees that its parent is gone,
and closes its run. The first line of the output is the program's pid.
"""

import contextlib
import os
import subprocess
import sys


def main(worker: str, program: str, *args: str) -> int:
    child = subprocess.Popen(
        ["/bin/sh", "-c", 'echo $$; exec "$@"', "focus", program, "job", f"--parent={os.getpid()}", *args],
        close_fds=False,
    )
    os.dup2(os.open(os.devnull, os.O_WRONLY), 1)  # the worker must see the end of the program's output
    while os.getppid() == int(worker):
        with contextlib.suppress(subprocess.TimeoutExpired):
            return child.wait(0.1)
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
