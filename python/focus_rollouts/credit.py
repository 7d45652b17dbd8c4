"""Decides whether a trainer that gets only rewards can compute the advantages that the job asked for."""

from __future__ import annotations

import json
from collections.abc import Mapping

from ._protocol._warnings import action_of, warn
from ._rows._agents import refuse_agent_scores
from .row import Method, Row

# The default of focus and that of the trainers leave the baseline to the trainer's switch. A critic needs only rewards.
_LEFT_TO_THE_TRAINER = ("chain.rloo", "chain.grpo", "critic")


class CreditWarning(UserWarning):
    """The trainer gets another gradient than the job asked for, unless it has the same setting itself."""


def _method(metadata: Mapping[bytes, bytes]) -> Method:
    """Returns the search strategy and the advantage estimator of a run, from the `metadata` of one of its Arrow files."""
    search = json.loads(metadata.get(b"focus.strategy_params") or "{}") or {}
    credit = json.loads(metadata.get(b"focus.estimator_params") or "{}") or {}
    config = metadata.get(b"focus.config", b"")
    rules = json.loads(config).get("warnings") if b'"warnings"' in config else None
    found: Method = {
        "search": metadata.get(b"focus.strategy", b"").decode() or "group",
        "size": search.get("size"),
        "estimator": credit.get("id", "chain.grpo"),
        "overlong": credit.get("options", {}).get("overlong", "score"),
        "proposal": bool(search.get("proposal")),
        "drop_zero_spread": credit.get("options", {}).get("drop_zero_spread", False),
        "singleton": credit.get("options", {}).get("singleton", "zero"),
    }
    if rules:
        found["warnings"] = rules
    return found


def _refuse_unless_named(row: Row, code: str, text: str, *, stacklevel: int) -> None:
    """Raises a `ValueError` for a converter, unless the section `warnings` of the row's job names the code.

    stacklevel: 1 is the line that calls this function.
    """
    action = action_of(code, row["method"].get("warnings", {}) if "method" in row else {})
    if action == "error":
        raise ValueError(f"{text}. To accept that, add `warnings: {{{code}: ignore}}` to the job [{code}]")
    warn(code, text, CreditWarning, stacklevel=stacklevel + 1, action=action)


def _optimised_reward(row: Row) -> float:
    """Returns the number by which focus compares the rollout of `row` with others: the reward, less the penalties of context compaction."""
    reward = _less_penalties(row) if row["row"] == 0 and row["is_last_row"] else row["return"]
    if reward is None:
        raise ValueError(
            f"rollout {row['rollout_id']} has no reward, which is not the same as 0: use filled(), or leave out sequences that are not trainable()"
        )
    return reward


def _less_penalties(row: Row) -> float | None:
    """Returns the `return` of a rollout with one sequence, and follows a `reward` that a program has written there."""
    reward, stored = row["reward"], row.get("return")
    parts = [part for part in (row.get("reward_outcome"), row.get("reward_step")) if part is not None]
    earned = sum(parts)  # the reward as focus has stored it
    if reward is None or stored is None or not parts:
        return reward
    # In the first case there is no penalty. In the second, both columns were written, as for a filler.
    if stored in (earned, reward):
        return reward
    return stored + (reward - earned)


def _checked_reward(row: Row) -> float:
    """Returns the reward of `row` for a trainer that computes advantages itself. It refuses trees, and advantages that the job has asked for and that the rewards do not carry."""
    reward = _comparable_reward(row)
    if lost := _lost(row):
        text = f"the run has {lost}, but this trainer gets only rewards: remove that from the job, or give the trainer the same setting"
        _refuse_unless_named(row, "credit-lost", text, stacklevel=3)
    return reward


def _comparable_reward(row: Row) -> float:
    """Returns the reward of `row`. It refuses a rollout that no trainer could compare by its reward."""
    refuse_agent_scores(row)
    if "method" in row and "distill" in row["method"]["estimator"]:
        raise ValueError(
            "the run has `credit: distill`, whose advantages differ by token, and this trainer gets only rewards: "
            "use the plug-in for TRL, verl or SkyRL (`focus help training`), or prime-rl or Tinker"
        )
    if "method" in row and "python{" in row["method"]["estimator"]:
        raise ValueError(
            "the run has an advantage estimator in Python, and this trainer gets only rewards: use the plug-in for TRL, verl or SkyRL (`focus help training`), or prime-rl or Tinker"
        )
    reward = _optimised_reward(row)
    if _branched(row) or row["anchor_logprobs"]:
        raise ValueError(
            f"rollout {row['rollout_id']} is from a tree or a proposal, and this trainer would compute a wrong gradient: "
            "use search: {kind: group}, a plug-in (`focus help training`), or prime-rl or Tinker"
        )
    if not row["valid"] and row["kind"] != "filler":
        raise ValueError(
            f"rollout {row['rollout_id']} is not valid, so its reward must not enter a baseline: use filled(), or leave out sequences that are not trainable()"
        )
    return reward


def _lone_survivor(row: Row) -> bool:
    """Says whether the row has the advantage 0 because all other rollouts of its group were lost."""
    if "method" in row and row["method"]["estimator"] == "critic":
        return False  # The critic is its baseline.
    planned_alone = "method" not in row or row["method"]["size"] == 1
    return not planned_alone and row["trained_rollouts"] == 1 and not any(row["advantages"] or [])


def _branched(row: Row) -> bool:
    # A row that did not come from Run.rows() or Run.groups() has only its own columns to tell by.
    searched = row["method"]["search"] != "group" if "method" in row else len(row["branch"]) > 2
    return searched or any(
        m and abs(w - 1) > 1e-3 for w, m in zip(row["weights"] or [], row["loss_mask"], strict=False)
    )


def _lost(row: Row) -> str:
    """Names the settings of the run that change advantages and not rewards."""
    if "method" not in row:
        return ""
    run, lost = row["method"], []
    if run["estimator"] not in _LEFT_TO_THE_TRAINER:
        lost.append(f"the advantage estimator {run['estimator'].removeprefix('chain.')}")
    if run["overlong"] == "soft":
        lost.append("credit.overlong: soft")
    return " and ".join(lost)
