"""Finds the parts of a model of transformers, inside the wrappers of peft, FSDP and checkpoints."""

from __future__ import annotations

from typing import Any

import torch
from transformers import PreTrainedModel


def whole(model: torch.nn.Module) -> Any:
    return next((part for part in model.modules() if isinstance(part, PreTrainedModel)), model)


def decoder(model: torch.nn.Module) -> Any:
    """Returns the stack of layers that reads text. A model for images has another one besides."""
    return whole(whole(model).get_decoder())


def layers(decoder: PreTrainedModel) -> list[torch.nn.Module]:
    return [_unwrapped(layer) for layer in decoder.layers]


def child(layer: torch.nn.Module, name: str) -> torch.nn.Module | None:
    found = getattr(layer, name, None)
    return None if found is None else _unwrapped(found)


def home(part: torch.nn.Module) -> str:
    """Returns the module of transformers that defines the class of `part` or one of its bases, or ""."""
    modules = (kind.__module__ for kind in type(part).__mro__)
    return next((name for name in modules if name.startswith("transformers.models.")), "")


def _unwrapped(part: torch.nn.Module) -> torch.nn.Module:
    """The backward pass of a checkpoint's wrapper calls only the inner module."""
    for name in "_fsdp_wrapped_module", "_checkpoint_wrapped_module":
        if (inner := part._modules.get(name)) is not None:
            return _unwrapped(inner)
    return part
