"""What the stand-ins for the inference servers of asynchronous trainers share. The server itself is `focus serve`."""

import http.client
import http.server
import json
import pathlib
import re
import shutil
import threading

import safetensors.torch
import torch
from off_policy import Weights
from plugged import MODEL

# vLLM has these routes only in its mode for development, which verl does not switch on.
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


class Server:
    """Does to a server what a trainer does. folder: where the weights are saved for it."""

    def __init__(self, address: str, folder: pathlib.Path, model: str = MODEL) -> None:
        self.address, self.folder, self.model_folder = address, folder, model

    def post(self, path: str, body: object = None) -> None:
        status, answer = ask(self.address, "POST", path, json.dumps(body or {}).encode())
        assert status == 200, answer

    def metric(self, name: str) -> float:
        return float(re.search(rf"(?m)^vllm:{name}\b\S* (\S+)$", ask(self.address, "GET", "/metrics")[1].decode())[1])

    def save(self, version: int, weights: Weights) -> pathlib.Path:
        folder = shutil.copytree(self.model_folder, self.folder / f"weights-{version}", dirs_exist_ok=True)
        safetensors.torch.save_file(dict(weights), folder / "model.safetensors", {"format": "pt"})
        return folder

    def load(self, folder: pathlib.Path) -> None:
        self.post("/collective_rpc", {"method": "reload_weights", "kwargs": {"weights_path": str(folder)}})


def made_up_weights(version: int) -> Weights:
    """Returns other weights for each version, for a trainer whose workers are stand-ins."""
    random = torch.Generator().manual_seed(version)
    weights = safetensors.torch.load_file(f"{MODEL}/model.safetensors")
    return {name: one.float() + 1e-3 * torch.randn(one.shape, generator=random) for name, one in weights.items()}
