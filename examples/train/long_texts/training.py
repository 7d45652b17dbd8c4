"""Trains the reader with TRL, in stages. After a stop, only the unfinished stage begins again."""

import dataclasses
import pathlib
import shutil
import sys

import babilong
import reader
import torch
from datasets import Dataset
from focus_rollouts.plugins.trl import FocusTrainer
from setting import JOB, Setting, token_counter
from transformers import AutoModelForCausalLM, AutoTokenizer, PrinterCallback, TrainerCallback, TrainerState
from trl import GRPOConfig


@dataclasses.dataclass(frozen=True)
class Stage:
    name: str
    tasks: str
    """A kind of `babilong.training_tasks`."""
    rate: float
    """The factor of the learning rate."""
    temperature: float
    top_k: int


STAGES = (
    Stage("short", "short", rate=1.0, temperature=1.0, top_k=0),
    # At temperature 1, the model becomes sure of wrong notes, and then all rollouts of a group fail alike.
    Stage("hot", "short", rate=0.5, temperature=2.0, top_k=3),
    Stage("places", "places", rate=0.5, temperature=2.0, top_k=3),
)


class Progress(TrainerCallback):  # type: ignore[misc, unused-ignore]
    def __init__(self, stage: Stage) -> None:
        self.stage = stage

    def on_log(self, args: object, state: TrainerState, control: object, **_: object) -> None:
        if (reward := state.log_history[-1].get("reward")) is not None:
            print(f"{self.stage.name}, step {state.global_step}: reward {reward:.2f}", file=sys.stderr)


def train(setting: Setting) -> str:
    """Returns the folder of the trained model."""
    model = setting.model
    for stage in STAGES:
        model = train_stage(setting, stage, model)
    return model


def train_stage(setting: Setting, stage: Stage, start: str) -> str:
    """Trains the model `start`, unless the folder of the stage has the result, and returns the folder of that."""
    out = setting.out / stage.name
    result = out / "model"
    if result.exists():
        return str(result)
    shutil.rmtree(out, ignore_errors=True)
    count = setting.steps * setting.groups
    seed = f"{setting.seed} {stage.name}"
    tasks = babilong.training_tasks(setting.data, stage.tasks, count, token_counter(setting.model), seed)
    model = AutoModelForCausalLM.from_pretrained(start, dtype=torch.float32)
    for part in model.get_input_embeddings(), model.model.layers[: len(model.model.layers) // 3]:
        part.requires_grad_(False)  # saves a part of the backward pass
    keys: dict[str, object] = {}
    if setting.device == "cpu":
        keys["policy.kind"] = "local"  # the rollouts of a group share their prompts in the local engine
    if stage.top_k:
        keys["arrays"] = ["sampling_mask"]  # the loss then leaves out the same tokens as the sampler
    trainer = FocusTrainer(
        model,
        processing_class=AutoTokenizer.from_pretrained(setting.model),
        args=arguments(setting, stage, out),
        job=JOB,
        credit={"path": str(reader.__file__), "name": "by_state"} if setting.credit == "by_state" else setting.credit,
        set=keys,
        train_dataset=Dataset.from_list(tasks),
        pack_tokens=600,
        program=setting.focus,
        callbacks=[Progress(stage)],
    )
    trainer.remove_callback(PrinterCallback)
    trainer.train()
    trainer.save_state()
    trainer.save_model(str(out / "unfinished"))
    (out / "unfinished").rename(result)
    return str(result)


def arguments(setting: Setting, stage: Stage, out: pathlib.Path) -> GRPOConfig:
    return GRPOConfig(
        str(out),
        seed=setting.seed,
        use_cpu=setting.device == "cpu",
        bf16=setting.device != "cpu",  # the local engine would not round the updates as the trainer does
        activation_checkpointing=False,
        max_steps=setting.steps,
        learning_rate=setting.lr * stage.rate,
        lr_scheduler_type="constant",
        temperature=stage.temperature,
        top_k=stage.top_k,
        num_generations=setting.size,
        per_device_train_batch_size=setting.groups * setting.size,
        max_completion_length=1_000_000,  # it counts the notes of all chunks together, and reader.TOKENS limits each
        save_strategy="no",
        logging_steps=1,
        disable_tqdm=True,
        report_to="none",
    )
