"""Imports the worker that focus sends, once for each connection. python/wire.md describes the connection."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import importlib
import itertools
import json
import socket
import sys
import types
from collections.abc import Callable, Mapping, Sequence
from importlib.machinery import ModuleSpec
from typing import Any

from ._signals import Witness

HEADER_DIGITS = 16  # the length of the header that announces a connection; python/wire.md describes it

_numbers = itertools.count(1)


class Connection:
    """One connection of focus, with a worker of its own. So no job sees the sessions or the errors of another."""

    def __init__(self, fd: int, size: int, objects: Mapping[str, object], prepare: Callable[[Any], None]) -> None:
        """prepare gets the worker before its first frame."""
        self.socket = socket.socket(fileno=fd)
        self.socket.setblocking(True)
        self.socket.set_inheritable(False)
        self.objects = objects
        self.worker: Any = None
        self.dropped = self.closed = False
        self.on_drop: Callable[[], None] = lambda: None
        self.is_cancelled: Callable[[], bool] = lambda: False
        self._prepare = prepare
        self._witness = Witness()
        self._size = size
        self._source = bytearray()
        self._package: _Package | None = None

    def read(self, loop: asyncio.AbstractEventLoop, interrupt: Callable[[BaseException], None]) -> None:
        """Takes what has come: first the worker's source, and then frames."""
        try:
            chunk = self.socket.recv(self._size - len(self._source) or 1 << 16)
        except ConnectionError:
            chunk = b""
        if not chunk:
            self.drop()
        elif self.worker:
            self.worker.feed(chunk)
        else:
            self._source += chunk
            if len(self._source) == self._size:
                self._package = _Package(_build(bytes(self._source)))
                self.worker = self._package.guest().Guest(
                    self.socket.fileno(), self.objects, loop, interrupt, self._check
                )
                self._prepare(self.worker)

    def _check(self) -> None:
        if not self.dropped and (self.is_cancelled() or not self._witness.is_alive()):
            self.drop()

    def drop(self) -> None:
        """Lets the open calls count for nothing. Any thread and a signal handler may call it."""
        self.dropped = True
        if self.worker:
            self.worker.silence()
        with contextlib.suppress(OSError):  # focus has ended it already
            self.socket.shutdown(socket.SHUT_RDWR)
        self.on_drop()

    def close(self, loop: asyncio.AbstractEventLoop) -> None:
        """Closes the environments that are still open, in a loop that does not run."""
        if self.closed:
            return
        try:
            if self.worker:
                self.worker.settle(loop)
                self.worker.close_all()
        finally:
            self.release()

    def release(self) -> None:
        """Frees the socket and the worker."""
        self.socket.close()
        self._witness.close()
        if self.worker:
            self.worker.leave()
        if self._package:
            self._package.remove()
        self.closed = True


class _Build:
    """The worker of one build of focus."""

    def __init__(self, source: bytes) -> None:
        self.texts: dict[str, str] = json.loads(source)
        self.code = functools.cache(self._compile)
        self.shared: dict[str, types.ModuleType] = {}

    def _compile(self, file: str) -> types.CodeType:
        return compile(self.texts[file], f"<focus>/{file}", "exec", dont_inherit=True)


_build = functools.cache(_Build)


class _Package:
    """Finds and loads the modules of one worker."""

    def __init__(self, build: _Build) -> None:
        self.build = build
        self.name = f"_focus_worker_{next(_numbers)}"

    def guest(self) -> Any:
        sys.meta_path.insert(0, self)
        for name in importlib.import_module(self.name).SHARED:
            module = self.build.shared.get(name) or importlib.import_module(f"{self.name}.{name}")
            self.build.shared[name] = sys.modules[f"{self.name}.{name}"] = module
        return importlib.import_module(f"{self.name}.guest")

    def remove(self) -> None:
        with contextlib.suppress(ValueError):
            sys.meta_path.remove(self)
        for name in list(sys.modules):
            if name.partition(".")[0] == self.name:
                del sys.modules[name]

    def find_spec(self, fullname: str, path: Sequence[str] | None = None, target: object = None) -> ModuleSpec | None:
        package, _, module = fullname.partition(".")
        file = f"focus_worker/{module or '__init__'}.py"
        if package != self.name or file not in self.build.texts:
            return None
        loader: Any = self
        return ModuleSpec(fullname, loader, origin=file, is_package=not module)

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: types.ModuleType) -> None:
        assert module.__spec__
        exec(self.build.code(module.__spec__.origin), vars(module))  # noqa: S102 (the text is part of the program)
