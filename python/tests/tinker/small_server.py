"""A small server with Tinker's API on loopback, for the real SDK. It records what it samples, and can have faults.

As a program it prints its address, and serves until it is ended.
"""

from __future__ import annotations

import argparse
import copy
import dataclasses
import functools
import itertools
import json
import threading
import uuid
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Self

import guard
import numpy as np
from small_model import Array, SmallModel
from small_training import Training
from tinker.proto import tinker_public_pb2 as proto

Json = dict[str, Any]
Answer = Json | bytes


class Fault(Exception):
    """An answer with this status. With 200 it says that the request has failed."""

    def __init__(self, status: int, text: str = "a fault", category: str = "unknown") -> None:
        self.status = status
        self.body = {"error": text, "category": category} if status == 200 else {"detail": text}


@dataclasses.dataclass(frozen=True)
class Sampled:
    """One answer to a request for a sample."""

    checkpoint: str | None
    prompt: list[int]
    params: Json
    tokens: list[int]


class SmallServer(ThreadingHTTPServer):
    """Serves the model in a folder, whose path is the name of the base model.

    divides: Divides the loss by each sequence's length and by the number of sequences, as SkyRL's server does.
        Like that server, it then leaves out the None before the logprobs of a prompt, and gives the gradient of an
        unloaded model to the next model in its adapter.
    is_hosted: Has the routes that only the hosted service has. A server that divides from its start lacks them.
    on_submit, on_result: Get each request for a sample when it arrives, and before it is sampled. They may wait, or raise
        a `Fault`.
    logprobs: raw, tempered or processed.
    hides_stop: Leaves out the token that has ended a reply.
    skips_special: Looks for stop texts without the special tokens, as vLLM does by default. SkyRL's server sees them.
    states: The trainings that were saved, by their paths. `GET /steps` returns their `steps`.
    """

    request_queue_size = 2048

    def __init__(self, folder: str, *, port: int = 0, divides: bool = False) -> None:
        super().__init__(("127.0.0.1", port), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.folder = folder
        self.divides = divides
        self.is_hosted = not divides
        self.models = [folder]  # what it says that it serves
        self.key = guard.KEY
        self.on_submit: Callable[[Json], object] = lambda _: None
        self.on_result: Callable[[Json], object] = lambda _: None
        self.logprobs = "raw"
        self.hides_stop = False
        self.skips_special = False
        # The SDK's pause for a spent budget is an hour by default.
        self.client_config: Json = {"billing_exception_max_pause_duration_sec": 0}
        self.record: list[Sampled] = []
        self.biases: dict[str | None, Array] = {}
        self.states: dict[str, Training] = {}
        self._trainings: dict[str, Training] = {}
        self._adapters: list[str] = []  # the latest model in each
        self._unloaded: dict[str, Training] = {}
        self._used: set[str] = set()
        self._samplers: dict[str, str | None] = {}
        self._results: dict[str, Callable[[], Answer]] = {}
        self._computing = threading.Lock()

    @functools.cached_property
    def model(self) -> SmallModel:
        return SmallModel(self.folder)

    def __enter__(self) -> Self:
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Says nothing about a client that has left."""

    def expire_sessions(self) -> None:
        """Unloads all models, as SkyRL's server does five minutes after their processes have ended."""
        self._unloaded |= self._trainings
        self._trainings = {}

    def answer(self, route: str, body: Any) -> Answer:
        match route.removeprefix("/api/v1/").split("/"):
            case ["client", "config"]:
                return self.client_config
            case ["client", "dynamic_config"] | ["cancel_future"] | ["sessions", _, "finish"] if self.is_hosted:
                return {}
            case ["healthz"]:
                return {"status": "ok"}
            case ["session_heartbeat"]:
                return {"type": "session_heartbeat"}
            case ["create_session"]:
                return {"session_id": uuid.uuid4().hex}
            case ["get_server_capabilities"]:
                window = {"max_context_length": self.model.window}
                return {"supported_models": [{"model_name": name, **window} for name in self.models]}
            case ["get_info"]:
                return {"model_id": body["model_id"], "model_data": {"model_name": self.folder}}
            case ["create_sampling_session"]:
                return {"sampling_session_id": self._new_sampler(body.get("model_path"))}
            case ["samplers", name]:
                return {"sampler_id": name, "base_model": self.folder, "model_path": self._samplers[name]}
            case ["asample"]:
                self.on_submit(body)
                return self._promise(lambda: self._sample(body)) | {"sample_sequence_ids": [uuid.uuid4().hex]}
            case ["retrieve_future"]:
                result = self._results[body["request_id"]]()
                self._results[body["request_id"]] = lambda: result
                return result
            case ["", "steps"]:
                return {path: state.steps for path, state in self.states.items()}
            case [name] if name != "cancel_future":
                with self._computing:
                    done = self._train(name, body)
                return self._promise(lambda: done)
        raise Fault(404, f"there is no route {route}")

    def _train(self, route: str, body: Any) -> Answer:
        if route == "forward_backward":
            request = proto.ForwardBackwardRequest.FromString(body)
            self._used.add(request.model_id)
            return self._trainings[request.model_id].forward_backward(self.model, request, divides=self.divides)
        if name := body.get("model_id"):
            if route == "load_weights" and name in self._used:
                raise Fault(400, "only a model's first request may load weights")
            self._used.add(name)
        match route:
            case "create_model":
                return self._new_training(body, Training(np.zeros(self.model.vocabulary)))
            case "load_weights":
                if not (saved := self.states.get(body["path"])):
                    raise Fault(404, f"there is no checkpoint {body['path']}")
                loaded = copy.deepcopy(saved) if body["optimizer"] else Training(saved.bias)
                if not name:
                    return self._new_training(body, loaded)
                self._trainings[name] = loaded.with_gradient_of(self._trainings[name])  # SkyRL's form of the request
                return {}
            case "unload_model":
                self._unloaded[name] = self._trainings.pop(name)
                return {}
            case "optim_step":
                adam = body.get("adam_params") or body["optimizer_params"]
                norm = self._trainings[body["model_id"]].step(adam, divides=self.divides)
                return {"metrics": {"skyrl.ai/grad_norm": norm}}
            case "save_weights":
                path = self._new_path(body, "weights")
                self.states[path] = copy.deepcopy(self._trainings[body["model_id"]])
                return {"path": path}
            case "save_weights_for_sampler":
                path = self._new_path(body, "sampler_weights")
                self.biases[path] = self._trainings[body["model_id"]].bias
                return {"path": path} if body.get("path") else {"sampling_session_id": self._new_sampler(path)}
        raise Fault(404, f"there is no route {route}")

    def _new_training(self, body: Json, training: Training) -> Json:
        name = f"{body['session_id']}:train:{body['model_seq_id']}"
        if self.divides and (last := next((one for one in self._adapters if one in self._unloaded), None)):
            self._adapters[self._adapters.index(last)] = name
            training = training.with_gradient_of(self._unloaded.pop(last))
        else:
            self._adapters.append(name)
        self._trainings[name] = training
        return {"model_id": name}

    def _new_path(self, body: Json, kind: str) -> str:
        path = f"tinker://{body['model_id']}/{kind}/{body.get('path') or uuid.uuid4().hex}"
        if path in self.states or path in self.biases:
            raise Fault(400, f"the checkpoint {path} exists already")
        return path

    def _new_sampler(self, path: str | None) -> str:
        if path and path not in self.biases:
            raise Fault(404, f"there is no checkpoint {path}")
        name = uuid.uuid4().hex
        self._samplers[name] = path
        return name

    def _promise(self, result: Callable[[], Answer]) -> Json:
        name = uuid.uuid4().hex
        self._results[name] = result
        return {"request_id": name}

    def _sample(self, body: Json) -> bytes:
        self.on_result(body)
        path = self._samplers[body["sampling_session_id"]]
        prompt = [one for chunk in body["prompt"]["chunks"] for one in chunk["tokens"]]
        params = body["sampling_params"]
        if len(prompt) + params["max_tokens"] > self.model.window:
            raise Fault(400, "the prompt and max_tokens exceed the model's context length")
        response = proto.SampleResponse()
        with self._computing:
            bias = self.biases[path] if path else np.zeros(self.model.vocabulary)
            tokens, logprobs, reason = self._until_stop(self.model.sample(prompt, bias, params), params)
            if body.get("prompt_logprobs"):
                _add_scores(response, prompt, self.model.logprobs(prompt, bias), body.get("topk_prompt_logprobs", 0))
                if self.divides:
                    response.prompt_logprobs = response.prompt_logprobs[4:]
            self.record.append(Sampled(path, prompt, params, tokens))
        response.sequences.add(stop_reason=reason, tokens=_bytes(tokens, np.int32), logprobs=_bytes(logprobs))
        return bytes(response.SerializeToString())

    def _until_stop(
        self, sampled: Iterator[tuple[int, dict[str, float]]], params: Json
    ) -> tuple[list[int], list[float], Any]:
        stops = params.get("stop") or []
        texts = [stop for stop in stops if isinstance(stop, str)]
        tokens: list[int] = []
        logprobs: list[float] = []
        for one, kinds in itertools.islice(sampled, params["max_tokens"]):
            tokens.append(one)
            logprobs.append(kinds[self.logprobs])
            if one in stops or any(text in self.model.text(tokens, skip_special=self.skips_special) for text in texts):
                end = -1 if self.hides_stop else None
                return tokens[:end], logprobs[:end], proto.STOP_REASON_STOP
        return tokens, logprobs, proto.STOP_REASON_LENGTH


def _bytes(values: Any, kind: Any = np.float32) -> bytes:
    return np.asarray(values, kind).tobytes()


def _add_scores(response: Any, prompt: list[int], logprobs: Array, top: int) -> None:
    response.prompt_logprobs = _bytes([np.nan, *logprobs[np.arange(len(prompt) - 1), prompt[1:]]])
    if top:
        # The last row goes to the first place, where no token has a logprob.
        shifted = np.roll(logprobs, 1, 0)
        ids = np.argsort(-shifted)[:, :top]
        values = np.take_along_axis(shifted, ids, 1)
        tops = proto.TopkLogprobs(token_ids=_bytes(ids, np.int32), logprobs=_bytes(values), k=top, length=len(prompt))
        response.topk_prompt_logprobs.CopyFrom(tops)


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = -1
    server: SmallServer

    def do_POST(self) -> None:
        content = self._content()
        try:
            if self.path.startswith("/api/") and "healthz" not in self.path:
                self._check_key()
            is_proto = "protobuf" in self.headers.get("Content-Type", "")
            self._send(200, self.server.answer(self.path, content if is_proto else json.loads(content or "{}")))
        except Fault as fault:
            self._send(fault.status, fault.body)
        except (LookupError, TypeError, ValueError) as error:
            self._send(422, {"detail": f"the small server cannot answer {self.path}: {error!r}"})

    do_GET = do_POST

    def _check_key(self) -> None:
        key = self.headers.get("X-API-Key")
        if key != self.server.key:
            raise Fault(401, f"the key {key} is not valid")

    def _content(self) -> bytes:
        if self.headers.get("Transfer-Encoding") != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        chunks = []
        while size := int(self.rfile.readline(), 16):
            chunks.append(self.rfile.read(size))
            self.rfile.readline()
        self.rfile.readline()
        return b"".join(chunks)

    def _send(self, status: int, answer: Answer) -> None:
        content = answer if isinstance(answer, bytes) else json.dumps(answer).encode()
        self.send_response_only(status)
        self.send_header("Content-Type", "application/x-protobuf" if isinstance(answer, bytes) else "application/json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, format: str, *args: object) -> None:
        """Logs nothing."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--model", required=True, help="the folder of a checkpoint of tinylm")
    parser.add_argument("--port", type=int, default=0)
    parser.add_argument("--divides", action="store_true", help="divide the loss as SkyRL's server does")
    args = parser.parse_args()
    server = SmallServer(args.model, port=args.port, divides=args.divides)
    print(server.url, flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main()
