"""The tree of one pass through a model."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import cast

import numpy as np
import torch
from numpy.typing import NDArray

from .plan import Indices


class Tree:
    """It is no dataclass and no tuple, because FSDP and DistributedDataParallel copy those on their way to a layer."""

    def __init__(self, ends: Indices, own_attention: str) -> None:
        self.ends = ends
        self.own_attention = own_attention  # the kind that the model has in calls without a tree
        self.followed: set[str] = set()  # the steps of the current layer that have used the tree
        self._prepared: dict[Hashable, object] = {}

    def prepared[T](self, prepare: Callable[..., T], *settings: Hashable) -> T:
        """Returns `prepare(ends, *settings)`. Only the first layer computes it, and moves its tensors to the device."""
        key = (prepare, *settings)
        if key not in self._prepared:
            self._prepared[key] = prepare(self.ends, *settings)
        return cast("T", self._prepared[key])

    def follow(self, step: str, batch: int, tokens: int) -> None:
        """Notes that a step of the current layer uses the tree, on an input of this size."""
        if (batch, tokens) != (1, len(self.ends)):
            raise ValueError(
                f"the tree has {len(self.ends)} tokens, and the {step} of a layer got {batch} × {tokens}: "
                "a pack cannot have padding, a cache or the virtual tokens of an adapter"
            )
        self.followed.add(step)


def on_device(array: NDArray[np.generic], device: torch.device) -> torch.Tensor:
    """Copies an array without waiting for the work that a GPU has queued."""
    return torch.from_numpy(np.ascontiguousarray(array)).to(device, non_blocking=device.type == "cuda")
