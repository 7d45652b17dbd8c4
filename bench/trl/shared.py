"""Measures the CPU time of one step of `FocusTrainer` and of `GRPOTrainer`, on a job that favours focus.

    OMP_NUM_THREADS=1 python bench/trl/shared.py [--model NAME] [--local-engine]

The prompts are long, and one of the two groups has no variance. `GRPOTrainer` samples too, but then trains on the
replies of `FocusTrainer`. It fails if the gradients differ, or if focus takes more than a fifth of the time.
"""

import argparse
import resource
import sys
import tempfile
from typing import Any

import torch
from datasets import Dataset
from focus_rollouts.plugins.trl import FocusTrainer
from transformers import PrinterCallback, TrainerCallback
from trl import GRPOConfig, GRPOTrainer

LIMIT = 0.2
ROUNDING = 1e-3  # of the gradient's norm


def cpu_seconds() -> float:
    """Includes the child processes that have ended, such as the job."""
    return sum(sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))


def task(number: int) -> dict[str, Any]:
    crates = " ".join(f"Crate {n + number} holds {n * 7 % 13} pears." for n in range(32))
    return {"prompt": [{"role": "user", "content": f"{crates} Tell a long story about them."}], "number": number}


class Step(TrainerCallback):  # type: ignore[misc, unused-ignore]
    """Notes the replies to each task, the gradient, and the CPU time without that of its own copy of the gradient."""

    def __init__(self) -> None:
        self.replies: dict[int, list[list[int]]] = {}
        self.gradient = torch.zeros(0)
        self.seconds = 0.0

    def reward(
        self, completions: list[Any], completion_ids: list[list[int]], number: list[int], **_: object
    ) -> list[float]:
        for own, ids in zip(number, completion_ids, strict=True):
            self.replies.setdefault(own, []).append(ids)
        return [0.0 if own else len(one[0]["content"]) / 100 for one, own in zip(completions, number, strict=True)]

    def on_pre_optimizer_step(self, *_: object, **given: Any) -> None:
        began = cpu_seconds()
        self.gradient = torch.cat([weight.grad.flatten() for weight in given["model"].parameters()])
        self.seconds -= cpu_seconds() - began


class Replaying(GRPOTrainer):  # type: ignore[misc, unused-ignore]
    replies: dict[int, list[list[int]]]

    def _generate_single_turn(self, *args: Any, **more: Any) -> Any:
        _, *others = super()._generate_single_turn(*args, **more)
        return [ids for number in sorted(self.replies) for ids in self.replies[number]], *others


def measure(
    kind: type[GRPOTrainer], model: str, replies: dict[int, list[list[int]]] | None = None, **more: Any
) -> Step:
    step = Step()
    with tempfile.TemporaryDirectory() as folder:
        args = GRPOConfig(
            folder,
            use_cpu=True,
            bf16=False,
            gradient_checkpointing=False,
            max_steps=1,
            num_generations=8,
            per_device_train_batch_size=4,
            gradient_accumulation_steps=4,
            max_completion_length=32,
            max_grad_norm=1e9,  # clipping would hide a wrong divisor
            shuffle_dataset=False,
            model_init_kwargs={"dtype": "float32"},
            report_to="none",
            disable_tqdm=True,
            save_strategy="no",
        )
        trainer = kind(model, step.reward, args, Dataset.from_list([task(0), task(1)]), callbacks=[step], **more)
        trainer.remove_callback(PrinterCallback)
        trainer.replies = replies
        began = cpu_seconds()
        trainer.train()
        step.seconds += cpu_seconds() - began
    return step


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--model", default="HuggingFaceTB/SmolLM2-135M-Instruct")
    parser.add_argument("--local-engine", action="store_true", help="focus samples with it, and not with transformers")
    options = parser.parse_args()
    ours = measure(FocusTrainer, options.model, set={"policy.kind": "local"} if options.local_engine else {})
    print(f"FocusTrainer: {ours.seconds:.1f} CPU seconds", flush=True)
    theirs = measure(Replaying, options.model, ours.replies)
    print(f"GRPOTrainer: {theirs.seconds:.1f} CPU seconds")
    ratio = ours.seconds / theirs.seconds
    error = float((ours.gradient - theirs.gradient).norm() / theirs.gradient.norm())
    print(f"ratio: {ratio:.3f}\nrelative difference of the gradients: {error:.1e}")
    if not error < ROUNDING:
        sys.exit("the gradients differ")
    if ratio > LIMIT:
        sys.exit(f"a step of FocusTrainer takes more than {LIMIT} of the time")


if __name__ == "__main__":
    main()
