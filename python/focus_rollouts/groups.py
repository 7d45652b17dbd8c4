"""The rollouts of a group, for trainers that count them or find groups by position."""

from __future__ import annotations

import hashlib
import statistics
from collections.abc import Sequence

from ._protocol._large import stored_info
from ._rows._agents import refuse_agent_scores
from ._rows._group import viewed
from .credit import _optimised_reward
from .row import Row


def _rollouts(group: Sequence[Row]) -> list[list[Row]]:
    """Returns the training sequences of each rollout of one group, in their order.

    Replies that an agent program did not use, and those of an untrained model name, are left out. The other sequences are
    numbered as if these had never been there, so that a trainer that takes one sequence for each rollout can take them.
    """
    if len({row["group_id"] for row in group}) != 1:
        raise ValueError("these are not the training sequences of one group: pass one entry of Run.groups()")
    found: dict[str, list[Row]] = {}
    shortened = set()
    for row in group:
        if row["valid"] or stored_info(row).get("invalid") not in ("superseded", "undelivered", "untrained"):
            found.setdefault(row["rollout_id"], []).append(row)
        else:
            shortened.add(row["rollout_id"])
    return [_renumbered(rows) if name in shortened else rows for name, rows in found.items()]


def _renumbered(rows: list[Row]) -> list[Row]:
    return [{**row, "row": i, "is_last_row": int(i == len(rows) - 1)} for i, row in enumerate(rows)]


def _usable(rollout: Sequence[Row]) -> bool:
    """Says whether a rollout belongs into the baseline of its group: it has a reward, and focus did not leave it out."""
    for row in rollout[:1]:
        refuse_agent_scores(row)
    return all(row["valid"] and row["reward"] is not None for row in rollout)


def complete(group: Sequence[Row], size: int) -> bool:
    """Says whether `group` has `size` rollouts, and none of them failed or was left out."""
    found = _rollouts(viewed(group))
    return len(found) == size and all(map(_usable, found))


def filled(group: Sequence[Row], size: int) -> list[Row]:
    """Returns the training sequences of exactly `size` rollouts, with a filler for each rollout that is missing, failed or was left out.

    A filler is one sequence without trained tokens. It has the mean reward of the other rollouts, so it does not move their mean.

    group: The training sequences of one group.
    size: The group size that the trainer expects.
    """
    found = _rollouts(group)
    if len(found) > size:
        limit = ", and search.until_spread to no more" if group[0]["outcome_adaptive"] else ""
        raise ValueError(
            f"group {group[0]['group_id']} has {len(found)} rollouts, more than {size}: set search.size to the trainer's group size{limit}"
        )
    mean = statistics.mean([_optimised_reward(rows[-1]) for rows in found if _usable(rows)] or [0.0])
    # Trainers cannot take an empty response, which a failed rollout may have.
    model = next((row for row in group if any(row["sampled_mask"])), group[0])
    # They want a field for all rows or for none.
    model = next((row for row in group if row.get("teacher_logprobs")), model)
    out: list[Row] = []
    for place in range(size):
        out += found[place] if place < len(found) and _usable(found[place]) else [_filler(model, place, mean)]
    return out


def _filler(model: Row, place: int, reward: float) -> Row:
    name = hashlib.sha256(f"{model['group_id']} {place}".encode()).hexdigest()[:32]
    return {
        **model,
        "kind": "filler",
        "sample_id": name,
        "rollout_id": name,
        "row": 0,
        "is_last_row": 1,
        "valid": 0,
        "loss_mask": [0] * len(model["token_ids"]),
        "advantages": None,
        "weights": None,
        "reward": reward,
        "return": reward,
    }
