"""The loop of train.py with TRL: its GRPOTrainer asks for rollouts, and focus plays them with the newest weights.

    examples/train/run.sh with_trl.py

It has the flags of train.py, but does not use --clip, --entropy, --every and --leave-out.
"""

import itertools
import os

os.environ["TRL_EXPERIMENTAL_SILENCE"] = "1"  # TRL warns that rollout_func may change

from datasets import Dataset
from focus_rollouts import Run, filled, trainers
from train import arguments, evaluate, play, save
from transformers import AutoModelForCausalLM, AutoTokenizer
from trl import GRPOConfig, GRPOTrainer

SIZE = 8  # rollouts of a task, as in job.yaml


def main() -> None:
    args = arguments()
    rounds = itertools.count(1)

    def rollouts(prompts: list[str], trainer: GRPOTrainer) -> dict:
        """Returns the rollouts of the next tasks. Those of one task stand together, as TRL expects."""
        save(trainer.model, args)
        play(args, next(rounds))
        return trainers.trl([row for group in Run(args.out / "rollouts").groups() for row in filled(group, SIZE)])

    config = GRPOConfig(
        output_dir=f"{args.out}/trl", use_cpu=True, bf16=False, gradient_checkpointing=False, report_to="none", save_strategy="no", seed=args.seed,
        num_generations=SIZE, generation_batch_size=SIZE * args.tasks, per_device_train_batch_size=SIZE * args.tasks // args.steps,
        num_iterations=args.passes, max_steps=args.rounds * args.passes * args.steps, logging_steps=args.passes * args.steps,
        learning_rate=args.lr, lr_scheduler_type="linear",
    )
    trainer = GRPOTrainer(
        model=AutoModelForCausalLM.from_pretrained(args.model, dtype="float32"),
        processing_class=AutoTokenizer.from_pretrained(args.model),
        train_dataset=Dataset.from_dict({"prompt": ["focus chooses the task"] * args.tasks}),
        reward_funcs=lambda reward, **_: reward,
        rollout_func=rollouts,
        args=config,
    )
    save(trainer.model, args)
    before = evaluate(args)
    trainer.train()
    save(trainer.model, args)
    print(f"held-out tasks solved: {before:.1%} before, {evaluate(args):.1%} after")


if __name__ == "__main__":
    main()
