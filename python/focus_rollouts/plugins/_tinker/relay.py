"""Passes the job's requests on to a sampling client. policy/internal/dialect/tinker.go is the other side."""

from __future__ import annotations

import threading
from concurrent.futures import CancelledError, Future, wait

import tinker

from .._sampler import dialect
from .._sampler.dialect import Json
from .._sampler.listener import Listener
from .._sampler.requests import Failed, Refused, Request
from . import calls
from .checkpoints import Checkpoint


class Relay(Listener):
    """Starts each request when it arrives. The thread of its connection then sleeps until the SDK has the result.

    No request waits for another, and nothing polls. It needs no thread of the trainer, so a job with staleness samples
    while the trainer waits for its update.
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
        calls.hide_keys_in_log()
        super().__init__()

    def answer(self, route: str, body: Json) -> Json | str | None:
        # A request keeps this checkpoint to its end, so its answer names the weights that have sampled it.
        checkpoint = self.checkpoint
        match route:
            case "POST /v1/completions":
                return self._ask(dialect.read_completion(body, self), checkpoint)
            case "GET /v1/models":
                # By the root, a run notices that it is resumed with another checkpoint.
                about = {"owned_by": "focus-tinker", "root": checkpoint.name, "max_model_len": self.window}
                return {"data": [{"id": self.model, **about}]}
            case "GET /weight_info":
                return {"weight_version": checkpoint.name}
            case "POST /pause":  # `Job.update_weights` begins with it
                raise Refused("Tinker loads no folder of weights. Call the method update of the TinkerPolicy")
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

    def _ask(self, request: Request, checkpoint: Checkpoint) -> Json:
        try:
            response = self._result(calls.send(checkpoint.client, request))
            with self._lock:
                self.read += len(request.prompt)
                self.sampled += sum(len(reply.tokens) for reply in response.sequences)
            return calls.answer(request, response, checkpoint.name)
        except CancelledError:
            raise Failed(calls.WAIT, "the TinkerPolicy is closed") from None
        except Exception as error:  # noqa: BLE001 (the SDK has no common class for its errors)
            raise calls.failure(error) from None

    def _result(self, call: Future[tinker.SampleResponse]) -> tinker.SampleResponse:
        with self._lock:
            self._open.add(call)
        try:
            if self._closed:  # `close` may have looked for open calls just before
                call.cancel()
            return call.result()
        finally:
            with self._lock:
                self._open.discard(call)
