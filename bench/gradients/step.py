"""Measures the CPU time of a training step with and without packs: step.py RUN..."""

import argparse
import sys
import time

import grpo
import torch
from flags import EMBEDDED
from focus_rollouts import Row, Run, pack, trainable, weighted
from transformers import AutoModelForCausalLM

torch.set_num_threads(1)
model = AutoModelForCausalLM.from_pretrained(EMBEDDED, dtype=torch.float32)
optimizer = torch.optim.AdamW(model.parameters(), lr=0, fused=True)


def by_rows(rows: list[Row]) -> None:
    """Has no padding, and computes only the logits that the loss needs."""
    for row in rows:
        ids, at = torch.tensor(row["token_ids"]), torch.tensor(row["loss_mask"]).nonzero()[:, 0]
        logits = model(ids[None, : at[-1]], logits_to_keep=at - 1, use_cache=False).logits[0]
        ratio = (logits.log_softmax(-1)[range(len(at)), ids[at]] - torch.tensor(row["logprobs"])[at]).exp()
        factors = torch.tensor(weighted(row))[at]
        torch.autograd.backward(-torch.min(ratio * factors, ratio.clamp(0.8, 1.2) * factors).sum())
    optimizer.step()
    optimizer.zero_grad()


def by_packs(rows: list[Row]) -> None:
    grpo.train(model, optimizer, rows, argparse.Namespace(passes=1, steps=1, clip=0.2, entropy=0))


for path in sys.argv[1:]:
    rows = [row for row in Run(path).rows() if trainable(row) and any(weighted(row))]
    seconds = []
    for step in (by_rows, by_packs):
        step(rows[:8])
        start = time.process_time()
        step(rows)
        seconds.append(time.process_time() - start)
    tokens = sum(len(row["token_ids"]) for row in rows), sum(len(packed.ids) for packed in pack(rows, grpo.MAX_TOKENS))
    print(
        f"{path}: rows {tokens[0]} tokens, {seconds[0]:.2f} s; packs {tokens[1]} tokens, {seconds[1]:.2f} s; {seconds[0] / seconds[1]:.1f} times less CPU"
    )
