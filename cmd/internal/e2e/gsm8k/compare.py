"""Compares a run with verl's reward, called in plain Python, and with transformers.

python compare.py RUN TASKS.jsonl REWARD.py MODEL
"""

import json
import pathlib
import runpy
import sys

import torch
from focus_rollouts import Run, info
from transformers import AutoModelForCausalLM, AutoTokenizer

run, task_file, reward_file, name = sys.argv[1:]
tasks = [json.loads(line) for line in pathlib.Path(task_file).read_text().splitlines()]
compute_score = runpy.run_path(reward_file)["compute_score"]
tokenizer = AutoTokenizer.from_pretrained(name)
model = AutoModelForCausalLM.from_pretrained(name, dtype="float32")
torch.set_grad_enabled(False)

groups = list(Run(run).groups())
assert len(groups) == len(tasks), f"{len(groups)} groups for {len(tasks)} tasks"
rewards, cuts, largest = [], [], 0.0
for group in groups:
    task = tasks[info(group[0])["task"]["index"]]
    prompt = tokenizer.apply_chat_template(task["prompt"], add_generation_prompt=True)["input_ids"]
    cache = model(torch.tensor([prompt[:-1]]), logits_to_keep=1).past_key_values
    for row in group:
        assert row["token_ids"][: row["prompt_len"]] == prompt, f"{row['sample_id']} has another prompt"
        reply = row["token_ids"][len(prompt) :]
        text = tokenizer.decode(reply, skip_special_tokens=True)

        rewards.append(compute_score(text, task["reward_model"]["ground_truth"]))
        assert row["reward"] == rewards[-1], f"{text!r} has the reward {row['reward']}, and verl gives {rewards[-1]}"

        cuts.append(reply[-1] != tokenizer.eos_token_id)
        assert row["truncated"] == cuts[-1], f"{text!r} has truncated = {row['truncated']}"

        logits = model(torch.tensor([prompt[-1:] + reply[:-1]]), past_key_values=cache).logits[0]
        cache.crop(-len(reply))
        theirs = logits.log_softmax(-1)[range(len(reply)), reply]
        difference = float((theirs - torch.tensor(row["logprobs"][len(prompt) :])).abs().max())
        assert difference <= 2e-4, f"the logprobs of {text!r} differ by {difference}"
        largest = max(largest, difference)

assert set(rewards) == {0, 1}, "all rewards are the same, so their comparison shows nothing"
assert set(cuts) == {False, True}, "there must be both cut and whole replies"
print(f"{len(rewards)} rollouts, {sum(rewards):.0f} right, {sum(cuts)} cut; logprobs differ by at most {largest:.1e}")
