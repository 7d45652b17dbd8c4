"""Chooses the attention of a model: its kind, which transformers keeps in a private attribute, and torch's kernel."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import TYPE_CHECKING

import torch

if TYPE_CHECKING:
    from transformers import PreTrainedConfig

SETTING = "_attn_implementation"


def of(config: PreTrainedConfig) -> str:
    """Returns a name such as sdpa."""
    return str(getattr(config, SETTING, "an unknown kind of attention"))


@contextlib.contextmanager
def replaced(config: PreTrainedConfig, name: str) -> Iterator[None]:
    usual = getattr(config, SETTING)
    try:
        setattr(config, SETTING, name)
        yield
    finally:
        setattr(config, SETTING, usual)


@contextlib.contextmanager
def without_cudnn() -> Iterator[None]:
    """Keeps torch's attention from cuDNN, which builds and keeps a graph for each shape. Other kernels stay as they are."""
    usual = torch.backends.cuda.cudnn_sdp_enabled()
    try:
        torch.backends.cuda.enable_cudnn_sdp(False)
        yield
    finally:
        torch.backends.cuda.enable_cudnn_sdp(usual)


def backward_without_cudnn(result: torch.Tensor) -> torch.Tensor:
    """Returns `result`, and runs the rest of each backward pass that reaches it `without_cudnn`.

    A checkpoint repeats its forward pass there, and fails if it gets another kernel than the first time.
    """

    def switch_off(_: torch.Tensor) -> None:
        if torch.backends.cuda.cudnn_sdp_enabled():
            torch.backends.cuda.enable_cudnn_sdp(False)
            torch.autograd.Variable._execution_engine.queue_callback(lambda: torch.backends.cuda.enable_cudnn_sdp(True))

    if result.requires_grad:
        result.register_hook(switch_off)
    return result
