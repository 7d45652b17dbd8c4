"""Brings a tree to the parts of a model that mix tokens.

The decoder hands a keyword to each layer. The layer's wrapper puts the tree in place of the mask, because every layer
hands that on: verl's Qwen3.5 drops other keywords, and FSDP can checkpoint a part of a layer.
The wrappers stay on the model, because a checkpoint calls the layers again in the backward pass.
"""

from __future__ import annotations

import contextvars
import sys
from collections.abc import Callable
from typing import Any

import torch
from transformers import AttentionInterface

from .. import _attention
from . import attention, linear, parts
from .plan import Indices
from .tree import Tree

KEYWORD = "focus_tree"
_NO_MASK = (1, 1, 0, 0)
_running: contextvars.ContextVar[tuple[Tree, torch.nn.Module] | None] = contextvars.ContextVar(KEYWORD, default=None)


def inputs(model: torch.nn.Module, ends: Indices) -> dict[str, Any]:
    """Returns the keywords with which `model` reads a tree, besides `input_ids` and `position_ids` of shape [1, N].

    A call has a tree if it has the keyword `KEYWORD`. ends: As `Pack.ends`.
    """
    AttentionInterface.register(KEYWORD, attention.attend)
    decoder = parts.decoder(model)
    for layer in parts.layers(decoder):
        _wrap(layer, _Layer)
        if (mixer := parts.child(layer, "self_attn")) is not None:
            _wrap(mixer, _Attention)
        if (mixer := parts.child(layer, "linear_attn")) is not None:
            _wrap(mixer, _LinearAttention)
            _wrap_functions(mixer)
    # transformers builds no mask if it gets one with four dimensions. It is empty, so that a layer which reads it fails.
    mask = torch.empty(_NO_MASK, dtype=torch.bool, device=decoder.device)
    return {KEYWORD: Tree(ends, _attention.of(decoder.config)), "attention_mask": mask}


class _Forward:
    """Wraps the method `forward` of a module."""

    def __init__(self, module: Any) -> None:
        self._module, self.__wrapped__ = module, module.forward


def _wrap(module: torch.nn.Module, kind: type[_Forward]) -> None:
    if not isinstance(module.forward, kind):
        module.forward = kind(module)


class _Layer(_Forward):
    def __call__(self, *args: object, **more: Any) -> object:
        tree = more.pop(KEYWORD, None)
        if tree is None:
            if getattr(more.get("attention_mask"), "shape", None) == _NO_MASK:
                raise self._ignored()
            return self.__wrapped__(*args, **more)
        tree.followed.clear()
        out = self.__wrapped__(*args, **more | {"attention_mask": tree})
        if tree.followed not in ({attention.STEP}, set(linear.STEPS)):
            raise self._ignored()
        return out

    def _ignored(self) -> RuntimeError:
        return RuntimeError(
            f"a {type(self._module).__name__} has ignored the tree of a pack, so its branches would see each other: "
            "use the layers of transformers without changes, or train on single sequences"
        )


class _Attention(_Forward):
    def __call__(self, *args: object, **more: object) -> object:
        if not isinstance(more.get("attention_mask"), Tree):
            return self.__wrapped__(*args, **more)
        with _attention.replaced(self._module.config, KEYWORD):
            return self.__wrapped__(*args, **more)


class _LinearAttention(_Forward):
    def __call__(self, *args: object, **more: object) -> object:
        tree = more.get("attention_mask")
        if not isinstance(tree, Tree):
            return self.__wrapped__(*args, **more)
        with_tree = _running.set((tree, self._module))
        try:
            return self.__wrapped__(*args, **more | {"attention_mask": None})
        finally:
            _running.reset(with_tree)


class _Function:
    """Wraps a function that linear attention calls. Outside a layer with a tree, it changes nothing."""

    def __init__(self, usual: Callable[..., object], with_tree: Callable[..., object]) -> None:
        self.__wrapped__, self._with_tree = usual, with_tree

    def __call__(self, *args: object, **more: object) -> object:
        if (running := _running.get()) is None:
            return self.__wrapped__(*args, **more)
        return self._with_tree(*running, self.__wrapped__, *args, **more)


def _wrap_functions(mixer: Any) -> None:
    # Older versions of transformers keep the functions in the layer. Without causal-conv1d, they call its Conv1d.
    if hasattr(mixer, "chunk_gated_delta_rule"):
        convolution = (mixer, "causal_conv1d_fn") if mixer.causal_conv1d_fn else (mixer.conv1d, "forward")
        delta_rule = (mixer, "chunk_gated_delta_rule")
    else:
        home = sys.modules[parts.home(mixer)]
        convolution, delta_rule = (home, "causal_conv1d_fn"), (home, "torch_chunk_gated_delta_rule")
    for (owner, name), with_tree in (convolution, linear.convolve), (delta_rule, linear.scan):
        usual = getattr(owner, name, None)
        if usual is not None and not isinstance(usual, _Function):
            setattr(owner, name, _Function(usual, with_tree))
