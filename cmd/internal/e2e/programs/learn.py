"""Trains the embedded model through the gateway, and fails unless it gets better: learn.py FOLDER PYTHON_WITH_OPENAI"""

import pathlib
import random
import shutil
import sys

import torch
from focus_rollouts import Job, hf, pack
from transformers import AutoModelForCausalLM

RULES = "Reach the target with the numbers, each at most once. Reply with one expression."
PLAY = """
from openai import AsyncOpenAI
CLIENT = AsyncOpenAI(api_key="later")
async def play(row, messages, base_url, api_key):
    reply = await CLIENT.with_options(base_url=base_url, api_key=api_key).chat.completions.create(model="any", messages=messages)
    return (reply.choices[0].message.content or "").strip() in row["right"]
"""

torch.set_num_threads(1)
folder = pathlib.Path(sys.argv[1])
weights = shutil.copytree(pathlib.Path(__file__).parents[4] / "policy/tinylm/model", folder / "weights")
(folder / "play.py").write_text(PLAY)
(folder / "job.yaml").write_text("{player: {kind: program, path: play.py}, policy: tinylm, agent: {max_tokens: 16}}")
rows = [
    {"system": RULES, "prompt": f"{a} {b}\n{target}", "right": right}
    for a in range(2, 21)
    for b in range(1, a)
    for target, right in ((a + b, [f"{a}+{b}", f"{b}+{a}"]), (a - b, [f"{a}-{b}"]))
]
random.Random(1).shuffle(rows)
held_out, rows = rows[:50], rows[50:]
model = AutoModelForCausalLM.from_pretrained(weights, dtype=torch.float32)
optimizer = torch.optim.AdamW(model.parameters(), lr=5e-4)
with Job(folder / "job.yaml", out=folder / "run", set={"python": {"interpreter": sys.argv[2], "workers": 1}}) as job:
    before = job.play(held_out).metrics["reward/mean"]
    for step in range(7):
        for packed in pack(job.play(rows[32 * step : 32 * step + 32]).rows(), max_tokens=512):
            logprobs = hf.logprobs(model, packed)
            (-(logprobs.new_tensor(packed.advantages * packed.weights) * logprobs).sum()).backward()
        optimizer.step()
        optimizer.zero_grad()
        model.save_pretrained(weights)
        job.update_weights(weights, version=step + 1)
    after = job.play(held_out).metrics["reward/mean"]
print(f"held-out reward: {before:.3f} before, {after:.3f} after")
sys.exit(after < before + 0.1)
