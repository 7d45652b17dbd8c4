"""Advantages and value targets for a trainer with a critic, also if a rollout has several training sequences."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np
from numpy.typing import ArrayLike

from ._rows import _gae
from ._rows._gae import Rewards, Targets
from ._rows._group import Sequences, viewed
from ._rows._sampling import details_of
from .row import Row, trainable


def gae(
    rows: Sequences,
    values: Iterable[ArrayLike | None],
    lam: float = 1,
    critic_lam: float = 1,
    *,
    rewards: Rewards = "end",
) -> list[Targets | None]:
    """Returns the pair `(advantages, returns)` for each sequence, or None for one that is not `trainable`.

    Both are NumPy arrays of T numbers, laid out like `logprobs`, with 0 for a token that is not trained. The advantages
    are not whitened. GAE runs over the trained tokens within each sequence, with γ = 1, and ends in that sequence's
    `return`. No value passes between sequences.

    It raises `ValueError` for a job that a critic cannot train, such as a tree.

    rows: Training sequences in any order, or a batch or groups, whose sequences count in one flat list.
    values: T numbers for each trainable sequence, which may be a tensor of torch. `values[i][t]` is the critic's output at token t − 1 of sequence i.
    lam: The λ of the advantages. With 1, they are unbiased with any critic.
    critic_lam: The λ of the returns, which the critic learns.
    rewards: With "end", each token's target is `return`. With "turns", it is `return` less the rewards and penalties that had counted before the token's turn, so the critic learns what is still to come.
    """
    _gae.check_lambdas(lam, critic_lam)
    _gae.check_rewards(rewards)
    try:
        sequences = viewed(rows)
    except TypeError:
        raise TypeError(
            "gae takes a list of training sequences, a group or a batch. A pack has its own method `gae`"
        ) from None
    of_sequences = list(values)
    if len(sequences) != len(of_sequences):
        raise ValueError(
            f"there are {len(sequences)} sequences and {len(of_sequences)} lists of values: "
            "pass one for each sequence, or None for one that is not trainable"
        )
    found = []
    for number, (row, own) in enumerate(zip(sequences, of_sequences)):
        try:
            found.append(_of_row(row, own, lam, critic_lam, rewards))
        except ValueError as error:
            raise ValueError(f"sequence {number}: {error}") from None
    return found


def _of_row(row: Row, values: ArrayLike | None, lam: float, critic_lam: float, rewards: Rewards) -> Targets | None:
    if problem := _gae.problem_of(row):
        raise ValueError(problem)
    if not trainable(row):
        return None
    if values is None:
        raise ValueError("it is trainable, so its values cannot be None")
    assert row["return"] is not None  # `problem_of` has checked it
    trained = np.flatnonzero(row["loss_mask"])
    earned = _gae.earned_at(_gae.earned_of(details_of(row)), trained) if rewards == "turns" else 0.0
    return _gae.of_sequence(row["loss_mask"], row["return"] - earned, values, lam, critic_lam)
