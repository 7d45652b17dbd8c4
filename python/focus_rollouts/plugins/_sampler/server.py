"""A token-ID server on loopback for an engine in this process. Its threads only queue requests, and never touch the model."""

from __future__ import annotations

import contextlib
import math
import time
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from ..._protocol._warnings import warn
from ..._running import _caller
from . import dialect
from .dialect import Json
from .listener import Listener
from .requests import Engine, Failed, Queue, Refused, Request, SteppingEngine

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

_NOT_NOW = "the trainer is not waiting for rollouts"
# A batch that is not full waits for more requests: for this share of the last batch's time, within these seconds.
_PATIENCE = 0.05
_LEAST_WAIT = 0.01
_LONGEST_WAIT = 0.5
_WARN_AFTER = 60.0
# The server reports that it has no prefix cache, so that the job spreads a group over the ranks, as TRL does. Otherwise
# the job would send a whole group to one rank, which has room only for its own share of the batch.
_METRICS = 'vllm:cache_config_info{enable_prefix_caching="False"} 1\n'
_BLOCKED = (
    "the trainer's model has waited a minute for your code, with which it shares a thread. "
    "If that code waits for the model, use an async client such as AsyncOpenAI, or put the code into a file"
)


class Server(Listener):
    """An HTTP server for an engine.

    It listens from its creation until `close`, but takes requests for the model only within `serving`.
    """

    def __init__(self, engine: Engine, tokenizer: PreTrainedTokenizerBase, name: str) -> None:
        self._engine = engine
        self._tokenizer = tokenizer
        self._name = name
        self._weights = "default"
        self._queue = Queue()
        self._serves = False
        self._patience = _LEAST_WAIT
        self._idle_since = 0.0
        super().__init__()

    @contextlib.contextmanager
    def serving(self) -> Iterator[None]:
        """Lets the engine answer requests within a block.

        The engine works in the thread that waits for a job, so that wait raises the engine's errors. It takes turns
        with the job's Python objects, which may use the same model. No request outlives the block, because the
        weights change after it.
        """
        try:
            self._serves = True
            with self._working():
                yield
        finally:
            self._serves = False
            self._engine.forget()
            for request in self._queue.pending():
                request.end("unavailable", _NOT_NOW)

    @contextlib.contextmanager
    def _working(self) -> Iterator[None]:
        if isinstance(self._engine, SteppingEngine):
            with self._engine.stepping(), _caller.chore(self._step):
                yield
        else:
            with _caller.chore(self._run_batch):
                yield

    def _step(self, _: float) -> bool:
        """Runs one step of the engine, and says whether requests are still pending.

        It returns after each step, so that the tool call of a finished reply need not wait for the other replies.
        """
        self._run_engine()
        return bool(self._queue.pending())

    def _run_batch(self, last_call: float) -> None:
        pending = self._queue.pending()
        began = time.monotonic()
        # A tool that has just answered will bring the next request of its rollout.
        more_may_come = began < max(self._queue.last_arrival, last_call) + self._patience
        if not pending or len(pending) < self._engine.batch_size and more_may_come:
            return
        self._run_engine()
        self._patience = min(max(_LEAST_WAIT, _PATIENCE * (self._idle_since - began)), _LONGEST_WAIT)

    def _run_engine(self) -> None:
        try:
            self._idle_since = math.inf
            self._engine.run(self._queue)
        finally:
            self._idle_since = time.monotonic()

    def answer(self, route: str, body: Json) -> Json | str | None:
        match route:
            case "POST /inference/v1/generate":
                return self._ask(dialect.read_generate(body, self._engine), dialect.write_generate)
            case "POST /v1/completions":
                return self._ask(dialect.read_completion(body, self._engine), dialect.write_completion)
            case "GET /v1/models":
                return {"data": [{"id": self._name, "max_model_len": self._engine.window}]}
            case "GET /metrics":
                return _METRICS
            case "POST /tokenize":
                return {"tokens": self._tokenizer.encode(body["prompt"], add_special_tokens=False)}
            case "GET /weight_info":
                return {"weight_version": self._weights}
            case "POST /update_weight_version":
                self._weights = str(body["new_version"])
                return {}
            case "POST /inference/v1/abort_requests":
                for request in self._queue.pending():
                    if request.name in body["request_ids"] and not request.scores:
                        request.end("abort")
                return {}
        return None

    def _ask(self, request: Request, write: Callable[[Request, str], Json]) -> Json:
        self._queue.add(request)
        if not self._serves:
            request.end("unavailable", _NOT_NOW)
        while not request.ended.wait(_WARN_AFTER):
            if time.monotonic() - self._idle_since >= _WARN_AFTER:
                warn("sampler-blocked", _BLOCKED, stacklevel=1)
        if request.finish == "refused":
            raise Refused(request.detail)
        if request.finish == "unavailable":
            raise Failed(503, request.detail)
        return write(request, self._weights)
