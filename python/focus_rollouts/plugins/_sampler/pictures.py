"""Gives the pictures of requests to the trainer's processor."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import torch

from ..._models import _pixels
from ..._rows import _pictures
from .requests import Refused, Request

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase, ProcessorMixin


def expand(processor: PreTrainedTokenizerBase | ProcessorMixin, request: Request) -> None:
    """Replaces the one token of each picture in the prompt by all its tokens, as vLLM does, and fills `request.shown`."""
    if not hasattr(processor, "image_processor") or not getattr(processor, "image_token", None):
        raise Refused(
            f"a {type(processor).__name__} cannot make the pixels of an image: pass processing_class=AutoProcessor.from_pretrained(model)"
        )
    mark = _pixels._picture_token(processor)
    if request.prompt.count(mark) != len(request.pictures):
        raise Refused(
            f"the prompt has {processor.image_token} {request.prompt.count(mark)} times for {len(request.pictures)} pictures"
        )
    files = iter(request.pictures)
    ids: list[int] = []
    for one in request.prompt:
        if one != mark:
            ids.append(one)
            continue
        entry, own = _expanded(processor, next(files))
        request.shown.append(_pictures.moved(entry, len(ids)))
        ids += own
    request.prompt = ids


def _expanded(processor: PreTrainedTokenizerBase | ProcessorMixin, content: bytes) -> tuple[dict[str, Any], list[int]]:
    entry = _pictures._entry({"sha256": hashlib.sha256(content).hexdigest()}, _pictures.File(lambda: content))
    try:
        [image] = _pictures.decoded([entry])
        ids = processor(
            text=[str(processor.image_token)], images=[[image]], add_special_tokens=False, return_tensors="pt"
        )["input_ids"][0].tolist()
    except (OSError, ValueError) as error:
        raise Refused(f"{type(processor).__name__} does not take the picture: {error}") from error
    entry.update(length=len(ids), width=image.width, height=image.height)
    return entry, ids


def tensors(
    processor: PreTrainedTokenizerBase | ProcessorMixin, rows: Sequence[Sequence[int]], batch: Sequence[Request]
) -> dict[str, Any]:
    """Returns the model's arguments for the images of a batch, made in the same way as for the loss.

    rows: the token ids of each request, without the padding on the left.
    """
    made = _pixels.tensors(
        processor, [_pixels.Shown(ids, request.shown) for ids, request in zip(rows, batch, strict=True)]
    )
    for name in made.keys() & _pixels.FOR_EACH_TOKEN:
        made[name] = torch.nn.utils.rnn.pad_sequence(made[name], batch_first=True, padding_side="left")
    return made
