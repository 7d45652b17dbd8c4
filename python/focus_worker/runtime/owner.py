"""On a worker of a cluster, stops code that misses a file, module or program which the coordinator of the run has.

Rewards often turn every error into 0, so an exception would not be enough.
"""

from __future__ import annotations

import fnmatch
import glob
import os
import pkgutil
import re
import shutil
import sys
from collections.abc import Sequence
from shutil import which as find_program
from types import FrameType
from typing import TYPE_CHECKING, Any

from . import versions
from .blame import fatal

if TYPE_CHECKING:
    from _typeshed import FileDescriptorOrPath

    from .messages import MachineAnswer, Owner

STANDARD = (os.path.dirname(os.__file__) + os.sep, "<frozen ", "<focus>")
# These modules list the folders of sys.path for an import, which does not show that the user's code needs their files.
IMPORTERS = ("importlib", "_frozen_importlib", "pkgutil", "pkg_resources", "focus_worker")


class Guard:
    """Watches imports, paths and started programs.

    It stops the job if one is missing here and exists on the coordinator.
    """

    def __init__(self, owner: Owner) -> None:
        self.mirror = os.path.realpath(owner["mirror"])
        self.modules = set(owner["modules"] or ())
        self.programs = set(owner["programs"] or ()) - {"cd", "kill", "time"}  # a shell has these commands built in
        self.paths = set(owner["paths"] or ())
        self.folders: dict[str, list[str]] = {path[:-1]: [] for path in self.paths if path.endswith("/")}
        for path in sorted(self.paths):
            folder, name = os.path.split(path.rstrip("/"))
            self.folders.get(folder, []).append(name)

    def at_owner(self, path: str) -> str:
        return path[len(self.mirror) :] if path.startswith(self.mirror + "/") else path

    def require_path(self, path: str, reads: bool = True) -> None:
        """Stops the job if only the coordinator has the file at an absolute path.

        A missing mirrored folder is created.
        """
        if os.access(path, os.F_OK):
            return
        self.require_path(os.path.dirname(path))
        theirs = self.at_owner(path)
        if theirs == path:
            if reads and (path in self.paths or self.folders.get(path)) and asked_by_user():
                raise fatal(
                    f"the coordinator of the run has {path}, and this worker does not: put it there, or use a relative path and run.files"
                )
        elif theirs in self.folders:
            os.makedirs(path, exist_ok=True)
        elif reads and theirs in self.paths:
            raise fatal(
                f"the code looks for {theirs}, which the coordinator of the run has not sent: add it or its folder to run.files"
            )

    def require_folder(self, path: str, pattern: str = "*") -> None:
        self.require_path(path)
        for name in self.folders.get(self.at_owner(path), ()):
            if not name.startswith(".") and (
                fnmatch.fnmatch(name, pattern) or f"{self.at_owner(path)}/{name}" in self.folders
            ):
                self.require_path(os.path.join(path, name))

    def audit(self, event: str, args: tuple[Any, ...]) -> None:
        if event == "open":
            self.require_path(absolute(args[0]), reads=not args[2] & os.O_CREAT)
        elif event in ("sqlite3.connect", "os.chdir"):
            self.require_path(absolute(args[0]))
        elif event in ("os.listdir", "os.scandir") and not isinstance(args[0], int):
            caller, pattern = listing(sys._getframe(1))
            if not caller.startswith(IMPORTERS):
                self.require_folder(absolute(args[0] or "."), pattern)
        elif event == "subprocess.Popen":
            self.require_arguments([os.fsdecode(word) for word in args[1]], absolute(args[2] or "."))
        elif event == "os.system":
            self.require_arguments(["sh", os.fsdecode(args[0])], absolute("."))

    def require_program(self, name: str) -> None:
        if name in self.programs and not find_program(name) and asked_by_user():
            raise fatal(
                f"the coordinator of the run has the program {name}, and this worker does not: install it, or add its folder to PATH"
            )

    def require_arguments(self, words: list[str], folder: str) -> None:
        programs = words[:1]
        if os.path.basename(words[0]) in ("sh", "bash"):
            programs += re.findall(r"(?:^|[;&|])\s*([^\s;&|]+)", words[-1])
            words = [word.strip("'\";<") for word in " ".join(words).split()]
        for name in programs:
            self.require_program(name)
        self.require_path(folder)
        for word in words:
            if word.strip("./"):
                self.require_folder(absolute(os.path.join(folder, word)))

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> None:
        """Stops the job if only the coordinator has a module.

        Python calls this for modules that no other finder has.
        """
        if not asked_by_user() or any(f.find_spec(name, path) for f in sys.meta_path[sys.meta_path.index(self) + 1 :]):
            return
        for folder in path or sys.path:
            start = absolute(os.path.join(folder, name.rpartition(".")[2]))
            self.require_path(start + ".py")
            self.require_folder(start, "*.py")
        self.require_module(name)

    def require_module(self, name: str) -> None:
        if name in self.modules:
            raise fatal(
                f"the coordinator of the run has the module {name}, and {sys.executable} does not: install it, or set python.interpreter"
            )


def require_module(name: str) -> None:
    """Stops the job if the coordinator has a module that this machine lacks. It does nothing outside of a cluster."""
    for finder in sys.meta_path:
        if isinstance(finder, Guard):
            finder.require_module(name)


def absolute(path: Any) -> str:
    """Returns the absolute form of a path.

    Returns "/" for a value that is no usable path, such as a file descriptor.
    """
    try:
        text = os.path.abspath(os.fsdecode(path))
        return "/" if b"\0" in os.fsencode(text) or text.count("/") > 100 else text
    except (TypeError, ValueError, OSError):
        return "/"


def module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def listing(frame: FrameType) -> tuple[str, str]:
    """Returns the module that lists a folder, and the pattern of the files that it wants."""
    patterns = []
    while frame.f_back and module_of(frame).partition(".")[0] in ("glob", "pathlib"):
        if "pattern" in frame.f_locals:
            patterns.append("" if frame.f_locals.get("dironly") else os.path.basename(str(frame.f_locals["pattern"])))
        frame = frame.f_back
    return module_of(frame), patterns[0] if patterns else "*"


def asked_by_user() -> bool:
    """Says whether the job's or the model's code has asked for a file.

    Libraries look for many files that they do not need.
    """
    frame: FrameType | None = sys._getframe()
    while frame:
        file = frame.f_code.co_filename
        if "-packages/" in file:
            return file in versions.DIGESTS
        if not file.startswith(STANDARD):
            return True
        if frame.f_code.co_name in ("<module>", "makedirs", "which"):
            break
        frame = frame.f_back
    return False


def machine() -> MachineAnswer:
    """Returns the names of the modules, programs and environment variables of this machine."""
    modules = {module.name for module in pkgutil.iter_modules()} | {
        name for name, module in list(sys.modules.items()) if module and "." not in name
    }
    programs = {
        os.path.basename(path) for folder in os.get_exec_path() for path in glob.glob(glob.escape(folder or ".") + "/*")
    }
    return {
        "modules": sorted(modules - sys.stdlib_module_names),
        "programs": sorted(programs),
        "variables": sorted(os.environ),
    }


def watch(owner: Owner) -> None:
    """Starts to watch for what only the coordinator has. A second call does nothing."""
    if any(isinstance(finder, Guard) for finder in sys.meta_path):
        return
    guard, usual = Guard(owner), os.stat

    def stat(path: FileDescriptorOrPath, **options: Any) -> os.stat_result:  # os.stat has no audit event
        try:
            return usual(path, **options)
        except FileNotFoundError:
            if options.get("dir_fd") is None:
                guard.require_path(absolute(path))
        return usual(path, **options)

    def look_up(cmd: Any, *args: Any, **options: Any) -> Any:
        guard.require_program(os.fsdecode(cmd))
        return find_program(cmd, *args, **options)

    for functions in (os.supports_fd, os.supports_dir_fd, os.supports_follow_symlinks):
        functions.add(stat)
    os.stat, shutil.which = stat, look_up
    sys.meta_path.append(guard)
    sys.addaudithook(guard.audit)
