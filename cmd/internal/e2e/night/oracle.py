"""Checks the steps in a trainer's last checkpoint. It asks focus nothing: the ids of a row say what happened."""

import collections
import re
from collections.abc import Collection, Iterator
from typing import Any

import model
import tokens

Json = dict[str, Any]


def problems(checkpoint: Json, tasks: int, max_staleness: int, frozen: Collection[str]) -> Iterator[str]:
    """Yields what is wrong. frozen has the tickets of the tool calls that a suspension has held past their limit."""
    trained: collections.Counter[int] = collections.Counter()
    for updates, groups in enumerate(checkpoint["steps"]):
        allowed = range(max(0, updates - max_staleness), updates + 1)
        weights = {str(version): checkpoint["weights"][version] for version in allowed}
        for group in groups:
            scored = [row for row in group if row["reward"] is not None]
            trained.update({model.task_of(tokens.decode(row["token_ids"])) for row in scored})
            for row in scored:
                for problem in *reward_problems(row, frozen), *weight_problems(row, weights):
                    yield f"step {updates + 1}, task {model.task_of(tokens.decode(row['token_ids']))}: {problem}"
    for task in range(tasks):
        if trained[task] != 1:
            yield f"task {task} was trained {trained[task]} times"


def reward_problems(row: Json, frozen: Collection[str]) -> Iterator[str]:
    text = tokens.decode(row["token_ids"])
    has_parcel = model.PARCEL in text
    # A busy machine can also make a call miss its limit. focus need not see that, so only the frozen calls count.
    if not has_parcel and any(f'"{ticket}"' in text for ticket in frozen):
        yield f"the model is blamed for a suspension: {text.partition('</tool_call>')[2]!r}"
    drawn = re.findall(r"(?:got|lost) (\d+)", text)
    want = model.task_of(text) + 1024 * has_parcel + (int(drawn[-1]) / 4096 if drawn else 0)
    if row["reward"] != want:
        yield f"the reward is {row['reward']}, want {want}"


def weight_problems(row: Json, weights: dict[str, int]) -> Iterator[str]:
    """weights has the versions that are fresh enough for the row's step."""
    ends = [*row["span_start"][1:], len(row["token_ids"])]
    if not any(row["loss_mask"]):
        yield "no token is trained"
    for start, end, version in zip(row["span_start"], ends, row["span_version"]):
        trained = [at for at in range(start, end) if row["loss_mask"][at]]
        if not trained:
            continue
        if version not in weights:
            yield f"tokens from {start} on have the version {version!r}, want one of {list(weights)}"
            continue
        want = model.logprobs(row["token_ids"], weights[version])
        if any(row["logprobs"][at] != want[at] for at in trained):
            yield f"tokens from {start} on name the version {version}, but other weights have sampled them"
