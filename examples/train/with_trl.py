"""The loop of train.py with TRL: its GRPOTrainer trains, and the plug-in plays the tasks of the job with the newest weights.

    examples/train/run.sh with_trl.py

It has the flags of train.py, but does not use --clip, --entropy, --every and --leave-out.
"""

import shutil

from focus_rollouts.plugins.trl import FocusTrainer
from train import arguments, evaluate, save
from transformers import AutoModelForCausalLM
from trl import GRPOConfig

SIZE = 8  # rollouts of a task, unless the job has a tree


def main() -> None:
    args = arguments()
    if args.device not in ("cpu", "cuda"):
        raise SystemExit("--device must be cpu or cuda, because TRL places the model itself. CUDA_VISIBLE_DEVICES chooses the GPU")
    if (args.out / "trl").exists() and args.replace:
        shutil.rmtree(args.out / "trl")
    config = GRPOConfig(
        output_dir=f"{args.out}/trl", use_cpu=args.device == "cpu", bf16=False, gradient_checkpointing=False, report_to="none", save_strategy="no", seed=args.seed,
        num_generations=SIZE, generation_batch_size=SIZE * args.tasks, per_device_train_batch_size=SIZE * args.tasks // args.steps,
        num_iterations=args.passes, max_steps=args.rounds * args.passes * args.steps, logging_steps=args.passes * args.steps,
        learning_rate=args.lr, lr_scheduler_type="linear", max_completion_length=None,  # the job limits the replies
    )
    keys = [*args.set, f"seed={args.seed}", f"tasks.count={args.rounds * args.tasks}", "tasks.epochs=100"]  # later epochs replace dropped groups
    trainer = FocusTrainer(AutoModelForCausalLM.from_pretrained(args.model, dtype="float32"), job=args.job, set=keys, program=args.focus, args=config)
    save(trainer.model, args)
    before = evaluate(args)
    trainer.train()
    save(trainer.model, args)
    print(f"held-out tasks solved: {before:.1%} before, {evaluate(args):.1%} after")


if __name__ == "__main__":
    main()
