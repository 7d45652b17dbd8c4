"""The clipped loss of PPO and GRPO on the rows of focus. Tokens that rows have in common are computed once."""

import argparse
import os
import random
from collections.abc import Iterator

import torch
from focus_rollouts import Row, old_logprobs, weighted
from transformers import PreTrainedModel

SHARING = ("llama", "qwen2", "qwen3")  # models in which a mask alone says what a token sees


def train(model: PreTrainedModel, optimizer: torch.optim.Optimizer, rows: list[Row], args: argparse.Namespace) -> dict[str, float]:
    """Makes `passes` passes over the rows, with `steps` steps each.

    Returns two numbers to watch. drift: the mean difference between the logprobs of the trainer and those of focus,
    before the first step. clipped: the share of the tokens whose probability had moved so far that they did not count.
    """
    rows = sorted(rows, key=lambda row: row["sample_id"])  # their order depends on which task was finished first
    limit = 512 if model.config.model_type in SHARING and not getattr(model.config, "sliding_window", None) else 1
    drift: list[float] = []
    clipped: list[bool] = []
    for n in range(args.passes):
        random.shuffle(rows)
        for i in range(args.steps):
            batch = rows[i :: args.steps]
            size = sum(w * m for row in batch for w, m in zip(row["weights"] or [], row["loss_mask"]))
            for part in parts(batch, limit):
                old, advantages = (torch.tensor([x for row in part for x, m in zip(of(row), row["loss_mask"]) if m]) for of in (old_logprobs, weighted))
                new, entropy = logprobs(model, part)
                ratio = torch.exp(new - old)
                gain = torch.min(ratio * advantages, ratio.clamp(1 - args.clip, 1 + args.clip) * advantages)
                torch.autograd.backward(-(gain + args.entropy * entropy).sum() / size)
                clipped += ((ratio - 1) * advantages.sign() > args.clip).tolist()
                if n == i == 0:
                    drift += (new - old).abs().tolist()
            torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0)
            optimizer.step()
            optimizer.zero_grad()
    return {"drift": sum(drift) / max(len(drift), 1), "clipped": sum(clipped) / max(len(clipped), 1)}


def parts(rows: list[Row], limit: int) -> Iterator[list[Row]]:
    """Puts rows that begin alike together, until a part has `limit` tokens to compute."""
    part: list[Row] = []
    tokens = 0
    for row in sorted(rows, key=lambda row: row["token_ids"]):
        tokens += len(row["token_ids"]) - len(os.path.commonprefix([row["token_ids"], part[-1]["token_ids"] if part else []]))
        part.append(row)
        if tokens >= limit:
            yield part
            part, tokens = [], 0
    if part:
        yield part


def logprobs(model: PreTrainedModel, rows: list[Row]) -> tuple[torch.Tensor, torch.Tensor]:
    """Returns the logprob and the entropy of each trained token. The rows form a tree, in which a token sees its ancestors."""
    nodes: dict[tuple[int, int], int] = {}  # by parent and token
    trained = []
    for row in rows:
        node = -1
        for token, following, mask in zip(row["token_ids"], row["token_ids"][1:], row["loss_mask"][1:]):
            node = nodes.setdefault((node, token), len(nodes))
            if mask:
                trained.append((node, following))
    sees = torch.eye(len(nodes), dtype=torch.bool)
    for (parent, _), node in nodes.items():
        if parent >= 0:
            sees[node] |= sees[parent]
    at, targets = torch.tensor(trained).T
    keep, at = torch.unique(at, return_inverse=True)
    ids = torch.tensor([[token for _, token in nodes]])
    hidden = torch.where(sees, 0.0, -torch.inf)[None, None] if len(rows) > 1 else None
    out = model(ids, attention_mask=hidden, position_ids=sees.sum(-1)[None] - 1, logits_to_keep=keep, use_cache=False).logits[0].log_softmax(-1)
    return out[at, targets], -(out.exp() * out).sum(-1)[at]
