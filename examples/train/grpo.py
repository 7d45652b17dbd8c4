"""The clipped loss of PPO and GRPO on the rows of focus. Tokens that rows have in common are computed once."""

import argparse
import random
from collections.abc import Callable, Iterator
from typing import Any

import numpy as np
import torch
from focus_rollouts import Pack, Row, check_logprobs, hf, importance, pack
from transformers import PreTrainedModel

MAX_TOKENS = 768  # of a pack: with a dense mask, attention costs the square of it

Computed = tuple[list[Pack], torch.Tensor, torch.Tensor]
"""What one forward pass had, and `table` and `at` of hf.distributions for its terms."""


def packed(model: PreTrainedModel, rows: list[Row], processor: Any = None) -> Iterator[Computed]:
    for one in pack(rows, 1 if hf.unpackable(model) else MAX_TOKENS):
        yield [one], *hf.distributions(model, one, processor=processor)


def without_loss(row: Row, tag: str | None) -> Row:
    """Returns the row with no loss on the tokens of this tag. After a fold in place, one row has both tags."""
    tags = np.repeat(row["span_tag"], np.diff([*row["span_start"], len(row["token_ids"])]))
    return {**row, "loss_mask": [0 if own == tag else m for own, m in zip(tags, row["loss_mask"])]}


def train(
    model: PreTrainedModel,
    optimizer: torch.optim.Optimizer,
    rows: list[Row],
    args: argparse.Namespace,
    forward: Callable[[PreTrainedModel, list[Row]], Iterator[Computed]] = packed,
) -> dict[str, float]:
    """Makes `passes` passes over the rows, with `steps` steps each. A step gets whole groups, whose rows share most.

    Returns two numbers to watch. drift: the mean difference between the logprobs of the trainer and those of focus,
    before the first step. clipped: the share of the tokens whose probability had moved so far that they did not count.
    """
    by_id: dict[str, list[Row]] = {}
    for row in sorted(rows, key=lambda row: row["sample_id"]):  # their order depends on which task was finished first
        by_id.setdefault(row["group_id"], []).append(row)
    groups = list(by_id.values())
    fresh: list[Pack] = []  # those of the first step
    first: list[float] = []  # their logprobs
    drift = 0.0
    clipped: list[bool] = []
    for n in range(args.passes):
        random.shuffle(groups)
        for i in range(args.steps):
            batch = [row for group in groups[i :: args.steps] for row in group]
            size = sum(
                w * c * m for row in batch for w, c, m in zip(row["weights"] or [], importance(row), row["loss_mask"])
            )
            for packs, table, at in forward(model, batch):
                terms = zip(*((one.old_logprobs, one.advantages, one.weights) for one in packs))
                old, advantages, weights = (
                    torch.as_tensor(np.concatenate(parts), device=model.device) for parts in terms
                )
                new = hf.picked(packs, table, at)
                ratio = torch.exp(new - old)
                gain = torch.min(ratio * advantages, ratio.clamp(1 - args.clip, 1 + args.clip) * advantages)
                if args.entropy:
                    gain = gain - args.entropy * (table.exp() * table).sum(-1)[at]
                torch.autograd.backward(-(weights * gain).sum() / size)
                clipped += ((ratio - 1) * advantages.sign() > args.clip).tolist()
                if n == i == 0:
                    fresh += packs
                    first += new.tolist()
            if n == i == 0 and fresh:
                drift = check_logprobs(fresh, np.array(first))
            torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0)
            optimizer.step()
            optimizer.zero_grad()
    return {"drift": drift, "clipped": sum(clipped) / max(len(clipped), 1)}
