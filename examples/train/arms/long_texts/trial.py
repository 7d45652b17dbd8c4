"""One arm of the example in ../../long_texts. It goes on from its last finished stage, and from within a test."""

import dataclasses
import json
import pathlib
import shutil
import statistics
import sys

from measure import Clock, Point, Trial

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "long_texts"))
import outcomes
import testing
import torch
import training
from setting import Setting
from transformers.utils.logging import disable_progress_bar

TESTS = {"with folds": testing.with_folds, "without folds": testing.without_folds}


def play(
    trial: Trial,
    *,
    credit: str,
    reads: str,
    data: str,
    book: str,
    model: str,
    texts: dict[int, int],
    steps: int,
    groups: int,
    size: int,
    lr: float,
) -> list[Point]:
    """Trains for `steps` steps in each stage, and tests once. `reads` is `with folds`, `without folds` or `by rule`."""
    if reads not in (*TESTS, "by rule"):
        raise ValueError(f"reads is {reads!r}: write {', '.join(TESTS)} or by rule")
    disable_progress_bar()
    setting = Setting(
        data=pathlib.Path(data).expanduser(),
        out=trial.kept or trial.out,
        focus=trial.program,
        model=model,
        device="cpu",
        seed=trial.seed,
        credit=credit,
        steps=steps,
        groups=groups,
        size=size,
        lr=lr,
        book=book,
        texts=texts,
    )
    costs = []
    for stage in training.STAGES if steps else ():
        model, cost = train_stage(setting, stage, model)
        costs.append(cost)
    tested = testing.by_rule(setting) if reads == "by rule" else TESTS[reads](setting, model, "test")
    shares = {f"{tokens:,} tokens": solved / count for tokens, (solved, count) in outcomes.by_length(tested).items()}
    return [
        Point(
            round=steps * len(costs),
            solved=statistics.mean(shares.values()),
            generated_tokens=sum(cost.generated_tokens for cost in costs),
            trainer_tokens=sum(cost.trainer_tokens for cost in costs),
            trainer_cpu_s=round(sum(cost.trainer_cpu_s for cost in costs), 2),
            focus_cpu_s=round(sum(cost.focus_cpu_s for cost in costs), 2),
            shares=shares,
            examples=[json.dumps(dataclasses.asdict(outcome)) for outcome in tested],
        )
    ]


@dataclasses.dataclass(frozen=True)
class Cost:
    generated_tokens: int
    trainer_tokens: int
    trainer_cpu_s: float
    focus_cpu_s: float


def train_stage(setting: Setting, stage: training.Stage, start: str) -> tuple[str, Cost]:
    """Returns the folder of the model after a stage, and what the stage has cost, also if it ended before a stop."""
    folder = setting.out / stage.name
    if not (folder / "cost.json").exists():
        shutil.rmtree(folder, ignore_errors=True)  # a model without its cost would count as free
        read = []

        def count(module: torch.nn.Module, inputs: tuple[torch.Tensor]) -> None:
            if isinstance(module, torch.nn.Embedding):
                read.append(inputs[0].numel())

        clock = Clock()
        with torch.nn.modules.module.register_module_forward_pre_hook(count):
            training.train_stage(setting, stage, start)
        log = json.loads((folder / "trainer_state.json").read_text())["log_history"]
        generated = sum(line.get("focus/generated_tokens", 0) for line in log)
        (folder / "cost.tmp").write_text(json.dumps([int(generated), sum(read), *clock.read()]))
        (folder / "cost.tmp").rename(folder / "cost.json")
    return training.train_stage(setting, stage, start), Cost(*json.loads((folder / "cost.json").read_text()))
