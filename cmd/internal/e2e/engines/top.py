"""Compares the top logprobs of a run with those that follow from the logits of transformers.

top.py MODEL RUN...
"""

import sys

import numpy as np
import torch
from focus_rollouts import Run, arrays
from transformers import AutoModelForCausalLM

model = AutoModelForCausalLM.from_pretrained(sys.argv[1], dtype=torch.float32)
torch.set_grad_enabled(False)
for folder in sys.argv[2:]:
    tokens = 0
    for row in Run(folder).rows():
        named = arrays(row)
        ids, logprobs = named["top_ids"], named["top_logprobs"]
        sampled = np.array(row["sampled_mask"], bool)
        assert (ids[~sampled] == -1).all() and np.isneginf(logprobs[~sampled]).all(), folder
        logits = model(torch.tensor([row["token_ids"]])).logits[0] / row["temperature"]
        for i in np.flatnonzero(sampled):
            kept = named["sampling_mask"][i].tolist() if "sampling_mask" in named else slice(None)
            want = torch.full_like(logits[i - 1], -torch.inf)
            want[kept] = logits[i - 1, kept].log_softmax(-1)
            # Two ids with nearly equal logits may change places, so the order is checked only by the logprobs.
            np.testing.assert_allclose(logprobs[i], want.topk(ids.shape[1]).values, atol=1e-3, err_msg=folder)
            listed = ids[i] >= 0
            np.testing.assert_allclose(logprobs[i][listed], want[ids[i][listed].tolist()], atol=1e-3, err_msg=folder)
            tokens += 1
    assert tokens, f"{folder}: nothing was sampled"
    print(f"{folder}: the top logprobs of {tokens} tokens")
