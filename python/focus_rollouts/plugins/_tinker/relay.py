"""Passes the job's requests on to a sampling client. policy/internal/dialect/tinker.go is the other side."""

from __future__ import annotations

import functools
import threading
from concurrent.futures import Future, wait

import tinker

from .._sampler import dialect
from .._sampler.dialect import Json
from .._sampler.listener import Listener
from .._sampler.requests import Failed, Request
from . import calls
from .checkpoints import Checkpoint

_CLOSED = "the TinkerPolicy is closed"


class Relay(Listener):
    """Starts each request when it arrives, and answers when the SDK calls back.

    It needs no thread of the trainer, so a job with staleness samples while the trainer waits for its update.
    """

    vocabulary = 2**31  # The job checks the ids against the tokenizer.
    masks = False

    def __init__(self, checkpoint: Checkpoint, window: int) -> None:
        self.checkpoint = checkpoint
        self.window = window
        self.model: str = checkpoint.client.get_base_model()
        self.read = self.sampled = 0
        self._lock = threading.Lock()  # guards the counts and the open calls
        self._open: set[Future[tinker.SampleResponse]] = set()
        super().__init__()

    def answer(self, route: str, body: Json) -> Json | str | None:
        # A request keeps this checkpoint to its end, so its answer names the weights that have sampled it.
        checkpoint = self.checkpoint
        match route:
            case "POST /v1/completions":
                request = dialect.read_completion(body, self)
                self._start(request, checkpoint.client)
                request.ended.wait()
                request.check_answered()
                return dialect.write_completion(request, checkpoint.name)
            case "GET /v1/models":
                # By the root, a run notices that it is resumed with another checkpoint.
                about = {"owned_by": "focus-tinker", "root": checkpoint.name, "max_model_len": self.window}
                return {"data": [{"id": self.model, **about}]}
            case "GET /weight_info":
                return {"weight_version": checkpoint.name}
        return None

    def drain(self) -> None:
        """Waits for the open calls. Even a paused job can have some, of rollouts that it has cancelled."""
        wait(self._open_calls())

    def close(self) -> None:
        """Stops listening, and lets the service stop the replies that nobody waits for any more."""
        super().close()
        for call in self._open_calls():
            call.cancel()

    def _open_calls(self) -> list[Future[tinker.SampleResponse]]:
        with self._lock:
            return list(self._open)

    def _start(self, request: Request, client: tinker.SamplingClient) -> None:
        with self._lock:
            if self._closed:
                raise Failed(503, _CLOSED)
            call = calls.send(client, request)
            self._open.add(call)
        call.add_done_callback(functools.partial(self._finish, request, client))

    def _finish(self, request: Request, client: tinker.SamplingClient, call: Future[tinker.SampleResponse]) -> None:
        with self._lock:
            self._open.discard(call)
        if call.cancelled():
            request.end("unavailable", _CLOSED)
            return
        try:
            response = call.result()
            with self._lock:
                self.read += len(request.prompt)
                self.sampled += sum(len(reply.tokens) for reply in response.sequences)
            calls.receive(request, response)
        except Exception as error:  # noqa: BLE001 (an error in a callback would be lost, and the request would never end)
            calls.fail(request, error, client)
