"""A device beside the CPU, for tests on machines without a GPU.

PyTorch's `meta` device has no values, so a loss that calls `unique` or `item` cannot run on it. Here a tensor says that
it is on `meta`, and keeps real values on the CPU. An operation that mixes it with a CPU tensor fails, as on a GPU.
"""

from typing import Any

import torch
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves, tree_map_only

DEVICE = torch.device("meta")


class Moved(torch.Tensor):  # type: ignore[misc, unused-ignore]
    held: torch.Tensor

    @staticmethod
    def __new__(cls, held: torch.Tensor) -> Any:
        moved = torch.Tensor._make_wrapper_subclass(
            cls, held.shape, held.stride(), held.storage_offset(), dtype=held.dtype, device=DEVICE
        )
        moved.held = held
        return moved

    def tolist(self) -> Any:
        return self.held.tolist()

    @classmethod
    def __torch_dispatch__(cls, *_: Any, **__: Any) -> Any:
        raise RuntimeError("a tensor of the second device was used outside of SecondDevice")


class SecondDevice(TorchDispatchMode):  # type: ignore[misc, unused-ignore]
    """Inside `with SecondDevice():`, tensors can be moved to DEVICE."""

    def __torch_dispatch__(self, operation: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        kwargs = dict(kwargs or {})
        tensors = [one for one in tree_leaves((args, kwargs)) if isinstance(one, torch.Tensor)]
        moved = any(isinstance(one, Moved) for one in tensors)
        # A GPU also takes single numbers from the CPU.
        if moved and any(not isinstance(one, Moved) and one.dim() > 0 for one in tensors):
            raise RuntimeError(f"{operation} got tensors on two devices")
        if kwargs.get("device") is not None:
            moved = kwargs["device"] == DEVICE
            kwargs["device"] = torch.device("cpu")
        plain_args, plain_kwargs = tree_map_only(Moved, lambda one: one.held, (args, kwargs))
        result = operation(*plain_args, **plain_kwargs)
        if not moved:
            return result
        # An operation in place returns its argument.
        given = {id(one.held): one for one in tensors if isinstance(one, Moved)}
        return tree_map_only(torch.Tensor, lambda one: given[id(one)] if id(one) in given else Moved(one), result)
