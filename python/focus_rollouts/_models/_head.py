"""Separates the output layer from a model of transformers, so that it can run on a few tokens at a time."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import torch

if TYPE_CHECKING:
    from transformers import PreTrainedModel

# A test compares each of these model types with its own forward pass.
PLAIN = (
    "glm4_moe",
    "gpt_oss",
    "idefics3",
    "lfm2",
    "llama",
    "mistral",
    "mixtral",
    "olmo2",
    "olmo3",
    "phi3",
    "qwen2",
    "qwen2_5_vl",
    "qwen3",
    "qwen3_5",
    "qwen3_5_moe",
    "qwen3_5_moe_text",
    "qwen3_5_text",
    "qwen3_moe",
    "qwen3_next",
    "qwen3_vl",
    "qwen3_vl_moe",
    "smollm3",
)
CAPPED = ("gemma2", "gemma3_text", "gemma4_text")
SCALED = ("granite", "granitemoehybrid")
FIRST = 8  # the tokens whose logits the model still computes itself
CHUNK_SIZES = (256, 2048)  # the fewest and the most tokens whose logits are held at a time
KNOWN_PACKAGES = ("transformers", "peft", "accelerate", "torch")


def separable(model: torch.nn.Module, inner: PreTrainedModel, packages: tuple[str, ...] = KNOWN_PACKAGES) -> bool:
    """Says whether the output layer may run outside the forward pass of `model`, which is `inner` or wraps it."""
    if model is not inner and not isinstance(model, torch.nn.parallel.DistributedDataParallel):
        return False
    if inner.config.model_type not in PLAIN + CAPPED + SCALED:
        return False
    # FSDP and ZeRO-3 gather the weights only within the forward pass, and a compiled model can ignore a new hook.
    if any(
        type(part).__module__.startswith(("torch.distributed.", "torch._dynamo.")) or part._compiled_call_impl
        for part in inner.modules()
    ):
        return False
    layer = inner.get_output_embeddings()
    # Other code can change the gradient and leave the logits equal, as a learned temperature does that starts at 1.
    around = [part for part in model.modules() if part is not layer and layer in part.modules()]
    if any(part._forward_hooks or not _known(part.forward, packages) for part in around):
        return False
    return (
        type(layer) is torch.nn.Linear
        and type(layer.weight) is torch.nn.Parameter
        and not hasattr(layer.weight, "ds_id")
        and not layer.weight.is_meta  # an offloaded weight is loaded only within the layer's call
    )


def chunk_size(model: PreTrainedModel) -> int:
    """Returns the number of tokens whose logits are held at a time.

    Each chunk adds to the gradient of the whole matrix. With as many tokens as the matrix has columns, that is a small part of its work.
    """
    fewest, most = CHUNK_SIZES
    return min(most, max(fewest, int(model.config.get_text_config().hidden_size)))


def _known(forward: Callable[..., object], packages: tuple[str, ...]) -> bool:
    """Says whether a function and all that it wraps come from these packages."""
    code = getattr(forward, "func", forward)  # with a device_map, it is a partial
    # functools.wraps copies __module__, so only the globals tell where a function comes from.
    module = code.__globals__.get("__name__", "") if hasattr(code, "__globals__") else type(code).__module__
    if module.partition(".")[0] not in packages:
        return False
    return not hasattr(forward, "__wrapped__") or _known(forward.__wrapped__, packages)


class _WithGradientTo(torch.autograd.Function):  # type: ignore[misc, unused-ignore]
    """Returns `value`, and hands its gradient to `receiver`, in the receiver's precision."""

    @staticmethod
    def forward(ctx: Any, value: torch.Tensor, receiver: torch.Tensor) -> torch.Tensor:
        return value.view_as(value)

    @staticmethod
    def backward(ctx: Any, *grads: torch.Tensor) -> tuple[None, torch.Tensor]:
        return None, grads[0]


class _CastOnce:
    """The matrix of the output layer in the precision of the computation, for all chunks."""

    def __init__(self, weight: torch.Tensor, dtype: torch.dtype) -> None:
        self._cast = weight.detach().to(dtype)
        # The gradients of the chunks meet here, because a sum in 16 bits would round the later ones away.
        # The tensor has one value, so only its gradient takes memory.
        wide = weight.new_zeros((), dtype=torch.promote_types(weight.dtype, torch.float32)).expand_as(weight)
        self._sum = _WithGradientTo.apply(wide, weight)  # type: ignore[no-untyped-call, unused-ignore]

    def for_a_chunk(self) -> torch.Tensor:
        weight: torch.Tensor = _WithGradientTo.apply(self._cast, self._sum)  # type: ignore[no-untyped-call, unused-ignore]
        return weight


class Head:
    """The output layer of one forward pass. Within `with`, the model computes only the first logits, and `hidden` gets the inputs for all."""

    hidden: torch.Tensor

    def __init__(self, model: PreTrainedModel, keep: torch.Tensor) -> None:
        self._layer, self._config, self._keep = model.get_output_embeddings(), model.config, keep
        self.chunk_size = chunk_size(model)

    def __enter__(self) -> None:
        self._hook = self._layer.register_forward_pre_hook(self._intercept, prepend=True)

    def __exit__(self, *_: object) -> None:
        self._hook.remove()

    def _intercept(self, _: torch.nn.Module, args: tuple[torch.Tensor]) -> torch.Tensor:
        self.hidden = args[0].squeeze(0)
        if len(self.hidden) != len(self._keep):  # some models ignore logits_to_keep
            self.hidden = self.hidden[self._keep]
        device = self.hidden.device.type
        # accelerate switches autocast on only within the forward pass.
        dtype, enabled = torch.get_autocast_dtype(device), torch.is_autocast_enabled(device)
        self._autocast = device, dtype, enabled
        self._weight = _CastOnce(self._layer.weight, dtype if enabled else self._layer.weight.dtype)
        return self.hidden[None, :FIRST]

    def reproduces(self, first: torch.Tensor) -> bool:
        """Says whether `logits` gives the model's own first logits. Another version of transformers may scale them."""
        return bool(torch.equal(first.float(), self.logits(self.hidden[:FIRST]).float()))

    def logits(self, hidden: torch.Tensor) -> torch.Tensor:
        """Returns the model's logits for a part of `hidden`."""
        weights = {"weight": self._weight.for_a_chunk()}
        # With the cache, the gradients of a bias would be added up in 16 bits.
        with torch.autocast(*self._autocast, cache_enabled=False):
            logits: torch.Tensor = torch.func.functional_call(self._layer, weights, hidden[None]).squeeze(0)
        if self._config.model_type in SCALED:
            logits = logits / self._config.logits_scaling
        if self._config.model_type in CAPPED and (cap := self._config.final_logit_softcapping):
            logits = (logits / cap).tanh() * cap
        return logits.to(self._keep.device)
