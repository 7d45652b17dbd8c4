"""Follows a page of the manual in the working directory, as its reader would: follow.py PAGE [--opening]

- A block after the words "as `NAME`:" is saved as that file.
- Each line of an `sh` block is run, and must succeed. A server runs until the page ends.
- A `text` block must be in what the last `sh` block printed. A line `…` stands for any lines.

Only the ports differ from the page: they are free ones.
"""

import argparse
import contextlib
import pathlib
import random
import re
import socket
import subprocess
import sys
import time
from collections.abc import Iterator

BLOCK = re.compile(r"(?:as `([^`]+)`:\n\n)?^```(\w+)\n(.*?)^```$", re.DOTALL | re.MULTILINE)
ADDRESS = re.compile(r"127\.0\.0\.1:(\d+)")
SERVERS = ("focus serve", "focus view")


def free_ports() -> Iterator[int]:
    """Yields ports below those that Linux hands out, so that no other test gets one before the page needs it."""
    for port in random.sample(range(20000, 30000), 100):
        with contextlib.suppress(OSError):
            socket.create_server(("127.0.0.1", port)).close()
            yield port


def with_free_ports(page: str) -> str:
    free = dict(zip(set(ADDRESS.findall(page)), free_ports(), strict=False))
    return ADDRESS.sub(lambda match: f"127.0.0.1:{free[match[1]]}", page)


def run(command: str) -> str:
    done = subprocess.run(["bash", "-c", command], check=False, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900)
    if done.returncode != 0:
        sys.exit(f"{done.stdout}{done.stderr}exit code {done.returncode}")
    return done.stdout


def serve(command: str, stack: contextlib.ExitStack) -> None:
    """Starts a server, and waits until it listens. The stack ends it."""
    address = ADDRESS.search(command)
    if not address:
        sys.exit("a server in the manual needs --addr 127.0.0.1:PORT")
    server = stack.enter_context(subprocess.Popen(["bash", "-c", "exec " + command], stdin=subprocess.DEVNULL, stdout=sys.stderr))
    stack.callback(server.terminate)
    deadline = time.monotonic() + 120
    while server.poll() is None and time.monotonic() < deadline:
        with contextlib.suppress(ConnectionRefusedError), socket.create_connection(("127.0.0.1", int(address[1]))):
            return
        time.sleep(0.1)
    sys.exit("the server does not listen")


def follow(page: str) -> str:
    """Returns what the last commands printed."""
    printed = None
    with contextlib.ExitStack() as stack:
        for name, language, text in BLOCK.findall(with_free_ports(page)):
            if name:
                pathlib.Path(name).write_text(text)
            elif language == "sh":
                printed = ""
                for command in text.splitlines():
                    print("$", command, file=sys.stderr)
                    if command.startswith(SERVERS):
                        serve(command, stack)
                    else:
                        printed += run(command)
            elif language == "text":
                for part in text.split("…\n"):
                    if part not in (printed or ""):
                        sys.exit(f"the page shows:\n{part}but the commands printed:\n{printed}")
    if printed is None:
        sys.exit("there is no command to run")
    return printed


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("page", type=pathlib.Path)
    parser.add_argument("--opening", action="store_true", help="stop at the first section")
    args = parser.parse_args()
    whole = args.page.read_text()
    print(follow(whole.partition("\n## ")[0] if args.opening else whole), end="")
