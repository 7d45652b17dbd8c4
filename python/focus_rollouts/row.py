"""A training sequence of a run, and what can be computed from one."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Any, TypedDict

from ._protocol._large import stored_info, whole_task

_Return = TypedDict("_Return", {"return": float | None})
"""`return` is a word of Python, so a class cannot declare it."""


class _MoreOfMethod(TypedDict, total=False):
    """Keys of `Method` that a program which makes its own rows may leave out."""

    proposal: bool  # Says whether the job has a `search.proposal`.
    drop_zero_spread: bool  # The job's `credit.drop_zero_spread`.
    singleton: str  # The job's `credit.singleton`.
    warnings: dict[str, str]  # The job's section `warnings`, if it has one.


class Method(_MoreOfMethod):
    """How a run chose its rollouts and computed their advantages."""

    search: str  # The kind of the search strategy, such as `group`.
    size: int | None  # The job's `search.size`, if the strategy has that key.
    estimator: str  # The stored name of the advantage estimator, such as `chain.grpo` for `credit: grpo`.
    overlong: str  # The job's `credit.overlong`.


class _Added(TypedDict, total=False):
    """Keys that are no columns of the files."""

    method: Method  # How the run chose its rollouts and computed their advantages. `Run` sets this key and the next two.
    source: str  # The name of the source in a mixture. It is empty without a mixture.
    draw: int  # The epoch. A number from 2**26 on is one that a `Job` chose to get new samples.


class _SinceFormat4(TypedDict, total=False):
    """Columns that rows may lack if they do not come from Run or Job."""

    agent: str  # who took the turns, if the rollout has several agents; empty for the main one, unless each has its own score
    given_turns: int  # turns of the rollout that were given and not sampled
    teacher_logprobs: list[float] | None  # T; like logprobs
    arrays: Sequence[dict[str, Any]]  # read them with arrays(row)


class _SinceFormat5(TypedDict, total=False):
    """Like _SinceFormat4."""

    pictures: Sequence[dict[str, Any]]  # sha256, start, length, width and height of each; read them with pictures(row)


class Row(_Return, _Added, _SinceFormat4, _SinceFormat5):
    """One training sequence of T tokens, which is a row of the table `samples`. None means "not computed", never 0.

    The lists of T entries cover the whole sequence, with the prompt. A `Row` is a dict, and also has the key `return`.
    `focus help reference/formats` explains each column.
    """

    sample_id: str
    rollout_id: str  # the same for all rows of a rollout
    group_id: str  # the same for rollouts that are compared; a task has one group for each time that it is played
    task_id: str
    tree_id: str
    attempt: int
    row: int  # position among the rows of the rollout, from 0
    is_last_row: int  # 0 or 1
    kind: str  # task, fold or value-probe; filler if filled() made the row. A task row can end with a fold in place: see span_tag
    branch: list[int]
    token_ids: list[int]  # T
    sampled_mask: list[int]  # T; 1 = the policy sampled this token, in this row or in another
    loss_mask: list[int]  # T; 1 = train on this token in this row
    logprobs: list[float]  # T; natural logarithm, 0 if the token was not sampled
    anchor_logprobs: list[float] | None  # T; see old_logprobs
    advantages: list[float] | None  # T
    weights: list[float] | None  # T; see weighted
    prompt_len: int  # position of the first sampled token
    span_start: list[int]  # one entry for each span; a span ends where the next one starts
    span_node: list[int]
    span_kind: list[str]  # base, generated or observation
    span_tag: list[str]  # task or fold
    span_version: list[str]  # policy version; empty if nothing was sampled
    span_context_version: list[int]
    reward: float | None  # of the whole rollout, or of the row's agent if each has its own score
    reward_outcome: float | None
    reward_step: float | None
    stop_reason: str
    truncated: int  # 1 = a limit ended the rollout or cut one of its replies
    exact: int  # 0 or 1
    outcome_adaptive: int  # 0 or 1
    valid: int  # 0 = do not train on this row
    trained_rollouts: int | None  # of the task: in a plain group, divide by it to average over them; None in files before format 3
    temperature: float | None  # None: the turns of the row differ
    top_p: float | None
    top_k: int | None
    min_p: float | None
    seed: int
    messages: str | None  # a JSON list, as chat templates read it
    tools: str | None  # a JSON list, as chat templates read it
    info: str  # JSON


def info(row: Row) -> dict[str, Any]:
    """Returns the column `info` as a dictionary: the task, each turn, and why a sequence is not valid.

    The task has all its values, also the large ones to which a view or a table only refers. For a sequence that comes from a
    table or from your own reader, this process must still have its batch, or have opened the run with `Run(folder)`.
    """
    found = stored_info(row)
    if "large" in found.get("task", ()):
        found["task"] = whole_task(row["info"])
    return found


def trainable(row: Row) -> bool:
    """Says whether a trainer can learn from the training sequence.

    It is False if the rollout failed or only estimated a value. It is also False if all its tokens are trained in other
    sequences, or if it has no advantages because nobody gave a reward.
    """
    return bool(row["valid"]) and row["advantages"] is not None and any(row["loss_mask"])


def weighted(row: Row) -> list[float]:
    """Returns what multiplies ∇log π of each token: T numbers, for a trainer that takes only advantages.

    They are advantage · weight · importance · loss_mask. The sum of these products over all sequences of a task
    is its gradient, also if rollouts share tokens.
    """
    if row["advantages"] is None or row["weights"] is None:
        raise ValueError(f"rollout {row['rollout_id']} has no advantages, which is not the same as 0: leave out sequences that are not trainable()")
    return [a * w * i * m for a, w, i, m in zip(row["advantages"], row["weights"], importance(row), row["loss_mask"])]


def old_logprobs(row: Row) -> list[float]:
    """Returns the logprobs to compare the trainer's own with: T numbers, under the sampling parameters of the run."""
    return row["anchor_logprobs"] or row["logprobs"]


def importance(row: Row) -> list[float]:
    """Returns the importance ratio of each token: T numbers, 1 unless the job has a `proposal`.

    A proposal samples some tokens with other sampling parameters than the run. If a trainer does not use `weighted`,
    multiply the loss of each token by this ratio.
    """
    return [math.exp(a - b) for a, b in zip(old_logprobs(row), row["logprobs"])]


def whitened(rows: list[Row], eps: float = 1e-6) -> list[Row]:
    """Returns the training sequences with advantages of mean 0 and standard deviation 1 over the trained tokens of all of them.

    Each token counts with its weight. Sequences without advantages, and those of tasks whose rollouts all have the same
    return, are returned as they are and do not count.

    eps: Is added to the standard deviation, to avoid a division by 0.
    """
    used = [trainable(r) and not stored_info(r).get("zero_spread") for r in rows]
    tokens = [
        (a, w)
        for r, use in zip(rows, used) if use
        for a, w, m in zip(r["advantages"] or [], r["weights"] or [], r["loss_mask"]) if m
    ]
    total = sum(w for _, w in tokens)
    if not total:
        return rows
    mean = sum(a * w for a, w in tokens) / total
    deviation = math.sqrt(sum((a - mean) ** 2 * w for a, w in tokens) / total) + eps
    return [_scaled(r, mean, deviation) if use else r for r, use in zip(rows, used)]


def _scaled(row: Row, mean: float, deviation: float) -> Row:
    new = row.copy()
    new["advantages"] = [(a - mean) / deviation if m else 0.0 for a, m in zip(row["advantages"] or [], row["loss_mask"])]
    return new
