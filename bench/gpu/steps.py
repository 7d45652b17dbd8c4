"""Times a step of `FocusTrainer` beside one of `GRPOTrainer`. Both sample with the model that they train."""

import contextlib
import dataclasses
import gc
import pathlib
import statistics
import zlib
from collections.abc import Callable
from typing import Any

import models
import torch
import words
from datasets import Dataset
from focus_rollouts.plugins.trl import FocusTrainer
from transformers import TrainerCallback, TrainerControl, TrainerState
from trial import Trial
from trl import GRPOConfig, GRPOTrainer

GROUP = 8
# Each trainer has a method that samples and scores a batch, and does nothing else.
SAMPLING = {GRPOTrainer: "_generate", FocusTrainer: "_serve_and_generate"}


@dataclasses.dataclass
class Step:
    seconds: float = 0
    sampling: float = 0  # seconds
    tokens: int = 0
    longest: int = 0
    peak_gib: float = 0


class Clock(TrainerCallback):  # type: ignore[misc, unused-ignore]
    """Measures the steps after the first, which warms up while other checks run. With --profile, one more follows."""

    def __init__(self, trial: Trial, title: str, count: int, turn: contextlib.ExitStack) -> None:
        self.steps: list[Step] = []
        self._trial, self._title, self._count, self._turn = trial, title, count, turn
        self._step, self._began = Step(), 0.0

    def rewards(self) -> Callable[..., list[float]]:
        def reward(completion_ids: list[list[int]], **_: object) -> list[float]:
            self._step.tokens += sum(map(len, completion_ids))
            self._step.longest = max(self._step.longest, *map(len, completion_ids))
            # With so many values, no advantage is 0, so focus can skip no sequence.
            return [zlib.crc32(str(ids).encode()) / 2**32 for ids in completion_ids]

        return reward

    def timed(self, sample: Callable[..., object]) -> Callable[..., object]:
        def timed_sample(*args: Any, **more: Any) -> object:
            began = self._trial.clock()
            result = sample(*args, **more)
            self._step.sampling += self._trial.clock() - began
            return result

        return timed_sample

    def on_step_end(self, args: object, state: TrainerState, control: TrainerControl, **_: object) -> None:
        self._step.seconds = self._trial.clock() - self._began
        self._step.peak_gib = self._trial.peak_gib()
        if state.global_step == 1:
            self._turn.enter_context(self._trial.alone())
        elif len(self.steps) < self._count:
            self.steps.append(self._step)
        if state.global_step == 1 + self._count and self._trial.profiles:
            self._turn.enter_context(self._trial.profiled(self._title))
        self._step, self._began = Step(), self._trial.clock()


def measure(trial: Trial, kind: type[GRPOTrainer], model: pathlib.Path, prompt: int, reply: int, **more: Any) -> Step:
    """Returns the mean of the timed steps, with the shortest of their longest replies."""
    groups, count = trial.pick(tiny=(1, 1), small=(2, 3), large=(4, 3))
    tasks = [{"prompt": [{"role": "user", "content": words.text(prompt, (trial.seed, n))}]} for n in range(8 * groups)]
    args = GRPOConfig(
        str(trial.folder / kind.__name__),
        use_cpu=trial.device == "cpu",
        bf16=trial.device == "cuda",
        model_init_kwargs={"dtype": "bfloat16" if trial.device == "cuda" else "float32"},
        max_steps=1 + count + trial.profiles,
        num_generations=GROUP,
        per_device_train_batch_size=GROUP,
        gradient_accumulation_steps=groups,
        max_completion_length=reply,
        seed=trial.seed,
        logging_steps=1,
        save_strategy="no",
        report_to="none",
        disable_tqdm=True,
        **more,
    )
    with contextlib.ExitStack() as turn:
        clock = Clock(trial, kind.__name__, count, turn)
        trainer = kind(str(model), clock.rewards(), args, Dataset.from_list(tasks), callbacks=[clock])
        setattr(trainer, SAMPLING[kind], clock.timed(getattr(trainer, SAMPLING[kind])))
        trainer.train()
        trial.note(**{kind.__name__: [dataclasses.asdict(step) for step in clock.steps]})
    return Step(
        statistics.fmean(step.seconds for step in clock.steps),
        statistics.fmean(step.sampling for step in clock.steps),
        round(statistics.fmean(step.tokens for step in clock.steps)),
        min(step.longest for step in clock.steps),
        max(step.peak_gib for step in clock.steps),
    )


def compare(trial: Trial, prompt_tokens: int, limit: float, **more: Any) -> None:
    """The keywords are further arguments of `GRPOConfig`."""
    name = trial.pick(tiny="Qwen3-0.6B", small="Qwen3-0.6B", large="Qwen3-1.7B")
    prompt, reply = (prompt_tokens // 16, 8) if trial.size == "tiny" else (prompt_tokens, 128)
    # About a third of the replies reach the limit, so both trainers decode equally many times.
    model = models.write(trial, name, mean_tokens=reply)
    trial.note(model=name, prompt_tokens=prompt, max_completion_length=reply)
    found = {}
    for kind in SAMPLING:
        step = found[kind] = measure(trial, kind, model, prompt, reply, **more)
        trial.show(
            f"{kind.__name__:12} {step.seconds:5.2f} s = sampling {step.sampling:.2f} + update "
            f"{step.seconds - step.sampling:.2f}; {step.tokens} tokens, {step.peak_gib:.1f} GiB"
        )
        gc.collect()
        torch.cuda.empty_cache()
    theirs, ours = found[GRPOTrainer], found[FocusTrainer]
    trial.floor("FocusTrainer / GRPOTrainer", ours.seconds / theirs.seconds, "at most", limit)
    if trial.size != "tiny":  # a few short replies vary too much
        is_fair = ours.longest == theirs.longest and 2 / 3 < ours.tokens / theirs.tokens < 3 / 2
        trial.require(is_fair, "the trainers have sampled replies of different lengths: try another --seed")
