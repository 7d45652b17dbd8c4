"""Compares the sampling masks of a run with those that follow from the logits of transformers.

masks.py MODEL RUN...
"""

import sys

import numpy as np
import torch
from focus_rollouts import Run, arrays, hf, pack
from transformers import AutoModelForCausalLM

model = AutoModelForCausalLM.from_pretrained(sys.argv[1], dtype=torch.float32)
torch.set_grad_enabled(False)
for folder in sys.argv[2:]:
    rows, sizes = list(Run(folder).rows()), []
    embedded = any(version.startswith("tinylm-") for version in rows[0]["span_version"])
    for row in rows:
        mask = arrays(row)["sampling_mask"]
        logits = model(torch.tensor([row["token_ids"]])).logits[0] / (row["temperature"] or 1)
        for i in np.flatnonzero(row["sampled_mask"]):
            best, ids = logits[i - 1].topk(row["top_k"])
            # SGLang applies top-p to the probabilities of all ids, and the embedded engine to those among the top k.
            shares = best.softmax(-1) if embedded else logits[i - 1].softmax(-1)[ids]
            mass_left = (row["top_p"] or 1) - (shares.cumsum(-1) - shares)
            # An id at the very edge may be on either side.
            assert (
                set(ids[mass_left > 1e-4].tolist()) <= set(mask[i].tolist()) <= set(ids[mass_left > -1e-4].tolist())
            ), (folder, i, mask[i], ids, mass_left)
            sizes.append(len(mask[i]))
    for one in pack(rows):
        drift = np.abs(hf.logprobs(model, one, rows[0]["temperature"] or 1).numpy() - one.old_logprobs).max()
        assert drift < 2e-4, (folder, drift)
    assert max(sizes) > 1, f"{folder}: every set has one id"
    print(f"{folder}: {len(sizes)} sets, {sum(size > 1 for size in sizes)} with several ids")
