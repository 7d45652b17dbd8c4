"""Sampling masks and routed experts in the form of each trainer."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..named import Sets
from ._top import Top, of_members


def for_slime(experts: NDArray[Any] | None, kept: Sets | None) -> dict[str, Any]:
    """Returns fields of slime's `Sample`. kept: the sets of the response."""
    fields: dict[str, Any] = {} if experts is None else {"rollout_routed_experts": experts.astype(np.int32)}
    return (
        fields
        if kept is None
        else fields | {"rollout_top_p_token_ids": kept.ids, "rollout_top_p_token_offsets": kept.offsets}
    )


class _Routes(np.ndarray[Any, Any]):
    """Pickles that earlier releases wrote have their routed experts in this class."""


def skyrl_experts(experts: NDArray[Any]) -> NDArray[Any]:
    return experts if experts.dtype == np.uint8 else experts.astype(np.int16)


def skyrl_supports(kept: Sequence[Sets], top_k: int, tops: Sequence[Top | None]) -> list[Any]:
    """Returns the sets of each response. SkyRL wants one limit for a batch, and ties can make a set larger than top_k.

    tops: The top logprobs of each response, which give each member its logprob, for score centering.
    """
    from skyrl.backends.skyrl_train.utils.sample_support import CompactSampleSupport

    sizes = [np.diff(sets.offsets) for sets in kept]
    longest = max([1, top_k, *(int(one.max(initial=0)) for one in sizes)])
    logprobs = [None if top is None else of_members(top, sets) for sets, top in zip(kept, tops, strict=True)]
    return [
        CompactSampleSupport.from_token_ids(sets.ids, own, top_k=longest, logprobs=of_sets)
        for sets, own, of_sets in zip(kept, sizes, logprobs)
    ]


def trl_mask(kept: Sets, response: NDArray[np.int32]) -> NDArray[np.int64]:
    """Returns the sets padded with -1. A token that was not sampled is its own set, or its logprob would be NaN."""
    out = np.asarray(kept.padded(), np.int64) if len(kept.ids) else np.full((len(kept), 1), -1, np.int64)
    out[:, 0] = np.where(out[:, 0] < 0, response, out[:, 0])
    return out
