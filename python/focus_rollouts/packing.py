"""Training sequences as a prefix tree, so that a trainer computes the tokens that they share once."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ._rows import _gae, _sampling
from ._rows._group import Sequences, viewed
from ._rows._pictures import moved
from ._rows._versions import versions_at
from .named import Sets, _joined, arrays
from .row import Row, old_logprobs, trainable


class _Turns(NamedTuple):
    """What a pack keeps of the turns of one sequence."""

    span_start: list[int]
    span_version: list[str]
    earned: _gae.Earned | None


@dataclass(frozen=True, eq=False)
class Pack:
    """Training sequences as a prefix tree: N input tokens in depth-first order, and M terms of the loss.

    Each trained token of each sequence is a term. Terms of equal tokens are not merged, because clipping is not linear.

    ids: N token ids.
    positions: N positions, each that of the token within its own sequences.
    ends: N indices. Token i is seen by the tokens i to `ends[i] - 1`.
    predictors: M indices into `ids`, each of the token whose logits predict the term.
    targets: M token ids that were sampled.
    old_logprobs: M logprobs, as `old_logprobs` gives them for a sequence.
    advantages: M advantages.
    weights: M weights. If the job has a `proposal`, they include the importance ratio.
    rows: M indices, each of the term's sequence in the argument of `pack`. The sequences of several groups count in one flat list.
    arrays: The named arrays, with M entries each, or N for `routed_experts`. A sequence without the array has NaN, -1 or empty sets.
    pictures: The images among `ids`, in order, in the same form as in a `Row`. Each `start` is an index into `ids`.
    """

    ids: NDArray[np.int64]
    positions: NDArray[np.int64]
    ends: NDArray[np.int64]
    predictors: NDArray[np.int64]
    targets: NDArray[np.int64]
    old_logprobs: NDArray[np.float32]
    advantages: NDArray[np.float32]
    weights: NDArray[np.float32]
    rows: NDArray[np.int64]
    arrays: dict[str, Any] = field(default_factory=dict)
    pictures: list[dict[str, Any]] = field(default_factory=list)
    _sampled_with: _sampling.Parameters | None = field(default=None, repr=False, kw_only=True)
    # The `return` of each sequence in the order of the terms, and why a critic cannot train on them, if it cannot.
    _returns: tuple[float, ...] = field(default=(), repr=False, kw_only=True)
    _critic_problem: str = field(default="`pack` has not made this pack", repr=False, kw_only=True)
    _turns: tuple[_Turns, ...] = field(default=(), repr=False, kw_only=True)

    def gae(
        self, values: ArrayLike, lam: float = 1, critic_lam: float = 1, *, rewards: _gae.Rewards = "end"
    ) -> _gae.Targets:
        """Returns M advantages and M returns, by the rules of the function `gae`. Use them in place of `advantages`.

        values: M numbers: the critic's output at each of the `predictors`.
        lam: The λ of the advantages.
        critic_lam: The λ of the returns.
        rewards: "end" or "turns".
        """
        _gae.check_rewards(rewards)
        if self._critic_problem:
            raise ValueError(self._critic_problem)
        all_values = _gae.as_floats(values)
        if all_values.shape != self.rows.shape:
            raise ValueError(f"the values have the shape {all_values.shape}: pass {len(self.rows)}, one for each term")
        earned: list[Any] = [0.0] * len(self._returns)
        if rewards == "turns":
            earned = [_gae.earned_at(turns.earned, positions) for turns, positions in self._turns_of_terms()]
        found = [
            _gae.of_sequence(np.ones(len(own)), target - before, own, lam, critic_lam)
            for own, target, before in zip(self._by_sequence(all_values), self._returns, earned, strict=True)
        ]
        return _gae.Targets(*map(np.concatenate, zip(*found)))

    def versions(self) -> NDArray[np.int64]:
        """Returns M numbers: the version of the weights that sampled each term, as `token_versions` gives it."""
        return np.concatenate(
            [versions_at(turns.span_start, turns.span_version, at) for turns, at in self._turns_of_terms()]
        )

    def _by_sequence(self, of_terms: NDArray[Any]) -> list[NDArray[Any]]:
        # A pack has all terms of a sequence, side by side and in the order of its tokens.
        return np.split(of_terms, np.flatnonzero(np.diff(self.rows)) + 1)

    def _turns_of_terms(self) -> list[tuple[_Turns, NDArray[np.int64]]]:
        """Returns the turns of each sequence, with the positions of its terms."""
        if not self._turns:
            raise ValueError("this pack does not know its turns: make it with `pack` of this release")
        return list(zip(self._turns, self._by_sequence(self.positions[self.predictors] + 1), strict=True))

    def _parameters(self) -> _sampling.Parameters:
        """Returns the sampling parameters of each term. A pack that `pack` has not made has the plain ones."""
        return _sampling.plain(len(self.targets)) if self._sampled_with is None else self._sampled_with

    def mask(self, window: int | None = None) -> NDArray[np.bool_]:
        """Returns the attention mask, with N × N values. `mask[q, k]` is True if token q sees token k.

        window: The model's sliding window: the most tokens that a token sees. None is no limit.
        """
        index = np.arange(len(self.ids))
        return np.asarray(_sees(index[:, None], index, self.ends, self.positions, window))

    def block_mask(self, device: Any = "cpu", window: int | None = None) -> Any:
        """Returns the same mask as a `BlockMask` of FlexAttention. It needs torch, and no memory for N × N values.

        device: The torch device of the mask.
        window: The model's sliding window: the most tokens that a token sees. None is no limit.
        """
        import torch
        from torch.nn.attention.flex_attention import BlockMask

        size, count = 128, len(self.ids)
        # Kernels read whole blocks. No token sees the padding, whose end is 0.
        ends, positions = (
            torch.as_tensor(np.pad(x, (0, -count % size)), device=device) for x in (self.ends, self.positions)
        )
        starts = torch.arange(0, count, size, device=device)
        used = ((starts <= starts[:, None]) & (starts[:, None] < ends.view(-1, size).amax(1))).int()[None, None]
        return BlockMask.from_kv_blocks(
            used.sum(-1).int(),
            used.argsort(descending=True, stable=True).int(),
            BLOCK_SIZE=size,
            seq_lengths=(count, count),
            mask_mod=lambda batch, head, q, k: _sees(q, k, ends, positions, window),
        )


def _sees(q: Any, k: Any, ends: Any, positions: Any, window: int | None) -> Any:
    ancestor = (k <= q) & (q < ends[k])
    return ancestor if window is None else ancestor & (positions[q] - positions[k] < window)


class _Path(NamedTuple):
    """A row, up to the token that predicts its last trained one."""

    number: int
    row: Row
    ids: NDArray[np.int64]
    trained: NDArray[np.intp]
    arrays: dict[str, Any]
    pictures: list[dict[str, Any]]
    keys: NDArray[np.int64]  # the ids, with a negative number for each different picture in place of its first id


def pack(group: Sequences, max_tokens: int | None = None) -> list[Pack]:
    """Joins the trainable sequences into packs, so that a trainer computes each shared token once. Without trainable sequences, the list is empty.

    Sequences share the ids of an image only if it is the same image. They then share all its ids.

    group: A group, a batch, or a list of groups or of training sequences. Packs take up to 76 bytes for a token, so pack a large batch group by group.
    max_tokens: The most input tokens of a pack. A longer sequence is never truncated, but gets a pack without branches. None gives one pack.
    """
    if max_tokens is not None and max_tokens < 1:
        raise ValueError(f"max_tokens is {max_tokens}: it must be at least 1, or None for no limit")
    rows = viewed(group)
    known: dict[tuple[str, bytes], int] = {}
    paths = [_path(number, row, known) for number, row in enumerate(rows) if trainable(row)]
    parts: list[list[tuple[_Path, int]]] = []
    tokens = 0
    # In sorted order, no earlier path shares more with a path than the one just before it.
    for path in sorted(paths, key=lambda path: path.keys.tobytes()):
        shared = _shared(parts[-1][-1][0], path) if parts else 0
        tokens += len(path.ids) - shared
        if not parts or (max_tokens is not None and tokens > max(max_tokens, len(path.ids))):
            parts.append([])
            shared, tokens = 0, len(path.ids)
        parts[-1].append((path, shared))
    return [_tree(part) for part in parts]


def _path(number: int, row: Row, known: dict[tuple[str, bytes], int]) -> _Path:
    """known has the keys of the pictures of earlier rows. The keys of this row's pictures are added to it."""
    trained = np.flatnonzero(row["loss_mask"])
    if trained[0] == 0:
        raise ValueError(
            f"sequence {number} trains its first token, which no token predicts: pass sequences with their prompts"
        )
    ids = np.array(row["token_ids"][: trained[-1]], np.int64)
    pictures = [entry for entry in row.get("pictures") or () if entry["start"] <= len(ids)]
    keys = ids.copy() if pictures else ids
    for entry in pictures:
        start, end = entry["start"], entry["start"] + entry["length"]
        if any(row["loss_mask"][start:end]):
            raise ValueError(
                f"sequence {number} trains a token of image {entry['sha256']}: if you change the ids of a sequence, move the start of its images too"
            )
        keys[start] = known.setdefault((entry["sha256"], ids[start:end].tobytes()), -1 - len(known))
    return _Path(number, row, ids, trained, arrays(row), pictures, keys)


def _shared(a: _Path, b: _Path) -> int:
    """Counts the first tokens that are the same and went to the same experts: two requests can route one prompt differently."""
    n = min(len(a.ids), len(b.ids))
    n = int(np.append(a.keys[:n] != b.keys[:n], True).argmax())
    mine, other = a.arrays.get("routed_experts"), b.arrays.get("routed_experts")
    if mine is None or other is None:
        return n
    n = int(np.append((mine[:n] != other[:n]).any(axis=(1, 2)), True).argmax())
    # A model takes the pixels of a whole picture, so a branch cannot begin within one.
    return next((entry["start"] for entry in b.pictures if entry["start"] < n < entry["start"] + entry["length"]), n)


def _tree(part: list[tuple[_Path, int]]) -> Pack:
    """Joins sorted paths. Each comes with the number of tokens that it shares with the one before."""
    ids, positions, ends = np.empty((3, sum(len(path.ids) - shared for path, shared in part)), np.int64)
    nodes, count = np.empty(0, np.int64), 0
    terms, pictures = [], []
    for path, shared in part:
        new = np.arange(count, count + len(path.ids) - shared)
        nodes, count = np.append(nodes[:shared], new), count + len(new)
        ids[new], positions[new], ends[nodes] = path.ids[shared:], np.arange(shared, len(path.ids)), count
        pictures += [moved(entry, int(nodes[entry["start"]])) for entry in path.pictures if entry["start"] >= shared]
        row, at = path.row, path.trained
        old, sampled, advantages, weights = np.array(
            [old_logprobs(row), row["logprobs"], row["advantages"], row["weights"]], np.float32
        )[:, at]
        terms.append(
            (
                nodes[at - 1],
                np.array(row["token_ids"], np.int64)[at],
                old,
                advantages,
                weights * np.exp(old - sampled),
                np.full(len(at), path.number),
            )
        )
    predictors, targets, old, advantages, weights, rows = map(np.concatenate, zip(*terms))
    sampling, turns = zip(*(_of_turns(path) for path, _ in part))
    return Pack(
        ids,
        positions,
        ends,
        predictors,
        targets,
        old,
        advantages,
        weights,
        rows,
        _arrays(part),
        pictures,
        _sampled_with=np.concatenate(sampling),
        _returns=tuple(path.row.get("return") or 0.0 for path, _ in part),
        _critic_problem=next(filter(None, (_gae.problem_of(path.row) for path, _ in part)), ""),
        _turns=turns,
    )


def _of_turns(path: _Path) -> tuple[_sampling.Parameters, _Turns]:
    """Returns the sampling parameters of a path's terms, and its turns."""
    row, details = path.row, _sampling.details_of(path.row)
    turns = _Turns(row.get("span_start", [0]), row.get("span_version", [""]), _gae.earned_of(details))
    return _sampling.of_tokens(row, details)[path.trained], turns


def _arrays(part: list[tuple[_Path, int]]) -> dict[str, Any]:
    """Returns an array's entry for each term of the pack, or for each input token if the array covers the prompt."""
    found = [path.arrays for path, _ in part]
    out = {}
    for name in dict.fromkeys(name for of_row in found for name in of_row):
        # Only an array that covers the prompt lacks the last token.
        inputs = any(
            name in of_row and len(of_row[name]) < len(path.row["token_ids"]) for of_row, (path, _) in zip(found, part)
        )
        places = [np.arange(shared, len(path.ids)) if inputs else path.trained for path, shared in part]
        parts = [_taken(of_row.get(name), at) for of_row, at in zip(found, places)]
        if name == "top_logprobs":  # The sequence of a greedy fold has none, and NaN would spoil a masked sum.
            parts = [np.empty((len(at), 0), np.float32) if one is None else one for one, at in zip(parts, places)]
        out[name] = _joined(parts, [len(at) for at in places])
    return out


def _taken(array: Any, at: NDArray[Any]) -> Any:
    if array is None:
        return None
    return array.take(at) if isinstance(array, Sets) else array[at]
