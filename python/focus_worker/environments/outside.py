"""Watches whether an environment keeps state outside of its objects, where a copy would share it.

The verdict holds for all sessions of the environment in this worker: a connection or a process that one
of them opens can serve the others without another audit event. Reading a file is no state, and neither
is appending to a file that nobody reads.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from types import FrameType
from typing import Any

from .. import PACKAGE
from ..runtime.calls import FRAME
from ..runtime.files import FOLDERS, root_of, short
from .shared import Globals

# What these events open can be used later, so they also count while a file of the job is imported.
LASTING = {
    **dict.fromkeys(
        ("subprocess.Popen", "os.system", "os.fork", "os.forkpty", "os.posix_spawn", "os.spawn"), "starts a process"
    ),
    **dict.fromkeys(
        ("socket.connect", "socket.bind", "socket.sendto", "socket.sendmsg", "http.client.send"), "uses a socket"
    ),
    **dict.fromkeys(("ctypes.dlopen", "ctypes.dlsym"), "uses ctypes"),
    "focus.sandbox": "uses a sandbox",
    "sqlite3.connect": "opens a database",
    "mmap.__new__": "maps memory",
    "open": "writes a file",
}
CHANGES = {
    **dict.fromkeys(("os.mkdir", "os.rmdir", "os.remove", "os.rename", "os.link", "os.symlink"), "changes a folder"),
    **dict.fromkeys(("os.truncate", "os.chmod", "os.chown", "os.utime", "os.setxattr"), "changes a file"),
    **dict.fromkeys(("os.chdir", "os.putenv", "os.unsetenv"), "changes its process"),
    "os.kill": "signals a process",
}
READS = dict.fromkeys(("os.listdir", "os.scandir", "focus.stat"), "reads what it has written to a file")
EVENTS = {**LASTING, **CHANGES, **READS}
# These databases open their files in C, without an audit event. shelve uses the first two.
SILENT = ("_dbm", "_gdbm", "duckdb", "lmdb")
MAX_LOGS = 10_000
ACCESS_READ = 1  # the value of mmap.ACCESS_READ

WATCHES: list[Watch] = []


class Watch:
    """Records whether one environment has touched state that copies of its objects would share."""

    logs_are_read = False  # a reward gets the objects, and so can read their files

    def __init__(self) -> None:
        self.why = ""  # the reason why its objects must not be copied; empty while it has touched nothing
        self.logs: set[str] = set()  # the files that it has appended to
        self.globals: Globals | None = None
        self.busy = 0
        if not WATCHES:
            install()
        WATCHES.append(self)

    def __enter__(self) -> None:
        """Counts all that happens until __exit__ as the work of the environment."""
        if self.globals and not self.busy and not self.why:
            self.globals.changed()  # forget changes that other code has made, such as a reward
        self.busy += 1
        FRAME.get()["watcher"] = self

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        self.busy -= 1
        if self.globals and not self.why and (name := self.globals.changed()):
            self.why = f"it changes {name}, which all its objects share"
        if not self.why and (name := next(filter(sys.modules.__contains__, SILENT), "")):
            self.why = f"it can open a database with {name.lstrip('_')}"

    def note_event(self, event: str, args: tuple[Any, ...], at: FrameType | None) -> None:
        """Sets `why` if an audit event shows state outside of the objects. at is the Python frame that caused it."""
        appends = False
        if event == "open" and args[2] & (os.O_WRONLY | os.O_RDWR | os.O_CREAT):
            if args[0] in (1, 2, os.devnull, "/dev/stdout", "/dev/stderr"):
                return
            appends = args[1] == "a" and not args[2] & os.O_RDWR and not isinstance(args[0], int)
        elif event in ("open", "focus.stat"):
            if not self.logs or isinstance(args[0], int) or absolute(args[0]) not in self.logs:
                return
            event = "focus.stat"
        elif event in READS and not self.logs or event == "mmap.__new__" and args[2] == ACCESS_READ:
            return
        line = line_of(event, at)
        if line is None:
            return
        # A log that is only appended to changes no answer, so copies may share it. That ends when the code reads it.
        if appends and not self.logs_are_read and len(self.logs) < MAX_LOGS:
            self.logs.add(absolute(args[0]))
        else:
            self.why = f"{line or 'it'} {EVENTS[event]}"


def absolute(path: str | bytes | os.PathLike[str]) -> str:
    return os.path.abspath(os.fsdecode(path))


def line_of(event: str, at: FrameType | None) -> str | None:
    """Returns the user's line that led to an event. None means that it is part of an import, or of the worker."""
    line = ""
    while at:
        file = at.f_code.co_filename
        if (
            file.startswith("<frozen importlib")
            or at.f_code.co_name == "interrupt"
            and at.f_globals.get("__package__") == f"{PACKAGE}.runtime"
        ):
            return None
        if root_of(file) or os.path.dirname(file) in FOLDERS:
            line = line or f"{short(file)}:{at.f_lineno}"
            if at.f_code.co_name == "<module>":
                return line if event in LASTING else None
        at = at.f_back
    return line


def audit(event: str, args: tuple[object, ...]) -> None:
    if event in EVENTS:
        frame = FRAME.get(None)
        # A thread that the user's code has started belongs to no frame.
        for watch in [frame.get("watcher")] if frame else [w for w in WATCHES if w.busy]:
            if watch and not watch.why:
                watch.note_event(event, args, sys._getframe().f_back)


class Audited:
    """Wraps a function such as os.stat, and raises the audit event "focus.stat" at each call. Python raises none."""

    def __init__(self, function: Callable[..., object]) -> None:
        self.function, self.__name__ = function, function.__name__

    def __call__(self, path: object, *args: object, **kwargs: object) -> Any:
        if isinstance(path, (str, bytes, os.PathLike)):
            sys.audit("focus.stat", path)
        return self.function(path, *args, **kwargs)


def install() -> None:
    """Adds the audit hook, and gives os.stat and similar functions an audit event."""
    sys.addaudithook(audit)
    for name in ("stat", "lstat", "access"):
        audited = Audited(getattr(os, name))
        for able in (os.supports_fd, os.supports_dir_fd, os.supports_follow_symlinks, os.supports_effective_ids):
            if audited.function in able:
                able.add(audited)
        setattr(os, name, audited)
