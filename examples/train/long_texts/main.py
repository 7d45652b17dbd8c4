"""Trains a model to take notes on short texts, tests it on long ones, and draws its success over their length.

    examples/train/run.sh long_texts/main.py

After a stop, the same command goes on from the folder of --out.
"""

import argparse
import dataclasses
import json
import pathlib

import corpus
import outcomes
import testing
import torch
import training
from focus_rollouts import JobError
from setting import Setting
from transformers.utils.logging import disable_progress_bar


def main() -> None:
    setting = arguments()
    disable_progress_bar()
    by_rule = testing.by_rule(setting)  # first, because it finds a fault of the test's files at once
    claim_folder(setting)
    arms = {
        "trained, with folds": testing.with_folds(setting, training.train(setting), "trained"),
        "untrained, with folds": testing.with_folds(setting, setting.model, "untrained"),
        "untrained, without folds": testing.without_folds(setting, setting.model, "at-once"),
    }
    if by_rule:
        arms["anyone's last room"] = by_rule
    print(outcomes.table(arms))
    outcomes.draw(arms, setting.out / "success.svg")
    print(f"\nThe chart is {setting.out / 'success.svg'}.")


def arguments() -> Setting:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = p.add_argument
    add("--data", type=folder, default="~/.cache/focus/long-texts", help="the facts and the books (%(default)s)")
    add("--out", type=folder, default="runs/long-texts", help="the models, the runs and the chart (%(default)s)")
    add("--focus", default="focus", help="the program")
    add("--model", default="HuggingFaceTB/SmolLM2-135M-Instruct", help="a name or a folder (%(default)s)")
    add("--device", choices=["cpu", "cuda"], default="cpu", help="cuda has never run (%(default)s)")
    add("--seed", type=positive, default=1, help="chooses the tasks and the samples (%(default)s)")
    add("--credit", choices=["by_state", "grpo"], default="by_state", help="the advantage estimator (%(default)s)")
    add("--steps", type=positive, default=30, help="the steps of each stage (%(default)s)")
    add("--groups", type=positive, default=6, help="the groups of a step (%(default)s)")
    add("--size", type=positive, default=16, help="the rollouts of a group (%(default)s)")
    add("--lr", type=float, default=3e-5, help="the learning rate of the first stage (%(default)s)")
    add("--book", default="book_test.txt", help="the book of the tests, in the folder of --data (%(default)s)")
    add("--texts", type=counts, default="250:40,1300:40,13000:12", help="TOKENS:COUNT of the tests (%(default)s)")
    args = p.parse_args()
    if args.size < 2:
        p.error("--size must be at least 2, because the rollouts of a group are compared")
    if not args.lr > 0:
        p.error("--lr must be above 0")
    if args.device == "cuda" and not torch.cuda.is_available():
        p.error("--device cuda: torch finds no GPU")
    return Setting(**vars(args))


def folder(text: str) -> pathlib.Path:
    return pathlib.Path(text).expanduser().resolve()


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text!r} is not a whole number above 0")
    return int(text)


def counts(text: str) -> dict[int, int]:
    pairs = [pair.partition(":") for pair in text.split(",")]
    return {positive(tokens): positive(count) for tokens, _, count in pairs}


def claim_folder(setting: Setting) -> None:
    """Refuses a folder of another setting, whose finished stages would count as those of this one."""
    own = json.loads(json.dumps(dataclasses.asdict(setting), default=str))
    del own["out"], own["focus"]
    file = setting.out / "setting.json"
    if file.exists():
        stored = json.loads(file.read_text())
        if changed := [f"--{name}" for name in own if own[name] != stored.get(name)]:
            raise SystemExit(f"{setting.out} began with another {' and '.join(changed)}: name another --out")
        return
    if setting.out.exists() and any(setting.out.iterdir()):
        raise SystemExit(f"{setting.out} has other files: name another --out")
    setting.out.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps(own))


if __name__ == "__main__":
    try:
        main()
    except (corpus.DataError, JobError, OSError) as error:
        raise SystemExit(error) from None
    except KeyboardInterrupt:
        raise SystemExit("stopped: the same command goes on") from None
