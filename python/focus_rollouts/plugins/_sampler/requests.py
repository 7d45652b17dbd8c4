"""The requests that wait for the trainer's own model, and what an engine must do with them."""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import threading
import time
from collections.abc import Sequence
from typing import Any, NamedTuple, Protocol, runtime_checkable


class Distribution(NamedTuple):
    """How logits become probabilities. A temperature of 0 is greedy, and a top_k of 0 is no limit."""

    temperature: float = 1.0
    top_k: int = 0
    top_p: float = 1.0
    min_p: float = 0.0


class Token(NamedTuple):
    """A sampled or scored id. top has the logprobs of the most likely ids, and kept is the sampling mask."""

    id: int
    logprob: float
    top: dict[int, float]
    kept: Sequence[int] = ()


class Refused(Exception):
    """The request is wrong, so another attempt would fail too."""


class Failed(Exception):
    """The request is right, but has no answer. The job reads from the HTTP status what to do."""

    def __init__(self, status: int, detail: object) -> None:
        super().__init__(detail)
        self.status = status


@dataclasses.dataclass(eq=False)
class Request:
    """Asks for a reply, or with `scores` for the logprobs of each id of the prompt but the first. The engine fills `tokens`."""

    prompt: list[int]
    max_tokens: int
    seed: int
    distribution: Distribution = dataclasses.field(default_factory=Distribution)
    stop_ids: Sequence[int] = ()
    stop_strings: Sequence[str] = ()
    top: int = 0
    scores: bool = False
    pictures: Sequence[bytes] = ()
    name: str = ""

    def __post_init__(self) -> None:
        self.tokens: list[Token] = []
        # The images, as entries of the column `pictures`. They are set when the prompt has got all tokens of its
        # images.
        self.shown: list[dict[str, Any]] = []
        self.finish = ""
        self.detail: int | str | None = None
        self.ended = threading.Event()
        self._ending = threading.Lock()

    @property
    def length(self) -> int:
        return len(self.prompt) + len(self.tokens)

    def ids(self) -> list[int]:
        """Returns the prompt and the ids that have been sampled."""
        return self.prompt + [token.id for token in self.tokens]

    @property
    def tokens_left(self) -> int:
        return self.max_tokens - len(self.tokens)

    def check_window(self, window: int) -> None:
        if len(self.prompt) + self.max_tokens > window:
            raise Refused(f"the model's context length is {window} tokens")

    def next_draw(self) -> float:
        """Returns the random number from [0, 1) for the next token. It depends only on the seed and the token's place."""
        digest = hashlib.blake2b(f"{self.seed} {len(self.tokens)}".encode(), digest_size=8).digest()
        return (int.from_bytes(digest) >> 11) / (1 << 53)

    def end(self, finish: str, detail: int | str | None = None) -> None:
        """Ends the request, so that the server sends its answer. Only the first call counts.

        finish: "stop", "length" or "abort", as in vLLM. With "refused" or "unavailable", the answer is an error.
        detail: the stop id, the stop string, or the text of the error.
        """
        with self._ending:
            if not self.finish:
                self.finish = finish
                self.detail = detail
                self.ended.set()


class Queue:
    """Holds each request from its arrival to its end. Several threads may use it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._requests: list[Request] = []
        self.last_arrival = 0.0

    def add(self, request: Request) -> None:
        with self._lock:
            self._requests.append(request)
            self.last_arrival = time.monotonic()

    def pending(self) -> list[Request]:
        """Returns the requests that have not ended, the oldest first."""
        with self._lock:
            self._requests = [request for request in self._requests if not request.finish]
            return list(self._requests)


class Limits(Protocol):
    """What a model takes: its context length and its number of ids. masks says that it returns sampling masks."""

    window: int
    vocabulary: int
    masks: bool


class Engine(Limits, Protocol):
    """A model that answers requests.

    It returns the logprobs after temperature, top-k, top-p and min-p have been applied.
    """

    batch_size: int

    def run(self, queue: Queue) -> None:
        """Works on the pending requests. The next call continues each request that has not ended."""

    def forget(self) -> None:
        """Ends a generation, and drops what the engine has cached with the current weights."""


@runtime_checkable
class SteppingEngine(Engine, Protocol):
    """An engine whose `run` takes one step of a batch that requests can join and leave."""

    def stepping(self) -> contextlib.AbstractContextManager[None]:
        """Lets the batch live from one call of `run` to the next, until the block ends."""
