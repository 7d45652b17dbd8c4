"""Estimates the time of packs and of single sequences. The unit is the work for one token outside attention."""

from __future__ import annotations

import dataclasses

import torch

from .._models import _tree


@dataclasses.dataclass(frozen=True)
class Costs:
    """What a pack costs with one kind of kernel."""

    of_a_token: float  # The cost of a token outside attention, which is 1 in a single sequence.
    of_attention: float  # How many times as long as the model's own attention the attention within a pack takes.
    of_a_pack: float  # The fixed cost of a pack.
    of_a_branch: float  # The fixed cost of each of its sequences with linear attention, which takes each branch alone.
    small_hidden_size: int  # The fixed costs hold up to this size. In a larger model, they are worth fewer tokens.
    gain: float  # Packs are chosen only if they are estimated to be this many times as fast.


ON_A_CPU = Costs(of_a_token=1.1, of_attention=2, of_a_pack=512, of_a_branch=64, small_hidden_size=128, gain=1)
# The costs on an accelerator are not measured, so they ask for a clear gain.
WITH_FLASH_ATTENTION = Costs(
    of_a_token=1.1, of_attention=1.3, of_a_pack=512, of_a_branch=1024, small_hidden_size=2048, gain=2
)
# Without flash attention, a pack is computed in small blocks, each of which leaves an accelerator mostly idle.
IN_BLOCKS = dataclasses.replace(WITH_FLASH_ATTENTION, of_a_token=1.5, of_attention=4)


@dataclasses.dataclass(frozen=True)
class Estimate:
    """Estimates the passes of one model. `squares` is twice the number of pairs of a query and a key that it sees."""

    costs: Costs
    hidden_size: int
    linear_share: float = 0  # The share of the layers that have linear attention.

    def single(self, tokens: int, squares: int) -> float:
        """Returns the cost of single sequences."""
        return tokens + self._attention(squares)

    def pack(self, tokens: int, squares: int, sequences: int) -> float:
        """Returns the cost of one pack."""
        costs = self.costs
        fixed = costs.of_a_pack + self.linear_share * costs.of_a_branch * sequences
        fixed *= min(1, (costs.small_hidden_size / self.hidden_size) ** 2)
        return fixed + costs.of_a_token * tokens + costs.of_attention * self._attention(squares)

    def _attention(self, squares: int) -> float:
        # In a layer of size d, a token takes about 24 d² operations, and the attention of n tokens takes 2 d n².
        return (1 - self.linear_share) * squares / (12 * self.hidden_size)


def estimate(model: torch.nn.Module, device: torch.device, dtype: torch.dtype) -> Estimate:
    """Returns the estimate for the kernel that would run. dtype: that of autocast, or else that of the weights."""
    if device.type == "cpu":
        costs = ON_A_CPU
    else:
        costs = WITH_FLASH_ATTENTION if _tree.has_fast_kernel(model, device, dtype) else IN_BLOCKS
    config = _tree.parts.decoder(model).config
    layers = getattr(config, "layer_types", None) or ["full_attention"]
    return Estimate(costs, config.hidden_size, layers.count("linear_attention") / len(layers))
