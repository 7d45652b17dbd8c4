"""Computes the metrics of a generation that `GRPOTrainer` logs, under its names."""

from __future__ import annotations

import collections
import math
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from ..._protocol._large import stored_info
from ...groups import _rollouts
from ...row import Row, trainable
from .._samples import counted_reward, sample_of
from .advantages import deviation, mean
from .generation import Record
from .internals import Internals, redact_secrets

if TYPE_CHECKING:
    from trl import GRPOTrainer


class Completion:
    """One rollout, as TRL counts it. The notes of a fold are no part of it, so its length is the same under each context manager."""

    def __init__(self, rows: list[Row]) -> None:
        self.rows = rows
        infos = [stored_info(row) for row in rows]
        turns = [turn for one in infos for turn in one["turns"] or () if "fold" not in turn]
        self.length: int = sum(turn["n"] for turn in turns)
        self.clipped = bool(turns) and turns[-1]["finish"] == "length"
        reward = counted_reward(rows[-1])
        self.reward = math.nan if reward is None else reward
        self.parts: list[dict[str, Any]] = infos[-1].get("rewards") or []
        self.rewards = [(part["name"], math.nan if part.get("value") is None else part["value"]) for part in self.parts]
        calling = [turn for turn in turns if turn.get("action") == "tool_calls"]
        self.calls = sum(len(turn.get("attempts", ())) for turn in calling)
        self.failures = sum("failure" in turn for turn in calling)
        self.record: Record | None = None

    def take(self, record: Record, names: Sequence[str]) -> None:
        """Takes the rewards and the counts of tool calls from the record of a script's functions, which is more
        exact than the training sequences.
        """
        self.record = record
        self.rewards = list(zip(names, record.rewards))
        self.calls = record.calls
        self.failures = record.failures

    def first_row(self) -> Row:
        """Returns the training sequence that has the task's prompt.

        Sequences with a context manager's own calls of the model can come before it.
        """
        return next((row for row in self.rows if row["kind"] == "task"), self.rows[0])

    def advantage(self) -> float:
        """Returns the rollout's mean advantage over its trained tokens."""
        samples = [sample_of(row) for row in self.rows if trainable(row)]
        weight = sum(s.weight for s in samples)
        return sum(float(s.advantages.sum(dtype=float)) for s in samples) / weight if weight else 0.0


def completions_of(group: Sequence[Row]) -> list[Completion]:
    """Returns the rollouts of a group in which the model has replied."""
    found = [Completion(rows) for rows in (_rollouts(group) if group else ()) if rows[-1]["kind"] != "value-probe"]
    return [one for one in found if one.length]


def metrics_of(groups: Sequence[Sequence[Completion]]) -> dict[str, float]:
    """Returns the metrics of one generation.

    Its `num_tokens` counts only this generation, whereas TRL logs a running total.
    """
    everyone = [one for group in groups for one in group]
    metrics: dict[str, float] = {"num_tokens": sum(one.first_row()["prompt_len"] + one.length for one in everyone)}
    if not everyone:
        return metrics
    for name, lengths in (
        ("length", [one.length for one in everyone]),
        ("terminated_length", [one.length for one in everyone if not one.clipped] or [0]),
    ):
        metrics |= {
            f"completions/mean_{name}": mean(lengths),
            f"completions/min_{name}": min(lengths),
            f"completions/max_{name}": max(lengths),
        }
    metrics["completions/clipped_ratio"] = mean(one.clipped for one in everyone)
    if any(one.first_row()["tools"] not in (None, "[]") for one in everyone):
        calls = sum(one.calls for one in everyone)
        metrics["tools/call_frequency"] = calls / len(everyone)
        metrics["tools/failure_frequency"] = sum(one.failures for one in everyone) / max(calls, 1)
    metrics |= _of_each_reward(everyone)
    metrics["reward"] = mean(one.reward for one in everyone)
    metrics["reward_std"] = deviation(one.reward for one in everyone)
    alike = [group for group in groups if len(group) == 1 or is_zero(deviation(one.reward for one in group))]
    metrics["frac_reward_zero_std"] = sum(map(len, alike)) / len(everyone)
    return metrics


def metrics_of_job(groups: Sequence[Sequence[Completion]]) -> dict[str, float]:
    """Returns the metrics of a generation whose rewards come from a job, without the metrics that have no value.

    TRL would log those as None, which the callbacks of such a training do not expect.
    """
    known = {name: value for name, value in metrics_of(groups).items() if not math.isnan(value)}
    return {"reward_std": 0.0} | known if "reward" in known else known


def weights_of_rewards(groups: Sequence[Sequence[Completion]]) -> dict[str, float]:
    """Returns, for the metrics of each reward function, the number of rollouts to which it has given a number."""
    counts = collections.Counter(
        name for group in groups for one in group for name, value in one.rewards if not math.isnan(value)
    )
    return {f"rewards/{name}/{kind}": count for name, count in counts.items() for kind in ("mean", "std")}


def is_zero(spread: float) -> bool:
    return spread <= 1e-8  # the tolerance of torch.isclose


def _of_each_reward(everyone: Sequence[Completion]) -> dict[str, float]:
    """Returns the mean and the standard deviation of each reward function.

    Functions with the same name, such as two lambdas, get the mean of their metrics.
    """
    columns: dict[str, dict[int, list[float]]] = collections.defaultdict(lambda: collections.defaultdict(list))
    for one in everyone:
        earlier: collections.Counter[str] = collections.Counter()
        for name, value in one.rewards:
            columns[name][earlier[name]].append(value)
            earlier[name] += 1
    return {
        f"rewards/{name}/{kind}": mean(map(of, same.values()))
        for name, same in columns.items()
        for kind, of in (("mean", mean), ("std", deviation))
    }


def add_to_table(trainer: GRPOTrainer, everyone: Sequence[Completion]) -> None:
    """Fills the table of `log_completions`. With the rewards of a job, it shows the last row of each rollout."""
    logs = Internals(trainer).logs
    for one in everyone:
        if one.record:
            prompt, completion = one.record.prompt, one.record.completion
        else:
            ids, n = one.rows[-1]["token_ids"], one.rows[-1]["prompt_len"]
            prompt, completion = Internals(trainer).tokenizer.batch_decode([list(ids[:n]), list(ids[n:])])
        extra = one.record.extra if one.record else {}
        # A reward function may log a column only for some tasks.
        for column in sorted(extra.keys() - logs["extra"].keys()):
            logs["extra"][column].extend([None] * len(logs["prompt"]))
        for column, values in logs["extra"].items():
            values.append(redact_secrets(extra.get(column)))
        for name, value in (dict(one.rewards) if one.record else {"reward": one.reward}).items():
            logs["rewards"][name].append(value)
        logs["prompt"].append(redact_secrets(prompt))
        logs["completion"].append(redact_secrets(completion))
        logs["advantages"].append(one.advantage())
