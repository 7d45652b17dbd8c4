"""Tests a model on texts of several lengths, with its most likely token. After a stop, a test goes on from its folder."""

import dataclasses
import pathlib
import shutil
from collections.abc import Mapping

import babilong
import chunks
import reader
import training
from babilong import Task
from datasets import Dataset
from focus_rollouts import Episode, Run, play
from focus_rollouts.plugins.trl import FocusTrainer
from outcomes import Outcome
from setting import JOB, Setting, token_counter
from transformers import AutoConfig, PrinterCallback

# A test trains nothing, so these warnings do not concern it.
QUIET = {f"warnings.{code}": "ignore" for code in ("no-advantage", "reward-constant", "sampling-truncated")}
AROUND_THE_TEXT = 128
"""The tokens that a prompt without folds leaves for the chat template, the question and the answer."""


def tasks_of(setting: Setting) -> dict[int, list[Task]]:
    size = token_counter(setting.model)
    return {
        tokens: babilong.test_tasks(setting.data, setting.book, tokens, count, size, f"{setting.seed} {tokens}")
        for tokens, count in setting.texts.items()
    }


def with_folds(setting: Setting, model: str, name: str) -> list[Outcome]:
    return outcomes(setting, model, name, tasks_of(setting), {"policy.window": reader.WINDOW})


def without_folds(setting: Setting, model: str, name: str) -> list[Outcome]:
    """Shows the model as much of each text as fits its context. That is the end, because the last fact decides."""
    limit = AutoConfig.from_pretrained(model).max_position_embeddings - AROUND_THE_TEXT
    by_length = tasks_of(setting)
    for tasks in by_length.values():
        for task in tasks:
            task["chunks"] = [chunks.tail(" ".join(task["chunks"]), limit, token_counter(setting.model))]
    return outcomes(setting, model, name, by_length, {"context.name": "at_once"})


def by_rule(setting: Setting) -> list[Outcome]:
    """Answers with the room of the last fact, whoever it is about."""
    return [
        Outcome(tokens, task["answer"], task["last_room"], solved=task["last_room"] == task["answer"])
        for tokens, tasks in tasks_of(setting).items()
        for task in tasks
        if "last_room" in task  # a row of your own need not have it
    ]


def outcomes(
    setting: Setting, model: str, name: str, by_length: dict[int, list[Task]], keys: Mapping[str, object]
) -> list[Outcome]:
    found = []
    for tokens, tasks in by_length.items():
        out = setting.out / f"{name}-{tokens}"
        rows = [{**task, "number": number} for number, task in enumerate(tasks)]
        sample = with_local_engine if setting.device == "cpu" else with_transformers
        run = sample(setting, model, rows, {**QUIET, **keys}, out)
        episodes = [episode for episode in run.episodes() if episode.reward is not None]
        if len(episodes) != len(rows):
            raise RuntimeError(f"only {len(episodes)} of {len(rows)} texts have a reward: see `focus inspect {out}`")
        found += [outcome(tokens, episode) for episode in sorted(episodes, key=lambda episode: episode.row["number"])]
    return found


def with_local_engine(
    setting: Setting, model: str, rows: list[dict[str, object]], keys: Mapping[str, object], out: pathlib.Path
) -> Run:
    keys = {"policy.kind": "local", "policy.model": model, "search.size": 1, "sampling.top_k": 1, **keys}
    return play(JOB, tasks=rows, set=keys, out=out, quiet=True, program=setting.focus)


def with_transformers(
    setting: Setting, model: str, rows: list[dict[str, object]], keys: Mapping[str, object], out: pathlib.Path
) -> Run:
    """Lets a trainer evaluate, because its model can sample on a GPU without a server."""
    if not out.exists():
        unfinished = out.with_name(f"{out.name}-unfinished")
        shutil.rmtree(unfinished, ignore_errors=True)
        args = dataclasses.replace(
            training.arguments(setting, training.STAGES[0], unfinished),
            top_k=1,
            steps_per_generation=None,
            num_generations_eval=1,
            per_device_eval_batch_size=4,
        )
        tasks = Dataset.from_list(rows)
        trainer = FocusTrainer(
            model, args=args, job=JOB, set=keys, train_dataset=tasks, eval_dataset=tasks, program=setting.focus
        )
        trainer.remove_callback(PrinterCallback)
        trainer.evaluate()
        trainer.close()
        [played] = unfinished.glob("focus/eval-*")
        played.rename(out)
        shutil.rmtree(unfinished)
    return Run(out)


def outcome(tokens: int, episode: Episode) -> Outcome:
    row = episode.row
    answer = episode.answer.removeprefix(row["begin"]).strip()
    result = Outcome(tokens, row["answer"], answer, solved=episode.reward == 1, folds=episode.folds)
    old, right_before = row["notes"], ""
    # A row of your own need not have `states`, and a rollout without folds has no notes.
    for reply, right in zip(episode.notes, row.get("states", []), strict=False):
        new = reader.notes_of(row["begin"], reply)
        if right != right_before:
            result.news += 1
            result.taken += new == right
        elif old == right:
            result.holds += 1
            result.held += new == right
            if new != right:
                result.lost_to.append(reader.kept(reply.removeprefix(row["begin"])))
        old, right_before = new, right
    return result
