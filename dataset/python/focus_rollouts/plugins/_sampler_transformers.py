"""Samples with the transformers model that is being trained, on its device."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import torch
from transformers import DynamicCache, GenerationConfig
from transformers.cache_utils import DynamicLayer, DynamicSlidingWindowLayer

from . import _sampler_logits, _sampler_pictures
from ._sampler_requests import Queue, Refused, Request, Token

_UNLIMITED_WINDOW = 2**20  # for a model without positions, such as Mamba
# A batch begins again to take in new requests, but only after it has run this many times as long as that costs.
_RESTART_AFTER = 8
_BY_ROW = ("attention_mask", "position_ids")


class TransformersEngine:
    """Runs one batch at a time. Between two batches it keeps nothing in the model or on the device."""

    def __init__(self, model: Any, processor: Any, batch_size: int, *, masks: bool = False, autocast: Callable[[], Any] = contextlib.nullcontext) -> None:
        config = model.config.get_text_config()
        self.window: int = getattr(config, "max_position_embeddings", None) or _UNLIMITED_WINDOW
        self.vocabulary: int = config.vocab_size
        self.batch_size = batch_size
        self.masks = masks
        self._model = model
        self._processor = processor
        self._tokenizer = getattr(processor, "tokenizer", processor)
        self._autocast = autocast

    def run(self, queue: Queue) -> None:
        oldest = queue.pending()[: self.batch_size]
        for request in oldest:
            if request.pictures and not request.shown:
                self._expand(request)
        with torch.no_grad(), _evaluating(self._model), self._autocast():
            for request in oldest:
                if request.scores and not request.finish:
                    self._score(request)
            batch = self._batch([request for request in oldest if not request.finish])
            try:
                if batch:
                    self._generate(batch, queue)
            except torch.OutOfMemoryError:
                if len(batch) == 1:
                    raise
                self.batch_size = (len(batch) + 1) // 2  # the requests keep their tokens

    def warm_up(self) -> None:
        """Samples two tokens. A first pass can compile kernels for longer than the probe would wait."""
        queue = Queue()
        queue.add(Request(self._tokenizer.encode("Count: 1 2 3"), 2, 0))
        self.run(queue)

    def _batch(self, requests: list[Request]) -> list[Request]:
        # With prompt tuning, padding would stand between the learned tokens and the prompt, and move its positions.
        if any(config.is_prompt_learning for config in getattr(self._model, "peft_config", {}).values()):
            lengths = [len(request.prompt) + len(request.tokens) for request in requests]
            requests = [request for request, length in zip(requests, lengths, strict=True) if length == lengths[0]]
        # Rounding can depend on the place in a batch, so the order of arrival must not decide that.
        return sorted(requests, key=lambda request: request.seed)

    def _expand(self, request: Request) -> None:
        try:
            _sampler_pictures.expand(self._processor, request)
            request.check_window(self.window)
        except Refused as error:
            request.end("refused", str(error))

    def _inputs(self, batch: Sequence[Request]) -> dict[str, Any]:
        rows = [request.prompt + [token.id for token in request.tokens] for request in batch]
        width = max(map(len, rows))
        inputs = _sampler_pictures.tensors(self._processor, rows, batch) | {
            "input_ids": torch.tensor([[self._tokenizer.pad_token_id] * (width - len(row)) + row for row in rows]),
            "attention_mask": torch.tensor([[0] * (width - len(row)) + [1] * len(row) for row in rows]),
        }
        return {name: tensor.to(self._model.device) for name, tensor in inputs.items()}

    def _score(self, request: Request) -> None:
        inputs = self._inputs([request])
        logits = self._model(**inputs, use_cache=False).logits[0, -len(request.prompt) : -1]  # prompt tuning adds rows in front
        request.tokens = _sampler_logits.scored(logits, inputs["input_ids"][0, 1:], request.top)
        request.end("length")

    def _generate(self, batch: Sequence[Request], queue: Queue) -> None:
        """`generate` prepares the cache and the positions of each architecture. Its processors would apply the checkpoint's sampling defaults."""

        def loop(model: Any, input_ids: Any, logits_processor: Any, stopping_criteria: Any, generation_config: Any, **model_kwargs: Any) -> None:
            self._decode(_Rows(model, input_ids, model_kwargs), generation_config, batch, queue)

        longest = max(request.max_tokens - len(request.tokens) for request in batch)
        config = GenerationConfig(max_new_tokens=longest, do_sample=True, num_beams=1, num_return_sequences=1, use_cache=True, pad_token_id=self._tokenizer.pad_token_id)
        self._model.generate(**self._inputs(batch), generation_config=config, custom_generate=loop)

    def _decode(self, rows: _Rows, config: Any, batch: Sequence[Request], queue: Queue) -> None:
        began = time.monotonic()
        self._advance(batch, rows.prefill(config))
        seconds_per_position = (time.monotonic() - began) / rows.width
        with rows.model._optimize_model_for_decode():
            while running := [row for row, request in enumerate(batch) if not request.finish]:
                restart_pays = time.monotonic() - began > _RESTART_AFTER * seconds_per_position * rows.width
                if restart_pays and len(running) < min(self.batch_size, len(queue.pending())):
                    return
                if len(running) < len(batch) and rows.separable:
                    rows.select(running)
                    batch = [batch[row] for row in running]
                if len(running) < len(batch) and rows.width >= self.window:
                    return  # a row that has ended could get a position which the model lacks
                self._advance(batch, rows.step([self._tokenizer.pad_token_id if request.finish else request.tokens[-1].id for request in batch]))

    def _advance(self, batch: Sequence[Request], logits: Any) -> None:
        running = [row for row, request in enumerate(batch) if not request.finish]
        requests = [batch[row] for row in running]
        tokens = _sampler_logits.sampled(logits if len(running) == len(batch) else logits[running], requests, masks=self.masks)
        for request, token in zip(requests, tokens, strict=True):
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


class _Rows:
    """The sequences of a batch with their cache. It calls the model as `_sample` of transformers 5.19.0 does."""

    def __init__(self, model: Any, ids: Any, arguments: dict[str, Any]) -> None:
        self.model = model
        self._ids = ids
        self._arguments = arguments
        self.separable = _separable(model, arguments)

    @property
    def width(self) -> int:
        return int(self._ids.size(1))

    def prefill(self, config: Any) -> Any:
        """Returns the logits after each prompt. If it can, it computes the prompt of a group only once."""
        if not self.separable:
            return self._logits(self.model._prefill(self._ids, config, self._arguments))
        mask = self._arguments.get("attention_mask")
        prompts = self._ids if mask is None else self._ids.masked_fill(mask == 0, -1)
        numbers: dict[tuple[int, ...], int] = {}
        copies = [numbers.setdefault(tuple(prompt), len(numbers)) for prompt in prompts.tolist()]
        self.select([copies.index(number) for number in numbers.values()])
        logits = self._logits(self.model._prefill(self._ids, config, self._arguments))
        self.select(copies)
        return logits[copies]

    def step(self, ids: Sequence[int]) -> Any:
        """Appends an id to each row, and returns the logits after it."""
        self._ids = torch.cat([self._ids, self._ids.new_tensor(ids)[:, None]], dim=1)
        inputs = self.model.prepare_inputs_for_generation(self._ids, next_sequence_length=1, **self._arguments)
        return self._logits(self.model(**inputs, return_dict=True))

    def select(self, rows: Sequence[int]) -> None:
        index = self._ids.new_tensor(rows)
        self._ids = self._ids[index]
        self._arguments["past_key_values"].reorder_cache(index)
        for name in _BY_ROW:
            if self._arguments.get(name) is not None:
                self._arguments[name] = self._arguments[name][index]

    def _logits(self, outputs: Any) -> Any:
        self._arguments = self.model._update_model_kwargs_for_generation(outputs, self._arguments)
        return outputs.logits[:, -1]


def _separable(model: Any, arguments: dict[str, Any]) -> bool:
    """Says whether all state of a row is known, so that rows can be copied and dropped."""
    cache = arguments.get("past_key_values")
    given = {name for name, value in arguments.items() if value is not None}
    return (
        type(cache) is DynamicCache
        and all(type(layer) in (DynamicLayer, DynamicSlidingWindowLayer) for layer in getattr(cache, "layers", ()))
        and not model._is_stateful
        and given <= {*_BY_ROW, "past_key_values", "use_cache", "logits_to_keep"}
        and all(arguments[name].dim() == 2 for name in given.intersection(_BY_ROW))
        and all(config.peft_type == "LORA" and not getattr(config, "alora_invocation_tokens", None) for config in getattr(model, "peft_config", {}).values())
    )


@contextlib.contextmanager
def _evaluating(model: Any) -> Iterator[None]:
    """Switches off dropout, and gradient checkpointing, with which layers ignore their cache."""
    training = [module for module in model.modules() if module.training]
    try:
        for module in training:
            module.training = False
        yield
    finally:
        for module in training:
            module.training = True
