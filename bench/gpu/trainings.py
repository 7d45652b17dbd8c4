"""Short trainings with `FocusTrainer`: the README's, and two steps with a fold and a tree for each usual set-up."""

import contextlib
import dataclasses
import math
import runpy
import shutil
import zlib
from collections.abc import Iterator
from typing import Any
from unittest import mock

import models
import numpy as np
import torch
import words
from datasets import Dataset
from focus_rollouts import Run, _drift, context
from focus_rollouts.plugins.trl import FocusTrainer
from trial import CLONE, Trial
from trl import GRPOConfig

UNTRAINED = 0.69  # the success of the README's model before its training
STEPS = 2
ROOTS = 2


class Chat:
    """Answers each reply with a text. The reward is a hash of the replies, so it varies within a group."""

    def reset(self, answer: str, **_: object) -> None:
        self.answer, self.turns, self.hash = answer, 0, 0

    def step(self, reply: str) -> tuple[str, float, bool]:
        self.turns += 1
        self.hash = zlib.crc32(reply.encode(), self.hash)
        is_done = self.turns == 3
        return self.answer, is_done * self.hash / 2**32, is_done


class Packing(FocusTrainer):
    """Packs wherever it can, even if single sequences are estimated to be faster."""

    def _cheaper(self, *_: object) -> bool:
        return True


@contextlib.contextmanager
def drift_shown(trial: Trial) -> Iterator[None]:
    """Reports the mean difference between the logprobs of the trainer and of the sampler, which the trainer judges."""
    with mock.patch.object(_drift, "measured", wraps=_drift.measured) as measured:
        yield
    drift = float(np.abs(np.concatenate([call.args[0] for call in measured.call_args_list])).mean())
    trial.note(drift=drift, peak_gib=trial.peak_gib())
    trial.show(f"drift {drift:.2g}")


def readme(trial: Trial) -> None:
    script = runpy.run_path(str(CLONE / "bench/readme/measure.py"))
    code = script["replace_once"](
        script["script"]("pairs", trial.seed), "use_cpu=True", f"use_cpu={trial.device == 'cpu'}"
    )
    (trial.folder / "example.py").write_text(code)
    shutil.copytree(CLONE / "policy/tinylm/model", "quickstart/tinylm")
    with drift_shown(trial):
        runpy.run_path("example.py", run_name="__main__")
    success = Run("runs/trained").summary()["mean_reward"]
    trial.note(success=success)
    trial.show(f"success {success:.2f}, from {UNTRAINED}")
    trial.require(success > UNTRAINED, "the model has not learned")


def count_tokens(trainer: FocusTrainer) -> list[list[int]]:
    """Returns a list that will get two numbers for each step: the tokens of its packs, and those of their sequences."""
    tokens = [[0, 0] for _ in range(STEPS)]

    def count(_: object, __: object, given: dict[str, Any]) -> None:
        positions = given.get("position_ids")
        if torch.is_grad_enabled() and positions is not None and len(positions) == 1:
            at = np.array(positions[0].tolist())
            leaves = at[np.diff(at, append=0) != 1]
            tokens[trainer.state.global_step][0] += len(at)
            tokens[trainer.state.global_step][1] += int((leaves + 1).sum())

    decoder = next(part for part in trainer.model.modules() if hasattr(part, "embed_tokens"))
    decoder.register_forward_pre_hook(count, with_kwargs=True)
    return tokens


def arguments(trial: Trial, precision: str) -> GRPOConfig:
    on_a_gpu = trial.device == "cuda"
    return GRPOConfig(
        "out",
        use_cpu=not on_a_gpu,
        bf16=precision != "float16",
        fp16=precision == "float16" and on_a_gpu,  # accelerate scales a loss only there
        model_init_kwargs={"dtype": "bfloat16" if precision == "bfloat16" else "float32"},
        router_aux_loss_coef=0,  # this loss rules out packs
        max_steps=STEPS,
        num_generations=4,
        per_device_train_batch_size=8,
        max_completion_length=1024,
        seed=trial.seed,
        logging_steps=1,
        save_strategy="no",
        report_to="none",
        disable_tqdm=True,
    )


def two_steps(trial: Trial, kind: str, precision: str) -> None:
    """precision: bfloat16 for the weights too, or float16 or autocast (to bfloat16) with weights in float32."""
    name, changes = models.KINDS[kind]
    prompt, reply = trial.pick(tiny=(100, 4), small=(1000, 16), large=(1000, 16))
    tasks = [
        {"prompt": [{"role": "user", "content": words.text(prompt, (trial.seed, n))}], "answer": words.text(reply, n)}
        for n in range(8)
    ]
    adapter = None
    if kind == "lora":
        from peft import LoraConfig

        adapter = LoraConfig(r=8, target_modules="all-linear", task_type="CAUSAL_LM")
    trainer = Packing(
        str(models.write(trial, name, mean_tokens=reply, **changes)),
        args=arguments(trial, precision),
        train_dataset=Dataset.from_list(tasks),
        peft_config=adapter,
        job={"env": Chat, "agent": {"max_tokens": reply}},
        context=context.Summarize(trigger=context.Turns(2), max_reply_tokens=reply),
        search={"kind": "pairs", "roots": ROOTS, "steps": 1},
    )
    if scaler := trainer.accelerator.scaler:
        # The scale of the loss usually starts too high, and the first steps are skipped while it falls.
        scaler.load_state_dict(scaler.state_dict() | {"scale": 256.0})
    tokens = count_tokens(trainer)
    with drift_shown(trial):
        trainer.train()
    trial.note(model=name)
    judge(trial, trainer, [unpacked / packed if packed else 1 for packed, unpacked in tokens])


def judge(trial: Trial, trainer: FocusTrainer, ratios: list[float]) -> None:
    """ratios: the token ratio of each step."""
    steps = [line for line in trainer.state.log_history if "grad_norm" in line]
    norms = [step["grad_norm"] for step in steps]
    proof = trainer.pack_proof
    trial.note(grad_norms=norms, token_ratios=ratios, proof=proof and dataclasses.asdict(proof), last_step=steps[-1])
    trial.show(f"token ratio {ratios[-1]:.2f}, gradient norm {norms[-1]:.2g}")
    has_both = any(
        step["focus/folds/count"] and step["focus/rollouts"] > ROOTS * step["focus/groups"] for step in steps
    )
    trial.require(has_both, "no step has both a fold and a branch")
    trial.require(proof and proof.holds, f"the trainer has not proven its packs: {proof or 'it has made none'}")
    trial.require(min(ratios) > 1, "a step has shared no tokens: see the log")
    trial.require(all(0 < norm < math.inf for norm in norms), f"the norms of the gradients are {norms}")
