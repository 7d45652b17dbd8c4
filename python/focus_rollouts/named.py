"""Named arrays: the values for each token beyond ids and logprobs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from .row import Row


@dataclass(frozen=True, eq=False)
class Sets:
    """A set of token ids for each token, such as a sampling mask. `sets[i]` is set i, and `len(sets)` is their number.

    ids: The ids of all sets, one set after the other.
    offsets: Set i is `ids[offsets[i] : offsets[i + 1]]`.
    """

    ids: NDArray[np.int32]
    offsets: NDArray[np.int32]

    def __len__(self) -> int:
        return len(self.offsets) - 1

    def __getitem__(self, index: int) -> NDArray[np.int32]:
        at = range(len(self))[index]
        return self.ids[self.offsets[at] : self.offsets[at + 1]]

    def take(self, indices: ArrayLike) -> Sets:
        """Returns the sets at the positions in `indices`."""
        at = np.asarray(indices, np.intp)
        sizes = np.diff(self.offsets)[at]
        offsets = _offsets(sizes)
        return Sets(self.ids[np.repeat(self.offsets[:-1][at] - offsets[:-1], sizes) + np.arange(offsets[-1])], offsets)

    def padded(self) -> NDArray[np.int32]:
        """Returns a matrix with one row for each set. It is as wide as the largest set, and padded with -1."""
        sizes = np.diff(self.offsets)
        out = np.full((len(self), sizes.max(initial=0)), -1, np.int32)
        out[np.arange(out.shape[1]) < sizes[:, None]] = self.ids
        return out


def arrays(row: Row) -> dict[str, Any]:
    """Returns the named arrays of a training sequence, each as a NumPy array or as `Sets`. Entry i is about token i.

    Where nothing was sampled, an entry has zeros or an empty set, but `top_ids` has -1 and `top_logprobs` has minus infinity. Only `routed_experts` also covers the prompt and the observations. It lacks the last token.
    """
    found = {entry["name"]: _decoded(entry) for entry in row.get("arrays") or ()}
    if row.get("teacher_logprobs") is not None:
        found["teacher_logprobs"] = np.array(row["teacher_logprobs"], np.float32)
    return found


def _replayed(row: Row) -> tuple[NDArray[Any] | None, Sets | None]:
    """Returns the routed experts of a row, and the sampling mask of what follows its prompt. Each may be None."""
    found = {entry["name"]: _decoded(entry) for entry in row.get("arrays") or ()}
    mask, n = found.get("sampling_mask"), row["prompt_len"]
    kept = None if mask is None else Sets(mask.ids[mask.offsets[n] :], mask.offsets[n:] - mask.offsets[n])
    return found.get("routed_experts"), kept


def _decoded(entry: Mapping[str, Any]) -> Any:
    """Returns an entry of the column `arrays` without a copy of its data."""
    numbers = np.frombuffer(entry["data"], np.dtype(entry["dtype"]).newbyteorder("<"))
    return (
        Sets(numbers, np.asarray(entry["offsets"], np.int32))
        if len(entry["offsets"])
        else numbers.reshape(entry["shape"])
    )


def _joined(parts: Sequence[Any], lengths: Sequence[int]) -> Any:
    """Joins the arrays or `Sets` of several rows. Narrower arrays are padded with minus infinity, or with -1 if they hold integers.

    parts: An array, a `Sets` or None for each row. At least one is not None.
    lengths: The number of entries of each part. A part that is None becomes that many empty sets, NaN or -1.
    """
    given = [part for part in parts if part is not None]
    if isinstance(given[0], Sets):
        sizes = [np.zeros(n, np.int32) if part is None else np.diff(part.offsets) for part, n in zip(parts, lengths)]
        return Sets(np.concatenate([part.ids for part in given]), _offsets(np.concatenate(sizes)))
    if len(given) == len(parts) and len({part.shape[1:] for part in given}) == 1:
        return np.concatenate(given)
    dtype = np.result_type(np.int8, *given)
    missing, padding = (np.nan, -np.inf) if dtype.kind == "f" else (-1, -1)
    out = np.full((sum(lengths), *map(max, zip(*(part.shape[1:] for part in given)))), padding, dtype)
    for part, into in zip(parts, np.split(out, np.cumsum(lengths)[:-1])):
        if part is None:
            into[:] = missing
        else:
            into[tuple(map(slice, part.shape))] = part
    return out


def _offsets(sizes: NDArray[Any]) -> NDArray[np.int32]:
    return np.append(0, np.cumsum(sizes)).astype(np.int32)
