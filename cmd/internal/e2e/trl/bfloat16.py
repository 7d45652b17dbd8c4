"""A real model in bfloat16 with top-p takes a step. The check of logprobs must neither stop it nor doubt it."""

import warnings

from datasets import Dataset
from focus_rollouts.plugins.trl import FocusTrainer
from trl import GRPOConfig

warnings.filterwarnings("error", r".*\[logprobs-")
args = GRPOConfig(
    "smollm",
    use_cpu=True,
    bf16=True,
    model_init_kwargs={"dtype": "bfloat16"},
    temperature=0.8,
    top_p=0.8,
    max_steps=1,
    num_generations=4,
    per_device_train_batch_size=4,
    max_completion_length=24,
    gradient_checkpointing=False,
    save_strategy="no",
    disable_tqdm=True,
)
tasks = Dataset.from_list([{"prompt": [{"role": "user", "content": "Tell me about the number 7."}]}])
trainer = FocusTrainer(
    "HuggingFaceTB/SmolLM2-135M-Instruct", lambda completion_ids, **_: list(map(sum, completion_ids)), args, tasks
)
trainer.train()
total, _, tokens = trainer._check._sums.sum(0)
print(f"unexplained difference: {total / tokens:.4f} a token, over {tokens:.0f} tokens")
assert tokens > 0
