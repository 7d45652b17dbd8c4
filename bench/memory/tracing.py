"""Counts the bytes of PyTorch's tensors while code runs, and skips the arithmetic of the large ones.

A skipped operation returns tensors of the right shapes. Nothing writes to their pages, so they take no main memory.
Ids, masks and the numbers of single tokens are computed as usual, because code branches on them.
"""

import functools
import weakref
from typing import Any, NamedTuple

import torch
from torch._ops import OpOverload
from torch.utils import _pytree
from torch.utils._python_dispatch import TorchDispatchMode

LARGE = 100_000  # elements of a tensor of floats; no micro-batch has so many tokens


class Layout(NamedTuple):
    shape: tuple[int, ...]
    strides: tuple[int, ...]
    dtype: torch.dtype

    def allocate(self, device: str) -> torch.Tensor:
        return torch.empty_strided(self.shape, self.strides, dtype=self.dtype, device=device)


def layout(tensor: torch.Tensor) -> Layout:
    return Layout(tuple(tensor.shape), tensor.stride(), tensor.dtype)


def tensors(value: object) -> list[torch.Tensor]:
    return [leaf for leaf in _pytree.tree_leaves(value) if isinstance(leaf, torch.Tensor)]


def has_large(value: object) -> bool:
    return any(one.is_floating_point() and one.numel() > LARGE for one in tensors(value))


@functools.lru_cache(maxsize=None, typed=True)  # all layers ask the same
def on_meta(operator: OpOverload, structure: _pytree.TreeSpec, *leaves: object) -> Any:
    """Returns the result of an operation as tensors without data."""
    values = [leaf.allocate("meta") if isinstance(leaf, Layout) else leaf for leaf in leaves]
    args, named = _pytree.tree_unflatten(values, structure)
    if "device" in named:
        named["device"] = "meta"
    return operator(*args, **named)


def placeholder(meta: torch.Tensor) -> torch.Tensor:
    tensor = layout(meta).allocate("cpu")
    return tensor if has_large(tensor) else tensor.zero_()


def run_or_skip(operator: OpOverload, args: tuple[object, ...], named: dict[str, object]) -> Any:
    reads_large = has_large((args, named))
    if operator.is_view or operator is torch.ops.aten._unsafe_view.default or torch.Tag.inplace_view in operator.tags:
        return operator(*args, **named)
    if operator._schema.is_mutable:
        if not reads_large:
            return operator(*args, **named)
        return named.get("out", args[0]) if operator._schema.returns else None
    if operator is torch.ops.aten.equal.default and reads_large:
        return True  # focus compares two ways to the same logits, before it computes them in chunks
    leaves, structure = _pytree.tree_flatten((args, named))
    try:
        result = on_meta(operator, structure, *(layout(x) if isinstance(x, torch.Tensor) else x for x in leaves))
    except RuntimeError:  # the result needs the data, as that of `unique` does
        return operator(*args, **named)
    if reads_large or has_large(result):
        return _pytree.tree_map_only(torch.Tensor, placeholder, result)
    return operator(*args, **named)


class Trace(TorchDispatchMode):  # type: ignore[misc, unused-ignore]
    """Within `with`, `peak` is the most bytes that the tensors have had at one time."""

    def __init__(self) -> None:
        super().__init__()
        self.peak = 0
        self._held = 0
        self._counted: weakref.WeakSet[torch.UntypedStorage] = weakref.WeakSet()

    def __torch_dispatch__(
        self,
        operator: OpOverload,
        types: object,
        args: tuple[object, ...] = (),
        kwargs: dict[str, object] | None = None,
    ) -> Any:
        if any(one.is_meta for one in tensors(args)) or str((kwargs or {}).get("device")) == "meta":
            return operator(*args, **kwargs or {})
        result = run_or_skip(operator, args, kwargs or {})
        for tensor in tensors(result):
            storage = tensor.untyped_storage()
            if storage not in self._counted:
                self._counted.add(storage)
                self._add(storage.nbytes())
                weakref.finalize(storage, self._add, -storage.nbytes())
        return result

    def _add(self, size: int) -> None:
        self._held += size
        self.peak = max(self.peak, self._held)
