"""Context managers that change how a transformers model computes."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Sequence

import torch
from transformers import GenerationConfig

from .._models._replacing import replaced


def evaluating(model: torch.nn.Module) -> contextlib.AbstractContextManager[None]:
    """Puts the model into evaluation mode within a block.

    That switches off dropout, and also gradient checkpointing, which would make the layers ignore their cache.
    """
    return _replaced_in_all([module for module in model.modules() if module.training], "training", False)


def casting_once(model: torch.nn.Module, free_bytes: float) -> contextlib.AbstractContextManager[None]:
    """Lets autocast keep its copies of frozen weights too, within a block that computes no gradients.

    Autocast keeps a copy only of a weight that requires a gradient, and casts the others again in each pass. Nothing
    changes if the copies would take more than half of the free memory.
    """
    frozen = [weight for weight in model.parameters() if weight.dtype == torch.float32 and not weight.requires_grad]
    fits = sum(weight.nbytes for weight in frozen) <= free_bytes
    return _replaced_in_all(frozen if fits else [], "requires_grad", True)


def without_sampling_defaults(model: torch.nn.Module) -> contextlib.AbstractContextManager[None]:
    """Hides the checkpoint's generation settings within a block, because `generate` would apply them.

    An example is a repetition penalty.
    """
    owners = [module for module in model.modules() if "generation_config" in vars(module)]
    return _replaced_in_all(owners, "generation_config", GenerationConfig())


@contextlib.contextmanager
def _replaced_in_all(owners: Sequence[object], name: str, value: object) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for owner in owners:
            stack.enter_context(replaced(owner, name, value))
        yield
