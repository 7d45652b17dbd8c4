"""Samples with the transformers model that is being trained, on its device."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import torch
from transformers import LogitsProcessorList, StoppingCriteriaList

from .._modes import evaluating, without_sampling_defaults
from . import pictures
from .logits import sampled
from .prefixes import Prefixes, can_share
from .requests import Queue, Refused, Request, Token
from .scores import score, score_together

if TYPE_CHECKING:
    from peft import PeftModel
    from transformers import PreTrainedModel, PreTrainedTokenizerBase, ProcessorMixin

_UNLIMITED_WINDOW = 2**20  # This is the context length of a model without positions, such as Mamba.
# A batch restarts to take in new requests, but only after it has run this many times as long as a restart takes.
_RESTART_AFTER = 8


class TransformersEngine:
    """An engine that samples one batch at a time with a transformers model.

    Between two batches it keeps nothing in the model or on an accelerator.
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
        self._prefixes = Prefixes(model) if can_share(model) else None

    def run(self, queue: Queue) -> None:
        oldest = queue.pending()[: self.batch_size]
        for request in oldest:
            if request.pictures and not request.shown:
                self._expand(request)
        with torch.no_grad(), evaluating(self._model), self._autocast():
            self._score([request for request in oldest if request.scores and not request.finish])
            batch = self._batch([request for request in oldest if not request.finish])
            try:
                if batch:
                    self._generate(batch, queue)
            except torch.OutOfMemoryError:
                if len(batch) == 1:
                    raise
                # The next batch is half as large. The requests keep the tokens that they have sampled.
                self.batch_size = (len(batch) + 1) // 2

    def warm_up(self) -> None:
        """Samples two tokens before the job starts.

        The first forward pass can compile kernels for longer than the job's probe of the server would wait.
        """
        queue = Queue()
        queue.add(Request(self._tokenizer.encode("Count: 1 2 3"), 2, 0))
        self.run(queue)
        self.forget()

    def forget(self) -> None:
        if self._prefixes:
            self._prefixes.forget()

    def _batch(self, requests: list[Request]) -> list[Request]:
        # With prompt tuning, padding would stand between the learned tokens and the prompt, and move its positions.
        if any(config.is_prompt_learning for config in getattr(self._model, "peft_config", {}).values()):
            lengths = [len(request.prompt) + len(request.tokens) for request in requests]
            requests = [request for request, length in zip(requests, lengths, strict=True) if length == lengths[0]]
        # Rounding can depend on the place in a batch, so the order of arrival must not decide that.
        return sorted(requests, key=lambda request: request.seed)

    def _expand(self, request: Request) -> None:
        try:
            pictures.expand(self._processor, request)
            request.check_window(self.window)
        except Refused as error:
            request.end("refused", str(error))

    def _inputs(self, batch: Sequence[Request]) -> dict[str, Any]:
        rows = list(map(_ids, batch))
        width = max(map(len, rows))
        inputs = pictures.tensors(self._processor, rows, batch) | {
            "input_ids": torch.tensor([[self._tokenizer.pad_token_id] * (width - len(row)) + row for row in rows]),
            "attention_mask": torch.tensor([[0] * (width - len(row)) + [1] * len(row) for row in rows]),
        }
        return {name: tensor.to(self._model.device) for name, tensor in inputs.items()}

    def _score(self, requests: Sequence[Request]) -> None:
        # A single request is scored without a cache, which would cost memory and save nothing.
        if self._prefixes and len(requests) > 1:
            score_together(self._model, requests, self._prefixes.argument)
            return
        for request in requests:
            score(self._model, request, self._inputs([request]))

    def _generate(self, batch: Sequence[Request], queue: Queue) -> None:
        """Samples a batch with transformers' `generate`.

        The engine draws each token itself. `generate` runs greedily, and gets scores in which only the drawn token
        of each row is possible.
        """
        inputs = self._inputs(batch)
        width = inputs["input_ids"].size(1)
        began = time.monotonic()
        seconds_per_position = 0.0
        rows = list(map(_ids, batch))
        if self._prefixes:
            cache = self._prefixes.cache(rows)
            inputs[self._prefixes.argument] = cache

        def stop(ids: torch.Tensor, scores: object, **_: object) -> torch.Tensor:
            nonlocal seconds_per_position
            elapsed = time.monotonic() - began
            if ids.size(1) == width + 1:
                seconds_per_position = elapsed / width
            running = sum(not request.finish for request in batch)
            restart_pays = elapsed > _RESTART_AFTER * seconds_per_position * ids.size(1)
            restarts = restart_pays and running < min(self.batch_size, len(queue.pending()))
            return ids.new_full((len(batch),), restarts or not running, dtype=torch.bool)

        longest = max(request.max_tokens - len(request.tokens) for request in batch)
        with without_sampling_defaults(self._model):
            self._model.generate(
                **inputs,
                # A row that has ended stays in the batch, and must not get a position which the model lacks.
                max_new_tokens=min(longest, self.window - width),
                do_sample=False,
                use_cache=True,
                pad_token_id=self._tokenizer.pad_token_id,
                logits_processor=LogitsProcessorList([lambda _, logits: self._advance(batch, logits)]),
                stopping_criteria=StoppingCriteriaList([stop]),
            )
        if self._prefixes:  # the model has not read the last token of a reply
            self._prefixes.keep([_ids(request)[:-1] for request in batch], [width - len(row) for row in rows], cache)

    def _advance(self, batch: Sequence[Request], logits: torch.Tensor) -> torch.Tensor:
        """Draws a token for each request that has not ended. Returns the scores that make `generate` take it."""
        running = [row for row, request in enumerate(batch) if not request.finish]
        requests = [batch[row] for row in running]
        tokens = sampled(logits if len(running) == len(batch) else logits[running], requests, masks=self.masks)
        ids = [self._tokenizer.pad_token_id] * len(batch)
        for row, token in zip(running, tokens, strict=True):
            self._append(batch[row], token)
            ids[row] = token.id
        return torch.full_like(logits, -torch.inf).scatter_(1, torch.tensor(ids, device=logits.device)[:, None], 0)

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


def _ids(request: Request) -> list[int]:
    return request.prompt + [token.id for token in request.tokens]
