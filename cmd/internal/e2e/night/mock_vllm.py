"""A mock of vLLM as a process of its own. Like vLLM, it comes back with its first weights and without their name."""

import contextlib
import json
import random
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import model
import tokens
from moments import reach

Json = dict[str, Any]
WINDOW = 8192
# The beginnings of the routes that hang in each illness.
HANGING = {"silence": ("/",), "jam": ("/v1/completions", "/pause", "/abort_requests"), "stall": ("/collective_rpc",)}


class Server(ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.weights = model.FIRST_WEIGHTS
        self.version = "default"
        self.is_paused = False
        self.illness = ""
        self.changed = threading.Condition()

    def answer(self, path: str, request: Json) -> tuple[int, Json]:
        with self.changed:
            if path == "/night":
                self.illness = request.get("illness", self.illness)
                self.changed.notify_all()
                return 200, {"weights": self.weights, "is_paused": self.is_paused}
            # A request that has hung is still obeyed, long after its time.
            self.changed.wait_for(lambda: not path.startswith(HANGING.get(self.illness, ())))
        match path.partition("?")[0]:
            case "/v1/completions":
                return self.complete(request)
            case "/v1/models":
                return 200, {"data": [{"id": "night", "owned_by": "vllm", "max_model_len": WINDOW}]}
            case "/weight_info":
                return 200, {"weight_version": self.version}
            case "/is_paused":
                return 200, {"is_paused": self.is_paused}
            case "/is_sleeping":
                return 200, {"is_sleeping": False}
            case "/update_weight_version":
                self.version = request["new_version"]
            case "/pause" | "/resume":
                with self.changed:
                    self.is_paused = path.startswith("/pause")
                    self.changed.notify_all()
            case "/collective_rpc" if self.illness == "unmount":
                return 500, {"error": {"message": "No such file or directory"}}
            case "/collective_rpc" if request["method"] == "reload_weights":
                self.weights = model.load(Path(request["kwargs"]["weights_path"]))
                reach("update")
            case "/health" | "/abort_requests":
                pass
            case _:
                return 404, {}
        return 200, {}

    def complete(self, request: Json) -> tuple[int, Json]:
        prompts = request["prompt"] if isinstance(request["prompt"][0], list) else [request["prompt"]]
        if len(prompts[0]) + request["max_tokens"] > WINDOW:
            return 400, {"error": {"message": f"This model's maximum context length is {WINDOW} tokens."}}
        with self.changed:
            self.changed.wait_for(lambda: not self.is_paused)
            weights = self.weights
        choices = [sample(prompt, request, weights) for prompt in prompts]
        usage = {"prompt_tokens": len(prompts[0]), "completion_tokens": len(choices[0]["token_ids"])}
        return 200, {"choices": choices, "usage": usage, "prompt_token_ids": prompts[0]}


def sample(prompt: list[int], request: Json, weights: int) -> Json:
    seed = 0 if request.get("temperature") == 0 else request.get("seed", random.randrange(2**31))
    ids = tokens.encode(model.say(tokens.decode(prompt), seed))[: request["max_tokens"]]
    stops = [at for at, one in enumerate(ids) if one in (tokens.END_ID, *request.get("stop_token_ids", ()))]
    if stops:
        ids = ids[: stops[0] + 1]
    shown = prompt + ids if request.get("echo") else ids
    logprobs: list[float | None] = [None, *model.logprobs(prompt + ids, weights)[1:]]
    return {
        "index": 0,
        "token_ids": ids,
        "finish_reason": "stop" if stops else "length",
        "stop_reason": None,
        "logprobs": {"tokens": [f"token_id:{one}" for one in shown], "token_logprobs": logprobs[-len(shown) :]},
    }


class Handler(BaseHTTPRequestHandler):
    server: Server
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self) -> None:
        # A client that is killed can leave half a request.
        with contextlib.suppress(ConnectionError, json.JSONDecodeError):
            super().handle()

    def do_POST(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        status, answer = self.server.answer(self.path, json.loads(self.rfile.read(length)) if length else {})
        body = json.dumps(answer)
        head = f"HTTP/1.1 {status} X\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        self.wfile.write((head + body).encode())

    do_GET = do_POST


if __name__ == "__main__":
    Server(int(sys.argv[1])).serve_forever()
