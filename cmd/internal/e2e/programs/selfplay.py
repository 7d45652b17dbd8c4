"""Trains the embedded model by self-play, and fails unless it then beats a fixed opponent more often.

selfplay.py FOLDER PYTHON_WITH_OPENAI [SEED]
"""

import pathlib
import random
import shutil
import sys

import torch
from focus_rollouts import Job, hf, pack
from transformers import AutoModelForCausalLM

ROOT = pathlib.Path(__file__).parents[4]
STEPS, GAMES, HELD_OUT, MARGIN = 7, 24, 30, 0.2

folder = pathlib.Path(sys.argv[1])
seed = int(sys.argv[3]) if sys.argv[3:] else 1
draw = random.Random(seed)
# A quarter of the strokes from each ball is never trained, and the held-out games have only those.
targets = {ball: draw.sample([target for target in range(1, 17) if target != ball], 15) for ball in range(1, 17)}
unseen, seen = {ball: each[:4] for ball, each in targets.items()}, {ball: each[4:] for ball, each in targets.items()}


def game(strokes: dict[int, list[int]], **more: str) -> dict[str, object]:
    balls = [draw.choice(list(strokes))]
    while len(balls) < 5:
        balls.append(draw.choice(strokes[balls[-1]]))
    return {"prompt": "Play a rally.", "balls": balls, **more}


torch.set_num_threads(1)
held_out = [game(unseen, scripted="xo"[i % 2]) for i in range(HELD_OUT)]
weights = shutil.copytree(ROOT / "policy/tinylm/model", folder / "selfplay-weights")
model = AutoModelForCausalLM.from_pretrained(weights, dtype=torch.float32)
optimizer = torch.optim.AdamW(model.parameters(), lr=5e-4)
# The learning rate and the figures of examples/train/README.md belong to grpo.
keys = {"seed": seed, "credit": "grpo", "python": {"interpreter": sys.argv[2], "workers": 1}}
with Job(ROOT / "examples/programs/rally.yaml", out=folder / "selfplay", set=keys) as job:
    before = job.play(held_out).metrics["reward/mean"]
    for step in range(STEPS):
        batch = job.play([game(seen) for _ in range(GAMES)])
        for packed in pack([row for row in batch.rows() if any(row["advantages"] or [])], max_tokens=512):
            logprobs = hf.logprobs(model, packed)
            (-(logprobs.new_tensor(packed.advantages * packed.weights) * logprobs).sum()).backward()
        optimizer.step()
        optimizer.zero_grad()
        model.save_pretrained(weights)
        job.update_weights(weights, version=step + 1)
    after = job.play(held_out).metrics["reward/mean"]
print(f"won against the fixed opponent: {before:.3f} before, {after:.3f} after")
sys.exit(after < before + MARGIN)
