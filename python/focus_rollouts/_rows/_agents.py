"""Rows of agents that have their own scores."""

from __future__ import annotations

import json
from typing import Any

from ..row import Row


def _info(row: Row) -> dict[str, Any]:
    """Returns the column `info` if it may have scores of agents. Most rows have none, and are not parsed."""
    text = row.get("info") or ""
    found: dict[str, Any] = json.loads(text) if '"agent_rewards"' in text else {}
    return found


def agent_rewards(row: Row) -> dict[str, float | None]:
    """Returns the reward of each agent of the row's rollout. It is empty if they have only a common one."""
    return dict(_info(row).get("agent_rewards", {}))


def rollout_reward(row: Row) -> float | None:
    """Returns the reward of the row's whole rollout."""
    found = _info(row)
    return found.get("rollout_reward") if "agent_rewards" in found else row["reward"]


def refuse_agent_scores(row: Row) -> None:
    """Raises an error for a trainer that takes one reward for each rollout, and compares all rollouts of a task."""
    if agent_rewards(row):
        raise ValueError(
            f"the agents of rollout {row['rollout_id']} have their own scores, and this trainer would compare one agent with another: "
            "use a plug-in (`focus help training`), or prime-rl or Tinker, which take the advantages of focus"
        )
