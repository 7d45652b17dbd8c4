"""Runs what a model wrote in a sandbox of focus, with the settings of the job's section `sandbox`.

    with Sandbox() as box:
        box.write("/app/a.py", code)
        passed = box.run("python3 a.py", timeout=10).code == 0

A sandbox that is lost raises a ConnectionError, which focus never turns into a reward.
"""

from __future__ import annotations

import os
import sys
from typing import Any, NamedTuple, Self

from . import _owner
from ._server import SandboxError, SandboxLost, call

__all__ = ["Result", "Sandbox", "SandboxError", "SandboxLost"]


class Result(NamedTuple):
    """How a command ended.

    code: The exit code. It is never 0 if the command reached a limit.
    output: The standard output and standard error. Above 1 MiB, it has only the start and the end.
    limit: The limit that ended the command: `time`, `memory`, `disk` or `processes`. It is `broken` if the sandbox can run no more commands, and else empty.
    """

    code: int
    output: str
    limit: str


class Sandbox:
    """A sandbox for code that the model wrote. `copy.deepcopy` gives a new sandbox with a copy of its files.

    image: The name of a container image. Without one, the sandbox has this machine's system folders and this Python.
    """

    def __init__(self, image: str = "") -> None:
        self._id: int | None = None
        self._pid = os.getpid()
        self._image = image
        # The owner of a run with workers opens a sandbox only if it needs a result. Until then, these are its files.
        self._postponed: tuple[tuple[str, str | bytes], ...] | None = ()
        if _owner.is_owner():
            _owner.refuse_unless_loading()
        else:
            self._open()

    def _open(self) -> None:
        self._id = call("open", {"Image": self._image, "Python": sys.executable})[0]
        files, self._postponed = self._postponed or (), None
        for path, content in files:
            self.write(path, content)

    def _call(self, op: str, data: str | bytes = b"", **fields: Any) -> tuple[Any, bytes]:
        if self._postponed is not None:
            with _owner.needed():
                self._open()
        if self._id is None or self._pid != os.getpid():
            raise ValueError("the sandbox is closed, or belongs to another process")
        return call(op, {"Box": self._id, **fields}, data.encode(errors="replace") if isinstance(data, str) else data)

    def run(self, command: str, *, input: str | bytes = b"", timeout: float = 60) -> Result:
        """Runs a command in a new bash, and waits for its end.

        command: The text of the command.
        input: Its standard input.
        timeout: Its time limit in seconds. Time in which it waits for a CPU does not count.
        """
        if not timeout > 0:
            raise ValueError(f"timeout: {timeout} is not above 0")
        try:
            end, output = self._call("run", input, Command=command, Seconds=min(timeout, 1e6))
        except SandboxError as error:
            # The model can cause this, as by removing bash, so it is a failed command. SandboxLost passes through.
            return Result(127, str(error), "broken")
        # A command can exit with 0 and still have exceeded a limit. It must not look like a success.
        code = end["Code"] or (137 if end["Limit"] else 0)
        return Result(code, output.decode(errors="replace"), end["Limit"])

    def write(self, path: str, content: str | bytes) -> None:
        """Writes `content` to the file at the absolute `path`, and makes the folders above it."""
        if self._postponed is not None:
            self._postponed += ((_absolute(path), content),)
            return
        self._call("write", content, Path=_absolute(path))

    def read(self, path: str) -> bytes:
        """Reads the file at the absolute `path`, which may have 32 MiB. It raises `FileNotFoundError` if there is no such file."""
        return self._call("read", Path=_absolute(path))[1]

    def close(self) -> None:
        """Ends the processes and removes the files."""
        self._postponed = None
        if self._id is not None:
            self._call("close")
            self._id = None

    def __deepcopy__(self, _: object) -> Sandbox:
        other = object.__new__(Sandbox)
        other._id = None if self._id is None else self._call("fork")[0]
        other._pid = self._pid
        other._image = self._image
        other._postponed = self._postponed
        return other

    def __del__(self) -> None:
        if getattr(self, "_id", None) is not None and self._pid == os.getpid():
            call.unclosed.append(self._id)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _absolute(path: str) -> str:
    if not os.fspath(path).startswith("/"):
        raise ValueError(f"{path} is no absolute path, such as /app/a.py")
    return os.fspath(path)
