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
    """An operation on the sandbox failed, and the code that ran in it may be the cause."""


class SandboxLost(ConnectionError):
    """The sandbox is gone. The machine is the cause, and never the model, so the rollout gets no reward."""


class Server:
    """One process of focus. It ends with its input, and its sandboxes with it."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.ids = itertools.count(1)
        self.ended = False
        self.waiting: dict[int, Future[tuple[dict[str, Any], bytes]]] = {}
        self.writing = threading.Lock()
        program = os.environ.get("FOCUS_SANDBOX_PROGRAM", "focus")
        try:
            self.process: Any = subprocess.Popen(
                [program, "sandbox-for-python"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True
            )
        except OSError as error:
            raise SandboxLost(f"start {program}: {error}") from None
        threading.Thread(target=self.read, daemon=True).start()
        atexit.register(self.close)

    def read(self) -> None:
        """Hands each answer to its call. When the server has ended, all calls that wait get LOST."""
        with suppress(struct.error, ValueError):
            while True:
                header_size, data_size = struct.unpack(">II", self.process.stdout.read(8))
                answer = json.loads(self.process.stdout.read(header_size))
                data = self.process.stdout.read(data_size)
                self.waiting.pop(answer["ID"]).set_result((answer, data))
        self.ended = True
        for future in list(self.waiting.values()):
            future.set_result((LOST, b""))

    def ask(self, op: str, body: dict[str, Any], data: bytes) -> tuple[dict[str, Any], bytes]:
        """Sends a frame of the Go package wire, and waits for the answer and its data."""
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
        self.unclosed: list[int | None] = []  # sandboxes that were not closed; a finalizer must not wait

    def __call__(self, op: str, body: dict[str, Any], data: bytes = b"") -> tuple[Any, bytes]:
        sys.audit("focus.sandbox")
        # These exist only in a worker of focus. There, a wait for the sandbox is not the time of the user's call.
        calls = sys.modules.get("focus_worker.runtime.calls")
        blame = sys.modules.get("focus_worker.runtime.blame")
        with calls.excused() if calls else nullcontext():
            with self.starting:
                if not self.server or self.server.pid != os.getpid():
                    # After a fork, the server and its sandboxes belong to the parent.
                    self.server = Server()
                    self.unclosed = []
                while self.unclosed:
                    self.server.ask("close", {"Box": self.unclosed.pop()}, b"")
            answer, data = self.server.ask(op, body, data)
        if "Error" not in answer:
            return answer.get("Body"), data
        kind = answer["Error"].get("Kind", "")
        text = answer["Error"]["Text"]
        if kind == "job" and blame:
            # Each rollout would fail in the same way, as with a wrong name of an image.
            raise blame.fatal(text)
        if kind == "model":
            raise SandboxError(text)
        if kind == "not-exist":
            raise FileNotFoundError(text)
        if kind == "short" and calls:
            # The host has run out of something, so the job makes the call again with fewer at once.
            raise calls.host_is_short(SandboxLost(text))
        # An error of no known kind is the machine's, so that it never becomes a reward.
        raise SandboxLost(text)


call = Caller()
