"""Context managers that change how a transformers model computes. Only `_trl` and its `_sampler` use them."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from transformers import GenerationConfig

if TYPE_CHECKING:
    import torch


def evaluating(model: torch.nn.Module) -> contextlib.AbstractContextManager[None]:
    """Puts the model into evaluation mode within a block.

    That switches off dropout, and also gradient checkpointing, which would make the layers ignore their cache.
    """
    return _replaced([module for module in model.modules() if module.training], "training", False)


def without_sampling_defaults(model: torch.nn.Module) -> contextlib.AbstractContextManager[None]:
    """Hides the checkpoint's generation settings within a block, because `generate` would apply them.

    An example is a repetition penalty.
    """
    owners = [module for module in model.modules() if "generation_config" in vars(module)]
    return _replaced(owners, "generation_config", GenerationConfig())


@contextlib.contextmanager
def _replaced(modules: Sequence[torch.nn.Module], name: str, value: object) -> Iterator[None]:
    before = [getattr(module, name) for module in modules]
    try:
        for module in modules:
            setattr(module, name, value)
        yield
    finally:
        for module, own in zip(modules, before, strict=True):
            setattr(module, name, own)
