"""Samples with the vLLM that TRL has started in the trainer's process."""

from __future__ import annotations

import contextlib
import math
import uuid
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Protocol

from .requests import Queue, Request, Token

if TYPE_CHECKING:
    from vllm import LLM
    from vllm.logprobs import Logprob
    from vllm.outputs import RequestOutput


class Colocated(Protocol):
    """The fields of TRL's `VLLMGeneration` that describe a vLLM in the trainer's process."""

    llm: LLM
    max_num_seqs: int
    return_sampling_mask: bool


class VllmEngine:
    """Drives vLLM step by step, so that requests can join a running batch."""

    def __init__(self, generation: Colocated) -> None:
        self._engine = generation.llm.llm_engine
        self.window: int = self._engine.model_config.max_model_len
        self.vocabulary: int = self._engine.model_config.get_vocab_size()
        self.batch_size: int = generation.max_num_seqs
        self.masks = bool(generation.return_sampling_mask)
        self._running: dict[str, Request] = {}  # The requests that vLLM is working on, by their ids in vLLM.

    @contextlib.contextmanager
    def stepping(self) -> Iterator[None]:
        """Takes the job's replies out of each step of vLLM within a block, even if a reward causes that step with
        `llm.generate`.
        """
        usual = self._engine.step
        try:
            self._engine.step = lambda: self._take_replies(usual())
            yield
        finally:
            self._engine.step = usual
            self._engine.abort_request(list(self._running))
            self._running.clear()

    def run(self, queue: Queue) -> None:
        """Gives vLLM the new requests, and lets it take one step. It must be called within `stepping`."""
        known = set(self._running.values())
        for request in queue.pending():
            if request not in known:
                self._add(request)
        for name in [name for name, request in self._running.items() if request.finish]:
            self._engine.abort_request([name])
            del self._running[name]
        if self._running:
            self._engine.step()

    def forget(self) -> None:
        """Does nothing, because TRL empties vLLM's prefix cache when it sends weights."""

    def _add(self, request: Request) -> None:
        if request.pictures:
            request.end(
                "refused", "focus sends no images to a colocated vLLM: set vllm_mode='server', or use_vllm=False"
            )
            return
        name = uuid.uuid4().hex
        self._running[name] = request
        self._engine.add_request(name, {"prompt_token_ids": request.prompt}, _parameters(request))

    def _take_replies(self, outputs: list[RequestOutput]) -> list[RequestOutput]:
        """Ends the job's requests that have an output, and returns the outputs of the user's own requests to vLLM."""
        others = [output for output in outputs if output.request_id not in self._running]
        for output in outputs:
            if request := self._running.pop(output.request_id, None):
                _finish(request, output)
        return others


def _parameters(request: Request) -> Any:
    from vllm.sampling_params import RequestOutputKind, SamplingParams

    return SamplingParams(
        **request.distribution._asdict(),
        seed=request.seed,
        max_tokens=max(1, request.max_tokens),
        logprobs=request.top,
        prompt_logprobs=request.top if request.scores else None,
        stop_token_ids=list(request.stop_ids),
        stop=list(request.stop_strings),
        detokenize=bool(request.stop_strings),
        skip_special_tokens=False,
        spaces_between_special_tokens=False,
        output_kind=RequestOutputKind.FINAL_ONLY,
    )


def _finish(request: Request, output: RequestOutput) -> None:
    [reply] = output.outputs
    if reply.finish_reason not in ("stop", "length"):
        raise RuntimeError(f"vLLM has ended a reply with the reason {reply.finish_reason!r}")
    ids, logprobs = (
        (request.prompt[1:], output.prompt_logprobs[1:]) if request.scores else (reply.token_ids, reply.logprobs)
    )
    tokens = [_token(one, entries) for one, entries in zip(ids, logprobs, strict=True)]
    if not request.scores and getattr(reply, "sampling_mask", None) is not None:
        tokens = [token._replace(kept=kept) for token, kept in zip(tokens, reply.sampling_mask.token_ids, strict=True)]
    request.tokens = tokens
    request.end(reply.finish_reason, reply.stop_reason)


def _token(one: int, entries: Mapping[int, Logprob]) -> Token:
    return Token(
        one,
        entries[one].logprob,
        {other: entry.logprob for other, entry in entries.items() if entry.logprob > -math.inf},
    )
