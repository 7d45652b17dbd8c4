"""Starts focus as the owner of this process's sandboxes, and sends it calls."""

from __future__ import annotations

import atexit
import itertools
import json
import os
import struct
import subprocess
import sys
import threading
from concurrent.futures import Future
from contextlib import nullcontext, suppress
from typing import Any

LOST: dict[str, Any] = {"Error": {"Text": "the process that owns the sandboxes has ended"}}


class SandboxError(OSError):
    """What ran in the sandbox may be the cause."""


class SandboxLost(ConnectionError):
    """The machine is the cause, and never the model."""


class Server:
    """One process of focus. It ends with its input, and its sandboxes with it."""

    def __init__(self) -> None:
        self.pid, self.ids, self.ended = os.getpid(), itertools.count(1), False
        self.waiting: dict[int, Future[tuple[dict[str, Any], bytes]]] = {}
        self.writing = threading.Lock()
        program = os.environ.get("FOCUS_SANDBOX_PROGRAM", "focus")
        try:
            self.process: Any = subprocess.Popen([program, "sandbox-for-python"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
        except OSError as error:
            raise SandboxLost(f"start {program}: {error}") from None
        threading.Thread(target=self.read, daemon=True).start()
        atexit.register(self.close)

    def read(self) -> None:
        with suppress(struct.error, ValueError):
            while True:
                header, data = struct.unpack(">II", self.process.stdout.read(8))
                answer = json.loads(self.process.stdout.read(header))
                self.waiting.pop(answer["ID"]).set_result((answer, self.process.stdout.read(data)))
        self.ended = True
        for future in list(self.waiting.values()):
            future.set_result((LOST, b""))

    def ask(self, op: str, body: dict[str, Any], data: bytes) -> tuple[dict[str, Any], bytes]:
        number = next(self.ids)
        header = json.dumps({"ID": number, "Op": op, "Body": body}).encode()
        if max(len(header), len(data)) > 32 << 20:
            raise SandboxError("more than 32 MiB at once")
        future = self.waiting[number] = Future()
        with self.writing, suppress(BrokenPipeError):
            self.process.stdin.write(struct.pack(">II", len(header), len(data)) + header + data)
            self.process.stdin.flush()
        return (LOST, b"") if self.ended else future.result()

    def close(self) -> None:
        if self.pid == os.getpid():
            with suppress(OSError, subprocess.TimeoutExpired):
                self.process.stdin.close()
                self.process.wait(2)


class Caller:
    """Makes calls from any thread. Each process has a server of its own."""

    def __init__(self) -> None:
        self.server: Server | None = None
        self.starting = threading.Lock()
        self.forgotten: list[int | None] = []  # sandboxes that were not closed; a finalizer must not wait

    def __call__(self, op: str, body: dict[str, Any], data: bytes = b"") -> tuple[Any, bytes]:
        sys.audit("focus.sandbox")
        calls, blame = sys.modules.get("focus_worker.calls"), sys.modules.get("focus_worker.blame")
        with calls.excused() if calls else nullcontext():
            with self.starting:
                if not self.server or self.server.pid != os.getpid():
                    self.server, self.forgotten = Server(), []
                while self.forgotten:
                    self.server.ask("close", {"Box": self.forgotten.pop()}, b"")
            answer, data = self.server.ask(op, body, data)
        if "Error" not in answer:
            return answer.get("Body"), data
        kind, text = answer["Error"].get("Kind", ""), answer["Error"]["Text"]
        if kind == "job" and blame:
            raise blame.fatal(text)
        raise {"model": SandboxError, "not-exist": FileNotFoundError}.get(kind, SandboxLost)(text)


call = Caller()
