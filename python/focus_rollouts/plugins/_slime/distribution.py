"""The sampler's top logprobs in the form of slime's score centering."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..._rows import _top
from ...named import Sets
from .._samples import Sample


def recorded(sample: Sample, width: int) -> _top.Top:
    """Returns the top ids and logprobs of each token of the response. A blank sequence gets -1 and -inf."""
    if sample.top is not None:
        return sample.top
    if sample.trained:
        raise ValueError("a training sequence lacks the top logprobs that the trainer's loss needs")
    return _top.unsampled(len(sample.response), width)


def top(sample: Sample, width: int) -> dict[str, Any]:
    """Returns the fields for sampling without top-p.

    slime wants different ids and finite logprobs also where nothing was sampled, and gives them an even distribution.
    """
    ids, logprobs = recorded(sample, width)
    is_sampled = ids[:, :1] >= 0
    return {
        "rollout_topk_token_ids": np.where(is_sampled, ids, np.arange(width, dtype=np.int32)),
        "rollout_topk_log_probs": np.where(is_sampled, logprobs, -np.log(np.float32(width))),
    }


def of_mask(sample: Sample, kept: Sets, width: int) -> NDArray[np.float32]:
    """Returns the logprob of each id of a sampling mask."""
    if not sample.trained:
        return np.zeros(len(kept.ids), np.float32)  # A blank sequence has a mask with its one token.
    return _top.of_members(recorded(sample, width), kept)
