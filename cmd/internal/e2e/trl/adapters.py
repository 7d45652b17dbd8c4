"""Trains LoRA with a real vLLM server that loads adapters, and compares the logprobs of its rows with transformers.

python cmd/internal/e2e/trl/adapters.py FOLDER URL
"""

import pathlib
import sys
from typing import Any

import torch
from datasets import Dataset
from focus_rollouts import Run, trainable
from focus_rollouts.plugins.trl import FocusTrainer
from peft import LoraConfig, PeftModel
from plugged import TASKS
from test_trl_plugin import load, log_ratios
from trl import GRPOConfig

STEPS = 3


def worst(model: Any, run: pathlib.Path, step: int) -> float:
    version = f"{step}+trl-policy-v{step + 1}"
    rows = [row for row in Run(run, verify=True).rows() if trainable(row) and version in row["span_version"]]
    with torch.no_grad():
        return max(float(log_ratios(model, row).abs().max()) for row in rows)


def main(out: pathlib.Path, url: str) -> None:
    out.mkdir()
    (out / "reward.py").write_text("def compute_score(solution_str):\n    return len(solution_str) % 5 / 4\n")
    (out / "job.yaml").write_text("{name: adapters, reward: reward.py}")
    args = GRPOConfig(
        str(out),
        use_cpu=True,
        bf16=False,
        report_to="none",
        disable_tqdm=True,
        max_steps=STEPS,
        save_steps=1,
        eval_strategy="steps",
        eval_steps=1,
        num_generations=4,
        max_completion_length=12,
        learning_rate=1e-2,
        use_vllm=True,
        vllm_mode="server",
        vllm_server_base_url=url,
    )
    tasks = Dataset.from_list(TASKS[:2])
    lora = LoraConfig(r=4, target_modules=["q_proj", "v_proj"], task_type="CAUSAL_LM")
    FocusTrainer(
        load(),
        job=out / "job.yaml",
        args=args,
        train_dataset=tasks,
        eval_dataset=tasks,
        peft_config=lora,
    ).train()
    saved = range(1, STEPS + 1)
    # A new adapter changes nothing, so the base model stands for step 0.
    models = [load(), *(PeftModel.from_pretrained(load(), out / f"checkpoint-{step}") for step in saved)]
    for run, steps in ("train-1", range(STEPS)), ("eval-1", saved):
        for step in steps:
            others = [worst(model, out / "focus" / run, step) for model in models]
            own = others.pop(step)
            print(f"{run}, step {step}: the logprobs differ by {own:.1e}, and by {min(others):.1e} from other steps")
            assert own < 2e-4 and min(others) > 1e-2


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), sys.argv[2])
