"""Chooses the attention of a model: its kind, which transformers keeps in a private attribute, and torch's kernel."""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

import torch

from . import _replacing

if TYPE_CHECKING:
    from transformers import PreTrainedConfig

SETTING = "_attn_implementation"
_CHECKPOINTS = ("_gradient_checkpointing_func", "checkpoint_fn")  # where transformers and FSDP keep that function


def of(config: PreTrainedConfig) -> str:
    """Returns a name such as sdpa."""
    return str(getattr(config, SETTING, "an unknown kind of attention"))


def supports_sdpa(model: torch.nn.Module) -> bool:
    return bool(getattr(model, "_supports_sdpa", False))


def replaced(config: PreTrainedConfig, name: str) -> contextlib.AbstractContextManager[None]:
    return _replacing.replaced(config, SETTING, name)


@contextlib.contextmanager
def without_cudnn() -> Iterator[None]:
    """Keeps torch's attention from cuDNN, which builds and keeps a graph for each shape. Other kernels stay as they are."""
    usual = torch.backends.cuda.cudnn_sdp_enabled()
    try:
        torch.backends.cuda.enable_cudnn_sdp(False)
        yield
    finally:
        torch.backends.cuda.enable_cudnn_sdp(usual)


@contextlib.contextmanager
def pass_without_cudnn(model: torch.nn.Module) -> Iterator[None]:
    """Is `without_cudnn` for a forward pass with gradients, and for what its checkpoints repeat in the backward pass.

    A checkpoint fails if it gets another kernel than the first time. The gradient of attention uses the first kernel.
    """
    found = [(vars(part), name) for part in model.modules() for name in _CHECKPOINTS if name in vars(part)]
    usual = [attributes[name] for attributes, name in found]
    try:
        for attributes, name in found:
            attributes[name] = functools.partial(_checkpoint, attributes[name])
        with without_cudnn():
            yield
    finally:
        for (attributes, name), checkpoint in zip(found, usual, strict=True):
            attributes[name] = checkpoint


def _checkpoint(usual: Callable[..., object], function: Callable[..., object], *args: object, **more: object) -> object:
    def repeatable(*given: object, **named: object) -> object:
        with without_cudnn():
            return function(*given, **named)

    return usual(repeatable, *args, **more)
