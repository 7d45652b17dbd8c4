"""Samples with the transformers model that is being trained, on its device."""

from __future__ import annotations

import contextlib
import math
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

import torch

from ..._models import _attention
from .._modes import casting_once, evaluating
from . import devices, pictures
from .decoding import MOST_ROOM
from .logits import sampled
from .loops import CachedLoop, GenerateLoop
from .pasts import Pasts
from .requests import Queue, Refused, Request, Token
from .scores import score, score_together
from .sharing import cache_argument, can_share, is_recurrent

if TYPE_CHECKING:
    from peft import PeftModel
    from transformers import PreTrainedModel, PreTrainedTokenizerBase, ProcessorMixin

_UNLIMITED_WINDOW = 2**20  # This is the context length of a model without positions, such as Mamba.
_KEPT_BATCHES = 2  # The engine keeps the cache of at most so many batches of conversations.
# A lack of memory may pass, so batches may be twice as large after so many generations without one. If it lasts, such
# a try costs the caches of one batch.
_GROW_AFTER = 8


class TransformersEngine:
    """An engine that samples one batch at a time with a transformers model.

    Between two batches it keeps nothing in the model. It keeps the cache of each conversation until `forget`.
    """

    def __init__(
        self,
        model: PreTrainedModel | PeftModel,
        processor: PreTrainedTokenizerBase | ProcessorMixin,
        batch_size: int,
        *,
        masks: bool = False,
        autocast: Callable[[], contextlib.AbstractContextManager[object]] = contextlib.nullcontext,
    ) -> None:
        config = model.config.get_text_config()
        self.window: int = getattr(config, "max_position_embeddings", None) or _UNLIMITED_WINDOW
        self.vocabulary: int = config.vocab_size
        self.batch_size = batch_size
        self.masks = masks
        self._model = model
        self._processor = processor
        self._tokenizer = getattr(processor, "tokenizer", processor)
        self._autocast = autocast
        self._pasts = Pasts(_KEPT_BATCHES * batch_size, model.device)
        self._cached = CachedLoop(model, self._pasts, self._advance) if can_share(model) else None
        self._generate = GenerateLoop(model, processor, self.window, self._advance)
        # The most rows times columns of a batch. It is lowered when the memory runs out.
        self._most_tokens = math.inf
        self._until_growth = _GROW_AFTER  # in generations

    def run(self, queue: Queue) -> None:
        oldest = queue.pending()[: self.batch_size]
        for request in oldest:
            if request.pictures and not request.shown:
                self._expand(request)
        with (
            torch.no_grad(),
            evaluating(self._model),
            casting_once(self._model, devices.free_bytes(self._model.device)),
            self._autocast(),
            _attention.without_cudnn(),
        ):
            if self._score([request for request in oldest if request.scores and not request.finish]):
                self._sample(self._batch(self._fitting(oldest)), queue)
        self._pasts.trim()

    def warm_up(self) -> None:
        """Samples two tokens before the job starts.

        The first forward pass can compile kernels for longer than the job's probe of the server would wait.
        """
        queue = Queue()
        queue.add(Request(self._tokenizer.encode("Count: 1 2 3"), 2, 0))
        self.run(queue)
        self.forget()

    def forget(self) -> None:
        self._pasts.clear()
        if self._until_growth == 0:
            self._most_tokens *= 2
            self._until_growth = _GROW_AFTER
        self._until_growth -= 1

    def _fitting(self, requests: Sequence[Request]) -> list[Request]:
        """Returns the first of the requests that have not ended, as many as one batch takes."""
        found: list[Request] = []
        width = 0
        for request in [request for request in requests if not request.finish][: self.batch_size]:
            width = max(width, _columns(request))
            if found and (len(found) + 1) * width > self._most_tokens:
                break
            found.append(request)
        return found

    def _batch(self, requests: list[Request]) -> list[Request]:
        # With prompt tuning, padding would stand between the learned tokens and the prompt, and move its positions.
        if any(config.is_prompt_learning for config in getattr(self._model, "peft_config", {}).values()):
            requests = [request for request in requests if request.length == requests[0].length]
        # Rounding can depend on the place in a batch, so the order of arrival must not decide that.
        return sorted(requests, key=lambda request: request.seed)

    def _expand(self, request: Request) -> None:
        try:
            pictures.expand(self._processor, request)
            request.check_window(self.window)
        except Refused as error:
            request.end("refused", str(error))

    def _score(self, requests: Sequence[Request]) -> bool:
        """Scores the requests. Returns False if it has made room, and the next call must try again."""
        # A single request is scored without a cache, which would cost memory and save nothing.
        if len(requests) > 1 and self._shares(requests) and not is_recurrent(self._model):
            with contextlib.suppress(torch.OutOfMemoryError):
                score_together(self._model, requests, cache_argument(self._model))
        try:
            for request in requests:
                if not request.finish:
                    score(self._model, request, self._generate.inputs([request]))
        except torch.OutOfMemoryError:
            if not self._pasts:
                raise
            self._pasts.clear()
            return False
        return True

    def _sample(self, batch: list[Request], queue: Queue) -> None:
        """Samples until the batch has ended or another one is due."""
        loop = self._cached if self._cached and self._shares(batch) else self._generate
        has_pasts = bool(self._pasts)
        try:
            while batch:
                loop.run(batch, lambda: len(self._fitting(queue.pending())))
                batch = [request for request in batch if not request.finish]
                if set(batch) != set(self._fitting(queue.pending())):
                    return
        except torch.OutOfMemoryError:
            # The requests keep the tokens that they have sampled. The next call has more memory, or half the batch.
            self._pasts.clear()
            self._until_growth = _GROW_AFTER
            if has_pasts:
                return
            if len(batch) == 1:
                raise
            self._most_tokens = (len(batch) + 1) // 2 * max(map(_columns, batch))

    def _shares(self, requests: Sequence[Request]) -> bool:
        return bool(self._cached) and not any(request.pictures for request in requests)

    def _advance(self, requests: Sequence[Request], logits: torch.Tensor) -> None:
        """Draws the next token of each request."""
        for request, token in zip(requests, sampled(logits, requests, masks=self.masks), strict=True):
            self._append(request, token)

    def _append(self, request: Request, token: Token) -> None:
        request.tokens.append(token)
        if token.id in request.stop_ids:
            request.end("stop", token.id)
        elif text := self._stop_string(request):
            request.end("stop", text)
        elif len(request.tokens) == request.max_tokens:
            request.end("length")

    def _stop_string(self, request: Request) -> str | None:
        if not request.stop_strings:
            return None
        # A token has at least one byte. One more is read, because a decoder may drop the first space.
        last = request.tokens[-1 - max(len(stop.encode()) for stop in request.stop_strings) :]
        text = self._tokenizer.decode([token.id for token in last], clean_up_tokenization_spaces=False)
        return next((stop for stop in request.stop_strings if stop in text), None)


def _columns(request: Request) -> int:
    """Returns for how many tokens a request needs memory in the next batch."""
    return request.length + min(request.tokens_left, MOST_ROOM)
