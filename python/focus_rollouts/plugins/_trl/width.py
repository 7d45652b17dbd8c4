"""Makes a forward pass as wide as its longest sequence.

TRL starts all responses in one column, so its pass has the longest prompt plus the longest response. With folds, each
of the two can nearly fill the window. Here a row that is too long for the narrow pass moves left, into its padding:

    . . . p r r r r        p r r r r
    p p p p r . . .   ->   p p p p r

Only the model sees the moved rows. The results move back, so every loss gets the tensors that it would get from TRL.
"""

from __future__ import annotations

import dataclasses
import math
from collections.abc import Callable
from typing import Any

import torch

# The logprobs and entropies of the responses, and the load-balancing loss.
type Scores = tuple[torch.Tensor, torch.Tensor | None, torch.Tensor | None]


@dataclasses.dataclass(frozen=True)
class Forward:
    """A call of TRL's forward pass. The responses are the last `responses` columns of `ids` and `attended`."""

    function: Callable[..., Scores]
    ids: torch.Tensor
    attended: torch.Tensor
    responses: int
    options: dict[str, Any]

    def run(self) -> Scores:
        return self.function(self.ids, self.attended, self.responses, **self.options)


def narrowed(wide: Forward, multiple: int) -> Scores:
    """Returns the scores of `wide`, from a pass as wide as its longest row, rounded up to a multiple of `multiple`."""
    columns = wide.ids.size(1)
    prompts = columns - wide.responses
    starts = wide.attended.int().argmax(1)
    ends = columns - wide.attended.int().flip(1).argmax(1)
    width = math.ceil(int((ends - starts).max()) / multiple) * multiple
    if width >= columns or int(ends.max()) <= prompts:
        return wide.run()

    moves = (ends - width).clamp(min=0)
    scored = width - prompts + int(moves.max())
    # `leads` counts for each row how many of the scored columns belong to its prompt.
    leads = moves.max() - moves
    ids = _windows(wide.ids, moves, width)
    options = dict(wide.options)
    if options.get("sampling_mask") is not None:
        options["sampling_mask"] = _moved_sets(options["sampling_mask"], leads, ids[:, -scored:])
    narrow = Forward(wide.function, ids, _windows(wide.attended, moves, width), scored, options)
    logprobs, entropies, balance = narrow.run()

    def moved_back(values: torch.Tensor) -> torch.Tensor:
        return _windows(values, leads, wide.responses).masked_fill(wide.attended[:, prompts:] == 0, 0)

    return moved_back(logprobs), None if entropies is None else moved_back(entropies), balance


def _windows(rows: torch.Tensor, starts: torch.Tensor, width: int) -> torch.Tensor:
    """Returns `width` columns of each row, from its own start. Beyond an edge, the column at that edge repeats."""
    columns = starts[:, None] + torch.arange(width, device=starts.device)
    columns = columns.clamp(0, rows.size(1) - 1).to(rows.device)
    return rows[torch.arange(len(rows), device=rows.device)[:, None], columns]


def _moved_sets(sets: torch.Tensor, leads: torch.Tensor, ids: torch.Tensor) -> torch.Tensor:
    """Returns the sampling masks for the scored columns of a narrowed pass.

    A scored token of a prompt is put into its own mask, because its logprob would otherwise be NaN.
    """
    moved = _windows(sets, -leads, ids.size(1))
    of_prompt = torch.arange(ids.size(1), device=ids.device) < leads[:, None]
    moved[..., 0] = torch.where(of_prompt, ids, moved[..., 0])
    return moved
