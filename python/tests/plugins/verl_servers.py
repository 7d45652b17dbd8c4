"""Stand-ins for verl's inference servers and for its sending of weights, around `focus serve`."""

import http.client
import http.server
import json
import pathlib
import re
import shutil
import threading
from collections.abc import Callable

import safetensors.torch
from off_policy import Weights
from plugged import MODEL

# vLLM has these routes only in its mode for development, and verl does not switch that on.
DEVELOPMENT = ("/abort_requests", "/is_paused", "/pause", "/resume", "/weight_info", "/update_weight_version")


def ask(address: str, method: str, path: str, body: bytes | None = None) -> tuple[int, bytes]:
    connection = http.client.HTTPConnection(address)
    try:
        connection.request(method, path, body, {"Content-Type": "application/json"})
        reply = connection.getresponse()
        return reply.status, reply.read()
    finally:
        connection.close()


class WithoutDevelopmentRoutes(http.server.ThreadingHTTPServer):
    """Shows a server as verl starts vLLM. A job could otherwise find out for itself that the server is paused."""

    request_queue_size = 256

    def __init__(self, behind: str) -> None:
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
                is_hidden = self.path.partition("?")[0] in DEVELOPMENT
                status, answer = (404, b"{}") if is_hidden else ask(behind, self.command, self.path, body or None)
                self.send_response(status)
                self.send_header("Content-Length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer)

            do_GET = do_POST

            def log_message(self, *_: object) -> None:
                pass

        super().__init__(("127.0.0.1", 0), Handler)
        self.address = f"127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_: object) -> None:
        """A job that closes leaves its connections."""


class Sender:
    """Stands for verl's CheckpointEngineManager and its replicas, with their order of abort, load and resume.

    With separate servers, `update_weights` only publishes the weights, as some of verl's backends do.
    """

    def __init__(self, address: str, folder: pathlib.Path, weights: Callable[[], Weights], *, separate: bool) -> None:
        self.address, self.folder, self.weights, self.separate = address, folder, weights, separate
        self.replicas = [self]
        self.versions: dict[int, Weights] = {}
        self.published: int | None = None

    def post(self, path: str, body: object = None) -> None:
        status, answer = ask(self.address, "POST", path, json.dumps(body or {}).encode())
        assert status == 200, answer

    def metric(self, name: str) -> float:
        return float(re.search(rf"(?m)^vllm:{name}\b\S* (\S+)$", ask(self.address, "GET", "/metrics")[1].decode())[1])

    async def abort_all_requests(self, *, abort_only: bool) -> None:
        assert abort_only
        self.post("/abort_requests")

    def abort_replicas(self) -> None:
        self.post("/pause?mode=abort")

    def sleep_replicas(self) -> None:
        pass

    def resume_generation_replicas(self) -> None:
        self.post("/resume")

    def update_weights(self, step: int) -> None:
        self.load_published()
        self.versions[step] = self.weights()
        self.published = step
        if not self.separate:
            self.load_published()

    def wait_for_weight_update(self) -> None:
        self.load_published()

    def load_published(self) -> None:
        if self.published is None:
            return
        folder = shutil.copytree(MODEL, self.folder / f"weights-{self.published}", dirs_exist_ok=True)
        safetensors.torch.save_file(dict(self.versions[self.published]), folder / "model.safetensors", {"format": "pt"})
        self.published = None
        if self.separate:
            self.abort_replicas()
        self.post("/collective_rpc", {"method": "reload_weights", "kwargs": {"weights_path": str(folder)}})
        if self.separate:
            self.resume_generation_replicas()
