"""Says under which sampling parameters the `old_logprobs` of a row were computed."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .._protocol._large import stored_info
from ..row import Row

type Parameters = NDArray[np.void]
"""For each token: `temperature`, `top_p`, and `cutoff`, the highest probability that top-k or min-p can drop."""

_FIELDS = np.dtype([("temperature", "f8"), ("top_p", "f4"), ("cutoff", "f4")])
_PLAIN = (1.0, 1.0, 0.0)


def plain(count: int) -> Parameters:
    """Returns temperature 1 without truncation, for so many tokens."""
    return np.full(count, np.array(_PLAIN, _FIELDS))


class Span(NamedTuple):
    """Tokens of a row that have the same parameters. Tokens outside all spans have the plain ones."""

    start: int
    stop: int
    parameters: tuple[float, float, float]


def details_of(row: Row) -> dict[str, Any]:
    """Returns the parsed `info` of a row. A row that the user has made may lack it."""
    return stored_info(row) if isinstance(row.get("info"), str) else {}


def of_tokens(row: Row, details: Mapping[str, Any] | None = None) -> Parameters:
    """Returns an entry for each token. details: the result of `details_of`, if the caller has it."""
    return expanded(spans(row, details), len(row["token_ids"]))


def expanded(parts: Sequence[Span], count: int) -> Parameters:
    """Returns an entry for each of the `count` tokens of a row."""
    found = plain(count)
    for start, stop, parameters in parts:
        found[start:stop] = parameters
    return found


def spans(row: Row, details: Mapping[str, Any] | None = None) -> list[Span]:
    """A sampling mask counts as no truncation, because the trainer applies it too."""
    if row.get("anchor_logprobs"):  # a job has proposals only if its own parameters are the plain ones
        return []
    details = details or details_of(row)
    has_masks = any(array["name"] == "sampling_mask" for array in row.get("arrays") or ())
    mode = "tempered" if has_masks else details.get("logprob_mode")
    if row.get("temperature") is not None and mode != "mixed":
        return [Span(0, len(row["token_ids"]), _applied(row, mode))]
    found = []
    for turn in details.get("turns") or ():
        own_mode = turn.get("logprob_mode") if mode == "mixed" else mode
        found.append(Span(turn["at"], turn["at"] + turn["n"], _applied(turn.get("law") or row, own_mode)))
    return found


def _applied(sampling: Mapping[str, Any], mode: str | None) -> tuple[float, float, float]:
    """Returns the part of the parameters that logprobs of this mode include."""
    temperature = sampling.get("temperature")
    if mode == "raw" or not temperature:  # greedy sampling leaves the model's logprobs as they are
        return _PLAIN
    if mode == "tempered":
        return temperature, 1.0, 0.0
    top_k = sampling.get("top_k") or 0
    cutoff = max(1 / (top_k + 1) if top_k > 0 else 0.0, sampling.get("min_p") or 0.0)
    return temperature, sampling.get("top_p") or 1.0, cutoff
