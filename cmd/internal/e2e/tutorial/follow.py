"""Follows a page of the manual in the working directory, as its reader would: follow.py PAGE

- A block after the words "as `NAME`:" is saved as that file.
- A block after the words "Add this to `NAME`:" is appended to that script. It runs at once like a cell of a notebook,
  so the script's earlier parts do not run again.
- Each command of an `sh` block is run. It must succeed, or end as its comment `# exit code N` says.
- A command with the comment `# keeps running` is a server, and runs until the page ends.
- A `text` block must be in what the last `sh` block or cell printed. `…` stands for any text.
- Other blocks are not run. `bash` and `console` are for commands and output that need a GPU, a cluster or the internet.

Only the ports differ from the page: they are free ones.
"""

import argparse
import contextlib
import io
import pathlib
import random
import re
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

BLOCK = re.compile(
    r"(?:as `([^`]+)`:\n\n|[Aa]dd this to `([^`]+)`:\n\n)?^```(\w+)\n(.*?)^```$", re.DOTALL | re.MULTILINE
)
ADDRESS = re.compile(r"127\.0\.0\.1:(\d+)")
EXIT_CODE = re.compile(r"# exit code (\d+)")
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
    done = subprocess.run(
        ["bash", "-c", command],
        check=False,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=900,
    )
    expected = EXIT_CODE.search(command)
    if done.returncode != (int(expected[1]) if expected else 0):
        sys.exit(f"{done.stdout}exit code {done.returncode}")
    return done.stdout


def run_cell(script: pathlib.Path, cell: str, variables: dict[str, Any]) -> str:
    before = script.read_text() if script.exists() else ""
    script.write_text(f"{before}{cell}\n")
    code = compile("\n" * before.count("\n") + cell, script, "exec")  # a traceback then has the lines of the script
    output = io.StringIO()
    try:
        with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
            exec(code, variables)  # noqa: S102 - the code is that of our own manual
    except BaseException:
        print(output.getvalue(), file=sys.stderr)
        raise
    return output.getvalue()


def serve(command: str, stack: contextlib.ExitStack) -> None:
    """Starts a server, and waits until it listens. The stack ends it."""
    address = ADDRESS.search(command)
    if not address:
        sys.exit("a server in the manual needs --addr 127.0.0.1:PORT")
    server = stack.enter_context(
        subprocess.Popen(["bash", "-c", "exec " + command], stdin=subprocess.DEVNULL, stdout=sys.stderr)
    )
    stack.callback(server.terminate)
    deadline = time.monotonic() + 120
    while server.poll() is None and time.monotonic() < deadline:
        with contextlib.suppress(ConnectionRefusedError), socket.create_connection(("127.0.0.1", int(address[1]))):
            return
        time.sleep(0.1)
    sys.exit("the server does not listen")


def compare(shown: str, printed: str) -> None:
    """Exits unless the parts between the `…` were printed, in their order."""
    rest = printed
    for part in re.split("…\n?", shown):
        if part not in rest:
            sys.exit(f"the page shows:\n{part}\nbut the commands printed:\n{printed}")
        rest = rest[rest.index(part) + len(part) :]


def program_of(page: str) -> list[tuple[str, str, str, str]]:
    """Returns the blocks that are saved or run."""
    return [block for block in BLOCK.findall(page) if block[0] or block[1] or block[2] == "sh"]


def follow(page: str, *, compares: bool) -> str:
    """Returns what the commands printed."""
    printed: list[str] = []  # one text for each `sh` block and each cell
    variables: dict[str, dict[str, Any]] = {}  # by script
    with contextlib.ExitStack() as stack:
        for name, script, language, text in BLOCK.findall(with_free_ports(page)):
            if name:
                pathlib.Path(name).parent.mkdir(parents=True, exist_ok=True)
                pathlib.Path(name).write_text(text)
            elif script:
                print(">>>", text.partition("\n")[0], file=sys.stderr)
                printed.append(
                    run_cell(pathlib.Path(script), text, variables.setdefault(script, {"__name__": "__main__"}))
                )
            elif language == "sh":
                printed.append("")
                for command in text.replace("\\\n", "").splitlines():
                    print("$", command, file=sys.stderr)
                    if command.startswith(SERVERS) or "# keeps running" in command:
                        serve(command, stack)
                    else:
                        printed[-1] += run(command)
            elif language == "text" and compares:
                compare(text, printed[-1] if printed else "")
    if not printed:
        sys.exit("there is no command to run")
    return "".join(printed)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("page", type=pathlib.Path)
    parser.add_argument(
        "--replaced-by",
        type=pathlib.Path,
        help="today's form of a page of a release. The release's page then runs only if their programs differ, "
        "and it may print other texts than it shows",
    )
    arguments = parser.parse_args()
    source, newer = arguments.page.read_text(), arguments.replaced_by
    if not (newer and newer.exists() and program_of(newer.read_text()) == program_of(source)):
        print(follow(source, compares=not newer), end="")
