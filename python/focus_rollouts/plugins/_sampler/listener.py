"""The HTTP side of a sampler: a port on loopback with a key, and a thread for each connection."""

from __future__ import annotations

import abc
import contextlib
import hmac
import http.server
import json
import secrets
import socket
import threading
import time
from typing import Any

from .dialect import Json
from .requests import Failed, Refused

_RETRY_AFTER = 0.01


class Listener(abc.ABC):
    """Listens from its creation until `close`, and lets a subclass answer each request that has the key."""

    def __init__(self) -> None:
        self.key = secrets.token_urlsafe(32)
        self._connections: set[socket.socket] = set()
        self._closed = False
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=socket.SOMAXCONN)
        self.port: int = self._listener.getsockname()[1]
        self.url = f"http://127.0.0.1:{self.port}"
        self._acceptor = threading.Thread(target=self._accept, name="focus-sampler", daemon=True)
        self._acceptor.start()

    @abc.abstractmethod
    def answer(self, route: str, body: Json) -> Json | str | None:
        """Returns the answer to a request such as `GET /v1/models`, or None if there is no such route."""

    def close(self) -> None:
        self._closed = True
        with contextlib.suppress(OSError):  # on macOS, nothing but a connection ends `accept`
            socket.create_connection(("127.0.0.1", self.port)).close()
            self._acceptor.join()
        self._listener.close()
        for connection in self._connections.copy():
            with contextlib.suppress(OSError):  # The client may have closed the connection already.
                connection.shutdown(socket.SHUT_RDWR)

    def _accept(self) -> None:
        while not self._closed:
            try:
                connection, address = self._listener.accept()
            except OSError:  # the process has too many open files, or the client has left
                time.sleep(_RETRY_AFTER)
                continue
            self._connections.add(connection)
            threading.Thread(target=self._talk, args=(connection, address), name="focus-sampler", daemon=True).start()

    def _talk(self, connection: socket.socket, address: tuple[str, int]) -> None:
        with connection, contextlib.suppress(OSError):  # a job hangs up on a rollout that it has cancelled
            connection.settimeout(None)  # The script may have set a default timeout for sockets.
            _Handler(connection, address, self)  # type: ignore[arg-type]
        self._connections.discard(connection)


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = -1
    server: Any

    def do_POST(self) -> None:
        if not hmac.compare_digest(
            self.headers.get("Authorization", "").encode(), f"Bearer {self.server.key}".encode()
        ):
            self.close_connection = True  # The connection cannot be reused, because the request's body is not read.
            self._send(401, {"error": "the key is missing or wrong"})
            return
        self._send(*self._answer())

    do_GET = do_POST

    def _answer(self) -> tuple[int, Json | str]:
        try:
            body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
            answer = self.server.answer(f"{self.command} {self.path.partition('?')[0]}", body)
        except Refused as error:
            return 400, {"error": str(error)}
        except (KeyError, TypeError, ValueError) as error:
            return 400, {"error": f"a field of the request is missing or wrong: {error}"}
        except Failed as error:
            return error.status, {"error": str(error)}
        return (404, {"error": "the trainer's model has no such route"}) if answer is None else (200, answer)

    def _send(self, status: int, answer: Json | str) -> None:
        content = (answer if isinstance(answer, str) else json.dumps(answer, separators=(",", ":"))).encode()
        self.send_response_only(status)
        self.send_header("Content-Type", "text/plain" if isinstance(answer, str) else "application/json")
        self.send_header("Content-Length", str(len(content)))
        if self.close_connection:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, format: str, *args: object) -> None:
        """Logs nothing, so that requests do not appear in the trainer's output."""
