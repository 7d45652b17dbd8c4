"""Stand-ins for the router and the engines of slime and miles. They import neither trainer."""

import http.server
import json
import threading
from collections.abc import Callable

from async_servers import ask


class _Local(http.server.ThreadingHTTPServer):
    """A server on loopback, which runs until the end of its `with` block."""

    request_queue_size = 256

    def __init__(self) -> None:
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
                status, answer = self.server.answer(self.command, self.path, body or None)
                self.send_response(status)
                self.send_header("Content-Length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer)

            do_GET = do_POST

            def log_message(self, *_: object) -> None:
                pass

        super().__init__(("127.0.0.1", 0), Handler)
        self.address = f"127.0.0.1:{self.server_port}"
        self.url = f"http://{self.address}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def handle_error(self, *_: object) -> None:
        """A job that closes leaves its connections."""


class Answers(_Local):
    """Has a fixed JSON answer for some routes. With None, it closes each connection."""

    def __init__(self, routes: dict[str, object] | None) -> None:
        self.routes = routes
        super().__init__()

    def answer(self, method: str, path: str, body: bytes | None) -> tuple[int, bytes]:
        if self.routes is None:
            raise ConnectionAbortedError
        return (200, json.dumps(self.routes[path]).encode()) if path in self.routes else (404, b"{}")


class Router(_Local):
    """Lists the engines `urls`, as SGLang's router and that of miles do."""

    def __init__(self, urls: list[str]) -> None:
        self.urls = urls
        super().__init__()

    def answer(self, method: str, path: str, body: bytes | None) -> tuple[int, bytes]:
        if path != "/workers":
            return 404, b"{}"
        return 200, json.dumps({"workers": [{"url": url} for url in self.urls]}).encode()


class Engine(_Local):
    """Shows a server in vLLM's dialect with SGLang's route for the label of the weights.

    Like SGLang, it does not tell whether it is paused, and it has a route for aborts.
    """

    hides_label = False  # Only /model_info shows it then, which a job does not ask in this dialect.

    def __init__(self, behind: str) -> None:
        self.hidden_label = "default"
        self.behind = behind.removeprefix("http://").removesuffix("/v1")
        super().__init__()

    def label(self, text: object) -> None:
        if self.hides_label:
            self.hidden_label = str(text)
            return
        body = json.dumps({"new_version": str(text)}).encode()
        status, answer = ask(self.behind, "POST", "/update_weight_version", body)
        assert status == 200, answer

    def answer(self, method: str, path: str, body: bytes | None) -> tuple[int, bytes]:
        if path == "/is_paused":
            return 404, b"{}"
        if path != "/model_info":
            return ask(self.behind, method, path, body)
        status, answer = ask(self.behind, "GET", "/weight_info")
        if status != 200 or self.hides_label:
            return 200, json.dumps({"weight_version": self.hidden_label}).encode()
        return 200, answer


class Holding(Engine):
    """Keeps some replies open until its first weights are replaced, so that they span an update at any speed.

    Such a reply gets one token. It then waits for an abort or for the new weights, and ends as an aborted one.
    """

    def __init__(self, behind: str) -> None:
        self.is_chosen: Callable[[list[int]], bool] = lambda _: False  # gets the ids of a prompt
        self.held = 0
        self._labels = 0
        self._aborts = 0
        self._changed = threading.Condition()
        super().__init__(behind)

    @property
    def has_first_weights(self) -> bool:
        return self._labels <= 1

    def label(self, text: object) -> None:
        super().label(text)
        with self._changed:
            self._labels += 1
            self._changed.notify_all()

    def answer(self, method: str, path: str, body: bytes | None) -> tuple[int, bytes]:
        if path.endswith("/abort_requests"):
            with self._changed:
                self._aborts += 1
                self._changed.notify_all()
        if path == "/v1/completions" and body and self.has_first_weights:
            request = json.loads(body)
            if request["max_tokens"] > 1 and self.is_chosen(request["prompt"]):
                return self._hold(path, request)
        return super().answer(method, path, body)

    def _hold(self, path: str, request: dict[str, object]) -> tuple[int, bytes]:
        aborts = self._aborts
        status, answer = super().answer("POST", path, json.dumps(request | {"max_tokens": 1}).encode())
        reply = json.loads(answer)
        if status != 200 or reply["choices"][0]["finish_reason"] != "length":
            return status, answer
        with self._changed:
            self.held += 1
            self._changed.wait_for(lambda: self._aborts > aborts or not self.has_first_weights)
            self.held -= 1
        reply["choices"][0]["finish_reason"] = "abort"
        return status, json.dumps(reply).encode()
