"""One training with TRL, in which the notes of a fold must keep the fact that a later question needs."""

import pathlib
import statistics
import sys
from collections.abc import Mapping
from typing import Any

import records
from focus_rollouts import Run
from measure import Clock, Point, Trial


def train(
    trial: Trial,
    *,
    job: str,
    credit: Any,
    set: Mapping[str, Any],
    model: str,
    people: int,
    held_out: int,
    lr: float,
    steps: int,
    groups: int,
    size: int,
    device: str,
) -> list[Point]:
    """Measures the model before and after `steps` steps, each with `groups` groups of `size` rollouts.

    The seeds of a plan take turns in the kind of fact that their questions ask for.
    """
    # These imports can start CUDA, which would then fail in the forked process of a trial.
    import torch
    from datasets import Dataset
    from focus_rollouts.plugins.trl import FocusTrainer
    from transformers import PrinterCallback
    from transformers.utils.logging import disable_progress_bar
    from trl import GRPOConfig

    disable_progress_bar()
    asked = list(records.KINDS)[trial.position % len(records.KINDS)]
    args = GRPOConfig(
        str(trial.out),
        seed=trial.seed,
        use_cpu=device == "cpu",
        bf16=device != "cpu",
        model_init_kwargs={"dtype": "float32"},
        activation_checkpointing=device != "cpu",
        max_steps=steps,
        learning_rate=lr,
        lr_scheduler_type="constant",
        num_generations=size,
        per_device_train_batch_size=size,
        gradient_accumulation_steps=groups,
        num_generations_eval=1,
        per_device_eval_batch_size=size,
        max_completion_length=512,
        save_strategy="no",
        logging_steps=1,
        disable_tqdm=True,
        report_to="none",
    )
    trainer = FocusTrainer(
        model,
        job=job,
        credit=credit,
        set=set,
        args=args,
        train_dataset=Dataset.from_list(records.tasks(trial.seed, steps * groups, asked, people, held_out=False)),
        eval_dataset=Dataset.from_list(records.tasks(trial.seed, held_out, asked, people, held_out=True)),
        program=trial.program,
    )
    trainer.remove_callback(PrinterCallback)
    read = []

    def count(_: torch.nn.Module, inputs: tuple[torch.Tensor]) -> None:
        if torch.is_grad_enabled():  # the same model may sample, without gradients
            read.append(inputs[0].numel())

    trainer.model.get_input_embeddings().register_forward_pre_hook(count)

    trainer.evaluate()
    trainer.close()
    clock = Clock()
    trainer.train()
    seconds = clock.read()
    generated = sum(line.get("focus/generated_tokens", 0) for line in trainer.state.log_history)
    rewards = [round(line["reward"], 2) for line in trainer.state.log_history if "reward" in line]
    print(f"seed {trial.seed} asks for the {asked}; reward by step: {rewards}", file=sys.stderr)
    trainer.evaluate()
    trainer.close()
    before, after = sorted(trial.out.glob("focus/eval-*"))
    return [
        Point(0, generated_tokens=0, trainer_tokens=0, trainer_cpu_s=0, focus_cpu_s=0, **judged(before, held_out)),
        Point(
            steps,
            generated_tokens=int(generated),
            trainer_tokens=sum(read),
            trainer_cpu_s=seconds[0],
            focus_cpu_s=seconds[1],
            **judged(after, held_out),
        ),
    ]


def judged(evaluation: pathlib.Path, count: int) -> dict[str, Any]:
    """Returns what a `Point` says about the stored rollouts of an evaluation."""
    episodes = sorted(Run(evaluation).episodes(), key=lambda episode: episode.prompt[1]["content"])
    rewards = [episode.reward for episode in episodes if episode.reward is not None]
    if len(rewards) != count:
        raise RuntimeError(f"only {len(rewards)} of {count} held-out rollouts have a reward, so the arms differ")
    asked = episodes[0].row["asked"]
    kept = [records.kept(episode) for episode in episodes]
    needed = statistics.mean(asked in kinds for kinds in kept)
    other = statistics.mean(len(kinds - {asked}) for kinds in kept) / (len(records.KINDS) - 1)
    return {
        "solved": statistics.mean(rewards),
        "shares": {"needed fact kept": needed, "other fact kept": other, "needed − other": needed - other},
        "examples": [f"{one.row['facts'][asked]} | {one.notes[0]} | {one.answer}" for one in episodes],
    }
