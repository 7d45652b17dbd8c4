"""A teacher's numbers in the form of each trainer."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from ..named import arrays
from ..row import Row


def taught(row: Row) -> dict[str, Any]:
    """Returns the teacher's arrays of a row, or nothing if it has none."""
    if row.get("teacher_logprobs") is None:
        return {}
    return {name: array for name, array in arrays(row).items() if name.startswith("teacher_")}


def top_k(named: Mapping[str, Any]) -> int:
    return int(named["teacher_top_ids"].shape[1]) if "teacher_top_ids" in named else 0


def for_verl(ids: Sequence[int], named: Mapping[str, Any], k: int) -> dict[str, Any]:
    """Returns extra fields of verl's `AgentLoopOutput`. There, entry i is about token i + 1. A blank row gets zeros."""
    from torch import from_numpy

    best, logprobs = np.zeros((len(ids), max(k, 1)), np.int32), np.zeros((len(ids), max(k, 1)), np.float32)
    if named and k:
        best[:-1], logprobs[:-1] = named["teacher_top_ids"][1:], named["teacher_top_logprobs"][1:]
    elif named:
        best[:-1, 0], logprobs[:-1, 0] = ids[1:], named["teacher_logprobs"][1:]
    return {"teacher_ids": from_numpy(best), "teacher_logprobs": from_numpy(logprobs)}


def for_slime(named: Mapping[str, Any], response_length: int) -> dict[str, Any]:
    """Returns a field of slime's `Sample`. A blank row gets zeros."""
    return {
        "teacher_log_probs": named["teacher_logprobs"][-response_length:].tolist()
        if named and response_length
        else [0.0] * response_length
    }
