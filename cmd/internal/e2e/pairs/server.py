"""A mock of vLLM that records what it samples."""

import base64
import contextlib
import hashlib
import json
import threading
import zlib
from collections.abc import Callable
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import model
import tokens
from features import Features
from user import plans

Json = dict[str, Any]
WINDOW = 8192
TEACHER_WEIGHTS = -7


@dataclass(frozen=True)
class Sampled:
    """One answer of the server. Each hash stands for a token with all that came before it."""

    seed: int
    weights: int
    text: str
    hashes: tuple[int, ...]
    fold: bool
    seeded: bool
    # The prompt, if a search has asked. No row has it.
    review: str


def prompt_of(request: Json) -> tuple[list[int], list[int]]:
    """Returns the ids of a prompt with the pads of its pictures, and their hashes."""
    pictures = [base64.b64decode(part["url"].partition(",")[2]) for part in request.get("content_parts", [])]
    pads = map(tokens.pads, pictures)
    ids = list(request.get("token_ids") or request["prompt"])
    end = 0
    for _ in range(ids.count(tokens.PAD_ID)):
        start = ids.index(tokens.PAD_ID, end)
        end = start + next(pads)
        ids[start : start + 1] = [tokens.PAD_ID] * (end - start)
    return ids, tokens.hashes(ids, [hashlib.sha256(picture).hexdigest() for picture in pictures])


def until_stop(reply: list[int], options: Json) -> Json:
    """Returns the choice that has a reply up to its first stop or its limit."""
    ids = []
    text = ""
    for token in reply[: options["max_tokens"]]:
        ids.append(token)
        text += tokens.TEXTS[token]
        matched = next((stop for stop in options.get("stop", []) if stop in text), None)
        if matched or token == tokens.END_ID or token in options["stop_token_ids"]:
            return {"index": 0, "token_ids": ids, "finish_reason": "stop", "stop_reason": matched}
    return {"index": 0, "token_ids": ids, "finish_reason": "length", "stop_reason": None}


def add_top(logprobs: Json, tops: list[list[tuple[int, float]]]) -> None:
    """Adds the most likely ids to the logprobs of a choice, in the form of its route."""
    if "content" in logprobs:
        for entry, top in zip(logprobs["content"], tops, strict=True):
            entry["top_logprobs"] = [{"token_id": token, "logprob": logprob} for token, logprob in top]
    else:
        logprobs["top_logprobs"] = [{f"token_id:{token}": logprob for token, logprob in top} for top in tops]


class Server(ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, features: Features, weights: int = 0) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.features = features
        self.weights = weights
        self.version = "default"
        self.aborted: set[str] = set()
        self.record: list[Sampled] = []
        # It runs while a reply of a rollout is under way.
        self.during_reply: Callable[[], None] = lambda: None
        # It runs before that, and no mode replaces it.
        self.at_request: Callable[[], None] = lambda: None
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def answer(self, path: str, request: Json) -> tuple[int, Json]:
        match path:
            case "/v1/completions" | "/inference/v1/generate":
                return self.generate(request)
            case "/v1/models":
                return 200, {"data": [{"id": "mock", "max_model_len": WINDOW}]}
            case "/weight_info":
                return 200, {"weight_version": self.version}
            case "/update_weight_version":
                self.version = request["new_version"]
                return 200, {}
            case "/abort_requests":
                self.aborted.update(request["request_ids"])
                return 200, {}
        return 404, {}

    def generate(self, request: Json) -> tuple[int, Json]:
        weights, version = self.weights, self.version
        options = request.get("sampling_params", request)
        prompt, before = prompt_of(request)
        if len(prompt) + options["max_tokens"] > WINDOW:
            return 400, {"error": {"message": f"This model's maximum context length is {WINDOW} tokens."}}
        text = tokens.decode(prompt)
        scoring = request.get("echo") or "prompt_logprobs" in options
        of_rollout = not scoring and ("luck" in text or model.is_fold(text))  # the others are focus's probes
        seeded = "seed" in options
        # In place of a seed stands the request's name without its attempt, so that a job can be repeated.
        name, _, attempt = ("-" + request["request_id"]).rsplit("-", 2)
        seed = options["seed"] if seeded else zlib.crc32(name.encode())
        reply = model.say(text, seed, self.features)
        if not (seeded or of_rollout):
            reply = tokens.encode(attempt + tokens.END)  # the probe wants to see replies that differ
        choice = until_stop(reply, options)
        if of_rollout:
            self.at_request()
            self.allow_abort(request, choice, seed)
        ids = choice["token_ids"]
        hashes = tokens.hashes(ids, before=before[-1])
        if of_rollout:
            review = text if plans.REVIEW in text else ""
            self.record.append(
                Sampled(seed, weights, tokens.decode(ids), tuple(hashes), model.is_fold(text), seeded, review)
            )

        logprobs = [model.logprob(h, weights) for h in hashes]
        of_prompt = [model.logprob(h, weights) for h in before[1:]] if scoring else []
        answer: Json = {"choices": [choice], "usage": {"prompt_tokens": len(prompt), "completion_tokens": len(ids)}}
        if request.get("return_token_ids"):
            answer["prompt_token_ids"] = prompt
        if "token_ids" in request:
            choice["logprobs"] = {"content": [{"logprob": logprob} for logprob in logprobs]}
            choice["weight_versions"] = [{"version": version, "start": 0, "end": len(ids)}]
            if scoring:
                answer["prompt_logprobs"] = [
                    None,
                    *({token: {"logprob": logprob}} for token, logprob in zip(prompt[1:], of_prompt)),
                ]
        elif scoring:
            choice["logprobs"] = {
                "tokens": [f"token_id:{token}" for token in prompt + ids],
                "token_logprobs": [None, *of_prompt, *logprobs],
            }
        else:
            choice["logprobs"] = {"tokens": [f"token_id:{token}" for token in ids], "token_logprobs": logprobs}
        if options["logprobs"] and not scoring:
            add_top(choice["logprobs"], list(map(model.top, ids, logprobs)))
        return 200, answer

    def allow_abort(self, request: Json, choice: Json, seed: int) -> None:
        """Cuts a reply short if an abort names it while it is under way. Each route of vLLM has its form of a name."""
        form = "generate-tokens-{}" if "token_ids" in request else "cmpl-{}-0"
        self.during_reply()
        ids = choice["token_ids"]
        if form.format(request["request_id"]) in self.aborted and len(ids) > 1:
            choice.update(token_ids=ids[: 1 + seed % (len(ids) - 1)], finish_reason="abort", stop_reason=None)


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
        self.wfile.write(
            f"HTTP/1.1 {status} X\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
        )

    do_GET = do_POST
