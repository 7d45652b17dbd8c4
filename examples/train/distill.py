"""Distils the embedded model into a copy of it whose weights were damaged by noise. It has the flags of train.py.

examples/train/run.sh distill.py
"""

import json

import torch
from flags import ROOT, arguments
from models import load
from train import evaluate, main, save
from transformers.utils.logging import disable_progress_bar

NOISE = 0.22  # each weight of a matrix is multiplied by 1 + NOISE * a normal number

if __name__ == "__main__":
    args = arguments(
        job=f"{ROOT}/examples/train/distill.yaml",
        out="runs/distill",
        rounds=16,
        tasks=32,
        lr=4e-4,
        entropy=0,
        held_out=250,
        every=16,
    )
    disable_progress_bar()
    model, _ = load(args.model)
    save(model, args)
    teacher = evaluate(args)
    print(f"teacher  held_out {teacher:.3g}", flush=True)
    (args.out / "teacher.json").write_text(json.dumps({"held_out": teacher}))
    args.set.insert(0, f"teacher.model={json.dumps(str(args.model.resolve()))}")

    torch.manual_seed(args.seed)
    for weights in model.parameters():
        if weights.dim() == 2:
            weights.data *= 1 + NOISE * torch.randn_like(weights)
    save(model, args)
    args.model = args.out / "model"
    main(args)
