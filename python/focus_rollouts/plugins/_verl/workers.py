"""Answers the requests of `packs` within a worker of verl. One process can hold several of verl's models."""

from __future__ import annotations

import inspect
from collections.abc import Container, Iterator
from typing import NamedTuple

from verl.utils.device import get_device_name
from verl.workers.engine.fsdp import FSDPEngineWithLMHead, transformer_impl

from ..._models import _tree
from .._costs import Estimate
from .engine import Packing
from .settings import OTHER_HOOKS

# The methods of verl's engine that `Packing` calls or replaces, with their parameters.
_HOOKS = {
    "forward_backward_batch": ["data", "loss_function", "forward_only"],
    "forward_step": ["micro_batch", "loss_function", "forward_only"],
    "prepare_model_inputs": ["micro_batch"],
    "_gather_and_unpad_packed": ["tensor", "pad_size"],
}


class Report(NamedTuple):
    """What one rank says about one model that has begun to pack. The tokens are those since its last report."""

    reason: str  # Why the model has given up packs, or "".
    estimate: Estimate
    computed_tokens: int
    sequence_tokens: int


def obstacles(worker: object) -> dict[str, str]:
    """Returns for the role of each model why it cannot pack, or ""."""
    return {role: _unpackable(engine) for role, engine in _engines(worker)} or {"actor": OTHER_HOOKS}


def start(worker: object, roles: Container[str]) -> None:
    """Lets the models with these roles pack."""
    for role, engine in _engines(worker):
        if role in roles and not isinstance(engine.forward_backward_batch, Packing):
            engine.forward_backward_batch = Packing(engine)


def reports(worker: object) -> dict[str, Report]:
    """Returns a report for the role of each model that has begun to pack."""
    return {
        role: Report(packing.reason, packing.estimate, *packing.take_tokens())
        for role, engine in _engines(worker)
        if isinstance(packing := engine.forward_backward_batch, Packing)
    }


def _engines(worker: object) -> Iterator[tuple[str, FSDPEngineWithLMHead]]:
    for one in getattr(worker, "worker_dict", {"": worker}).values():
        holders = {"actor": getattr(one, "actor", None), "ref": getattr(one, "ref", None), "critic": one}
        yield from ((role, holder.engine) for role, holder in holders.items() if hasattr(holder, "engine"))


def _unpackable(engine: FSDPEngineWithLMHead) -> str:
    """Returns why an engine cannot read packs, or ""."""
    if type(engine) not in (FSDPEngineWithLMHead, transformer_impl.FSDPEngineWithValueHead):
        return f"packs need the strategy fsdp or fsdp2, and the engine is {type(engine).__name__}"
    if not _has_hooks(engine):
        return OTHER_HOOKS
    model, settings = engine.module, engine.engine_config
    if hasattr(model, "v_head"):
        return "it has the value head of TRL"
    problems = {
        "it has ulysses_sequence_parallel_size": engine.use_ulysses_sp,
        "it has pad_to_length": settings.get("pad_to_length"),
        "it has batch_invariant": settings.get("batch_invariant"),
        # verl then makes its own checkpoints of the layers, which would recompute them without the tree.
        "it has enable_activation_offload": engine.model_config.enable_activation_offload,
        "a load-balancing loss counts a shared token in each sequence, and the model has output_router_logits": getattr(
            model.config.get_text_config(), "output_router_logits", False
        ),
        f"packs are not tested on the device {get_device_name()}": get_device_name() not in ("cpu", "cuda"),
    }
    return next((text for text, found in problems.items() if found), "") or _tree.unsupported(model)


def _has_hooks(engine: FSDPEngineWithLMHead) -> bool:
    methods = {name: getattr(type(engine), name, None) for name in _HOOKS}
    found = {name: list(inspect.signature(method).parameters)[1:] for name, method in methods.items() if method}
    return found == _HOOKS and hasattr(transformer_impl, "prepare_micro_batches")
