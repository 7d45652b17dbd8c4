"""The sampling mask and the sampler's top logprobs in miles' form."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...named import Sets
from .._samples import Sample


def mask(kept: Sets, response: NDArray[np.int32]) -> Sets:
    """Returns a mask without an empty set, which miles refuses. A token that was not sampled is its own set."""
    sizes = np.diff(kept.offsets)
    ids = np.insert(kept.ids, kept.offsets[:-1][sizes == 0], response[sizes == 0])
    return Sets(ids, np.append(0, np.cumsum(np.maximum(sizes, 1))).astype(np.int32))


def top(sample: Sample, width: int) -> dict[str, Any]:
    """Returns the fields for --rollout-top-logprobs-num. miles has the same fillers as focus."""
    ids, logprobs = sample.recorded_top(width)
    # miles' loss takes the top ids for the whole mask. Its own rollout function raises in this case too.
    if sample.kept is not None and (largest := int(np.diff(sample.kept.offsets).max())) > width:
        raise ValueError(
            f"tied tokens made a sampling mask of {largest} ids: raise --rollout-top-logprobs-num above that"
        )
    return {"rollout_topk_token_ids": ids.copy(), "rollout_topk_log_probs": logprobs.copy()}
