"""Estimates the time of packs and of single sequences. The unit is the work for one token outside attention."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from transformers import PreTrainedConfig

_TINY_HIDDEN_SIZE = 128


@dataclasses.dataclass(frozen=True)
class Costs:
    """What a pack costs with one kind of kernel."""

    of_a_pack: float  # The fixed cost of a pack.
    of_a_token: float  # The cost of a token outside attention, which is 1 in a single sequence.
    of_attention: float  # How many times as long as the model's own attention the attention within a pack takes.
    # The fixed cost of each sequence of a pack, in a model with linear attention. Those layers take each branch alone.
    of_a_branch: float
    gain: float  # Packs are chosen only if they are estimated to be this many times as fast.


ON_A_CPU = Costs(of_a_pack=512, of_a_token=1.1, of_attention=2, of_a_branch=64, gain=1)
# These two are not measured on a GPU, so they ask for a clear gain.
WITH_FLASH_ATTENTION = Costs(of_a_pack=512, of_a_token=1.1, of_attention=1.3, of_a_branch=1024, gain=2)
# Without a kernel for trees, an accelerator computes attention in small blocks, each of which leaves it mostly idle.
IN_BLOCKS = Costs(of_a_pack=512, of_a_token=2, of_attention=4, of_a_branch=1024, gain=2)


@dataclasses.dataclass(frozen=True)
class Estimate:
    """Estimates the passes of one model. `squares` is twice the number of pairs of a query and a key that it sees."""

    costs: Costs
    config: PreTrainedConfig

    def single(self, tokens: int, squares: int) -> float:
        """Returns the cost of single sequences."""
        return tokens + self._of_a_square() * squares

    def pack(self, tokens: int, squares: int, sequences: int) -> float:
        """Returns the cost of one pack."""
        costs = self.costs
        fixed = costs.of_a_pack
        if "linear_attention" in self._layers():
            fixed += costs.of_a_branch * sequences
        if costs is ON_A_CPU:
            # A fixed time is worth hundreds of tokens only for a tiny model or on an accelerator.
            fixed *= min(1, (_TINY_HIDDEN_SIZE / self.config.hidden_size) ** 2)
        return fixed + costs.of_a_token * tokens + costs.of_attention * self._of_a_square() * squares

    def _of_a_square(self) -> float:
        # In a layer of size d, a token takes about 24 d² operations, and the attention of n tokens takes 2 d n².
        layers = self._layers()
        share = 1 - layers.count("linear_attention") / len(layers)
        return float(share / (12 * self.config.hidden_size))

    def _layers(self) -> list[str]:
        return list(getattr(self.config, "layer_types", None) or ["full_attention"])
