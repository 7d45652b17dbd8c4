"""The sampler's top logprobs, in the form that each trainer's score centering takes."""

from __future__ import annotations

import math
from typing import NamedTuple

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ..named import Sets, _decoded
from ..row import Row


class Top(NamedTuple):
    """The K likeliest tokens at each of the R places of a response, in that order. Both arrays have the shape [R, K].

    They have -1 and minus infinity where nothing was sampled, and after the last token that the filters have kept.
    """

    ids: NDArray[np.int32]
    logprobs: NDArray[np.float32]

    def covers(self, loss_mask: ArrayLike) -> bool:
        """Says whether each trained token has top logprobs. Those of a greedy fold have none."""
        return bool((self.ids[np.asarray(loss_mask, np.bool_), 0] >= 0).all())


def of_response(row: Row) -> Top | None:
    """Returns the top logprobs of what follows the prompt of a row, if its job has recorded them."""
    entries = {entry["name"]: entry for entry in row.get("arrays") or ()}
    if "top_ids" not in entries:
        return None
    return Top(*(_decoded(entries[name])[row["prompt_len"] :] for name in ("top_ids", "top_logprobs")))


def of_masks(row: Row) -> Top | None:
    """Returns `of_response(row)` if that is wide enough for `of_members`. A fold can have its own top-k."""
    top = of_response(row)
    return top if top and 0 < (row["top_k"] or 0) <= top.ids.shape[1] else None


def unsampled(length: int, k: int) -> Top:
    """Returns the top logprobs of a response in which nothing was sampled."""
    return Top(np.full((length, k), -1, np.int32), np.full((length, k), -np.inf, np.float32))


def for_slime(top: Top) -> dict[str, NDArray[np.generic]]:
    """Returns fields of slime's `Sample`, for sampling without top-p. miles takes them too.

    slime wants different ids and finite logprobs also where nothing was sampled, and gives them an even distribution.
    """
    k = top.ids.shape[1]
    is_sampled = top.ids[:, :1] >= 0
    return {
        "rollout_topk_token_ids": np.where(is_sampled, top.ids, np.arange(k, dtype=np.int32)),
        "rollout_topk_log_probs": np.where(is_sampled, top.logprobs, -np.log(np.float32(k))),
    }


def for_verl(top: Top) -> dict[str, NDArray[np.generic]]:
    """Returns extra fields of verl's `AgentLoopOutput`, whose `num_turns` must then be 1.

    verl takes them only with one turn, because its own tool loop has none for the tokens of observations. These have
    an entry for each token, and the loss treats each token alone.

    verl reads the trainer's logprob of every id, so an empty place gets an id that its row lacks. Where nothing was
    sampled, the K ids are equally likely, as in verl's own padding.
    """
    length, k = top.ids.shape
    is_empty = top.ids < 0
    is_taken = np.zeros((length, k + 1), np.bool_)  # The last column stands for all other ids.
    np.put_along_axis(is_taken, np.where(is_empty, k, np.minimum(top.ids, k)), True, 1)
    free = np.argsort(is_taken[:, :k], axis=1, kind="stable")
    fillers = np.take_along_axis(free, np.maximum(is_empty.cumsum(1) - 1, 0), 1)
    return {
        "response_topk_ids": np.where(is_empty, fillers, top.ids).astype(np.int32),
        "response_topk_log_probs": np.where(is_empty[:, :1], np.float32(-math.log(k)), top.logprobs),
        # Only an empty place proves that the row has all tokens which could be sampled.
        "response_support_complete": is_empty[:, -1],
    }


def of_members(top: Top, kept: Sets) -> NDArray[np.float32]:
    """Returns the logprob of each of `kept.ids`. K must be at least the top-k of the sampling.

    Top-k keeps all tokens that tie with its last one. So a member that is not among the K has the lowest logprob of them.
    """
    places = np.repeat(np.arange(len(kept), dtype=np.int64), np.diff(kept.offsets))
    order = np.argsort(top.ids, axis=1)
    # With the place in the upper bits, one search finds the members of all places. An id of -1 becomes 0.
    keys = (np.arange(len(kept), dtype=np.int64)[:, None] << 32) + np.take_along_axis(top.ids, order, 1) + 1
    wanted = (places << 32) + kept.ids + 1
    found = np.minimum(np.searchsorted(keys.ravel(), wanted), keys.size - 1)
    listed = np.take_along_axis(top.logprobs, order, 1).ravel()[found]
    logprobs = np.where(keys.ravel()[found] == wanted, listed, top.logprobs[places, -1])
    if not np.isfinite(logprobs).all():
        raise ValueError(
            "the server's top logprobs lack a token of its sampling mask, so they are not those it sampled from"
        )
    return logprobs
