"""Computes the logprobs of a `Pack` with an unchanged model of transformers. It needs torch and transformers."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np
import torch
from numpy.typing import NDArray
from torch.utils.checkpoint import checkpoint

from ._models import _attention, _head, _pixels, _tree
from .named import _joined
from .packing import Pack
from .row import Row

if TYPE_CHECKING:
    from transformers import PreTrainedModel, ProcessorMixin

MODELS = _tree.TEXT_MODELS
"""The types of text models that can read a pack with branches. A test compares each with single sequences."""


def unpackable(model: torch.nn.Module) -> str:
    """Returns the reason why `model` cannot be given a pack with branches, or "" if it can."""
    return _tree.obstacle(model)


def inputs(processor: Any, row: Row | Pack) -> dict[str, torch.Tensor]:
    """Returns `input_ids` of shape [1, T], and the tensors that the processor makes for the images among them, such as `pixel_values`.

    It raises `ValueError` unless the processor expands each image to the ids that the server has used.

    processor: The model's `AutoProcessor`, with the same settings as the server.
    row: A training sequence, or a pack. A pack with branches also needs a mask and positions, as in `logprobs`.
    """
    shown = _pixels.Shown(row.ids.tolist(), row.pictures) if isinstance(row, Pack) else _pixels.shown(row)
    made = _pixels.tensors(processor, [shown])
    types = {name: torch.stack(made[name]) for name in _pixels.FOR_EACH_TOKEN if name in made}
    return {"input_ids": torch.tensor([shown.ids])} | made | types


def distributions(
    model: torch.nn.Module, packed: Pack, temperature: float | None = None, processor: Any = None
) -> tuple[torch.Tensor, torch.Tensor]:
    """Returns `table` and `at`. `table[at[i]]` has the logprobs of the whole vocabulary for term i of the pack, in float32.

    model: A causal language model of transformers. It may be inside `DistributedDataParallel`.
    packed: One of the packs that `pack` returned.
    temperature: Divides the logits. None takes that of each term's `old_logprobs`: the temperature of its sequence, or 1 if the server returns raw logprobs.
    processor: The model's `AutoProcessor`. A pack with images needs it.
    """
    inner = _unwrapped(model)
    keep, at = torch.as_tensor(packed.predictors, device=inner.device).unique(return_inverse=True)
    logits = _logits(model, packed, processor, keep)
    if len(logits) != len(keep):  # some models ignore logits_to_keep
        logits = logits[keep]
    return _table(logits, _temperatures(packed, temperature)), at


def logprobs(
    model: torch.nn.Module, packed: Pack, temperature: float | None = None, processor: Any = None
) -> torch.Tensor:
    """Returns the logprob of each term of the pack, with gradients. A term with a sampling mask is normalised within that mask.

    It computes the output layer in chunks where the model allows it, so it needs less memory than `distributions`.
    It raises `ValueError` if the pack has branches and the model is `unpackable`.

    model: A causal language model of transformers. It may be inside `DistributedDataParallel`.
    packed: One of the packs that `pack` returned.
    temperature: Divides the logits. None takes that of each term's `old_logprobs`: the temperature of its sequence, or 1 if the server returns raw logprobs.
    processor: The model's `AutoProcessor`. A pack with images needs it.
    """
    inner = _unwrapped(model)
    predictors, at = np.unique(packed.predictors, return_inverse=True)
    if len(predictors) > _head.chunk_size(inner) and _head.separable(model, inner):
        keep = torch.as_tensor(predictors, device=inner.device)
        head = _head.Head(inner, keep)
        with head:
            first = _logits(model, packed, processor, keep)
        if head.reproduces(first):
            return _in_chunks(packed, head, first, at, _temperatures(packed, temperature))
        del head, first  # frees the activations
    return picked([packed], *distributions(model, packed, temperature, processor))


def picked(packs: list[Pack], table: torch.Tensor, at: torch.Tensor) -> torch.Tensor:
    """Returns what `logprobs` returns, from distributions that you have computed already.

    packs: The packs whose terms `at` lists, in the same order.
    table, at: The result of `distributions`.
    """
    return _picked(table, at, *_targets(packs, at.device))


def _logits(model: torch.nn.Module, packed: Pack, processor: ProcessorMixin | None, keep: torch.Tensor) -> Any:
    inner = _unwrapped(model)
    tree = _branches(inner, packed)
    given = {name: tensor.to(inner.device) for name, tensor in _positioned(inner, packed, processor).items()}
    with _attention.pass_without_cudnn(model):
        return model(**given, **tree, logits_to_keep=keep, use_cache=False).logits.squeeze(0)


def _temperatures(packed: Pack, given: float | None) -> torch.Tensor:
    """Returns the temperature for each different predictor, in their order."""
    _, first, at = np.unique(packed.predictors, return_index=True, return_inverse=True)
    if given is not None:
        return torch.as_tensor(given).expand(len(first))
    own = packed._parameters()["temperature"]
    if (own[first][at] != own).any():
        raise ValueError(
            "sequences of this pack go on from one prefix at different temperatures: give each temperature its own call of pack"
        )
    return torch.as_tensor(own[first], dtype=torch.float32)


def _table(logits: torch.Tensor, temperatures: torch.Tensor) -> torch.Tensor:
    # The division also turns logits of 16 bits into float32, which saves a pass over them.
    return (logits / temperatures.to(logits.device, torch.float32)[:, None]).log_softmax(-1)


def _in_chunks(
    packed: Pack, head: _head.Head, first: torch.Tensor, at: NDArray[np.intp], temperatures: torch.Tensor
) -> torch.Tensor:
    """Returns the logprobs of the terms. The backward pass computes the logits of each chunk again.

    The terms are sorted by their predictors, so a chunk takes slices of them, and never waits for the device.
    """
    device, order = first.device, at.argsort()
    sorted_at = at[order]
    places, to_sorted, to_terms = (torch.as_tensor(x, device=device) for x in (sorted_at, order, order.argsort()))
    targets, sets = _targets([packed], device)
    targets, sets = targets[to_sorted], None if sets is None else sets[to_sorted]
    temperatures = temperatures.to(device)

    def of_logits(logits: torch.Tensor, start: int) -> torch.Tensor:
        terms = slice(*sorted_at.searchsorted([start, start + len(logits)]).tolist())
        table = _table(logits, temperatures[start : start + len(logits)])
        return _picked(table, places[terms] - start, targets[terms], None if sets is None else sets[terms])

    def of_hidden(hidden: torch.Tensor, start: int) -> torch.Tensor:
        return of_logits(head.logits(hidden), start)

    found = [of_logits(first, 0)]  # DistributedDataParallel expects a gradient for the model's own output
    start = len(first)
    for hidden in head.hidden[start:].split(head.chunk_size):  # type: ignore[no-untyped-call, unused-ignore]
        found.append(checkpoint(of_hidden, hidden, start, use_reentrant=False))
        start += len(hidden)
    return torch.cat(found)[to_terms]


def _targets(packs: list[Pack], device: torch.device) -> tuple[torch.Tensor, torch.Tensor | None]:
    """Returns the id of each term, and the sampling masks, padded with -1."""
    targets = torch.as_tensor(np.concatenate([one.targets for one in packs]), device=device)
    masks = [one.arrays.get("sampling_mask") for one in packs]
    if all(mask is None for mask in masks):
        return targets, None
    return targets, torch.as_tensor(_joined(masks, [len(one.targets) for one in packs]).padded(), device=device).long()


def _picked(table: torch.Tensor, at: torch.Tensor, targets: torch.Tensor, sets: torch.Tensor | None) -> torch.Tensor:
    found = table[at, targets]
    if sets is None:
        return found
    has_set = (sets >= 0).any(-1)
    # A term without a set keeps finite entries, or its gradient would be NaN.
    kept = table[at[:, None], sets.clamp(min=0)].masked_fill((sets < 0) & has_set[:, None], -torch.inf)
    return torch.where(has_set, found - kept.logsumexp(-1), found)


def _unwrapped(model: torch.nn.Module) -> Any:
    """Returns the model inside a wrapper such as DistributedDataParallel, which hides its attributes."""
    return getattr(model, "module", model)


def _has_branches(packed: Pack) -> bool:
    return bool(np.any(packed.ends != len(packed.ids)))


def _positioned(model: PreTrainedModel, packed: Pack, processor: ProcessorMixin | None) -> dict[str, torch.Tensor]:
    """Returns the ids, pixels and positions of a pack."""
    flat = {"position_ids": torch.as_tensor(packed.positions)[None]}
    if not packed.pictures:
        return {"input_ids": torch.as_tensor(packed.ids)[None]} | flat
    if getattr(model.config, "vision_config", None) is None:  # it would take pixel_values, and ignore them
        raise ValueError(
            f"the pack has images, and the model type {model.config.model_type} reads only text: load the model with AutoModelForImageTextToText"
        )
    given = inputs(processor, packed)
    if not _has_branches(packed):  # every model knows the positions of one sequence
        return given
    if model.config.model_type in _tree.MROPE_MODELS:
        return given | {"position_ids": _mrope_positions(model, packed, given)}
    return given | flat


def _mrope_positions(model: PreTrainedModel, packed: Pack, given: dict[str, torch.Tensor]) -> torch.Tensor:
    """Asks the model for the positions of each path from a root to a leaf. The result has the shape [3, 1, N]."""
    rope_index = next(module.get_rope_index for module in model.modules() if hasattr(module, "get_rope_index"))
    index = np.arange(len(packed.ids))
    starts = [entry["start"] for entry in packed.pictures]
    positions = torch.empty((3, 1, len(index)), dtype=torch.int64)
    for leaf in np.flatnonzero(packed.ends == index + 1):
        on_path = torch.as_tensor((index <= leaf) & (leaf < packed.ends))
        tokens = {name: given[name][:, on_path] for name in ("input_ids", "mm_token_type_ids") if name in given}
        positions[:, :, on_path], _ = rope_index(**tokens, image_grid_thw=given["image_grid_thw"][on_path[starts]])
    return positions


def _branches(model: torch.nn.Module, packed: Pack) -> dict[str, Any]:
    """Returns the keywords that keep the branches of a pack apart."""
    if not _has_branches(packed):
        return {}
    if reason := unpackable(model):
        raise ValueError(f"{reason}: use pack(rows, max_tokens=1), whose packs have no branches")
    return _tree.inputs(model, packed.ends)
