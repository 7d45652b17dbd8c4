"""Advantages and value targets for a trainer with a critic, also if a rollout has several training sequences."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from numpy.typing import ArrayLike

from ._rows._gae import Targets, check_lambdas, of_sequence, problem_of
from .row import Row, trainable


def gae(
    rows: Iterable[Row], values: Iterable[ArrayLike | None], lam: float = 1, critic_lam: float = 1
) -> list[Targets | None]:
    """Returns the pair `(advantages, returns)` for each sequence, or None for one that is not `trainable`.

    Both are NumPy arrays of T numbers, laid out like `logprobs`, with 0 for a token that is not trained. The advantages
    are not whitened. GAE runs over the trained tokens within each sequence, with γ = 1, and ends in that sequence's
    `return`. No value passes between sequences.

    It raises `ValueError` for a job that a critic cannot train, such as a tree.

    rows: Training sequences, in any order.
    values: T numbers for each trainable sequence, which may be a tensor of torch. `values[i][t]` is the critic's output at token t − 1 of sequence i.
    lam: The λ of the advantages. With 1, they are unbiased with any critic.
    critic_lam: The λ of the returns, which the critic learns.
    """
    check_lambdas(lam, critic_lam)
    sequences, of_sequences = list(rows), list(values)
    if not all(isinstance(row, Mapping) for row in sequences):
        raise TypeError("gae takes a list of training sequences, such as one group. A pack has its own method `gae`")
    if len(sequences) != len(of_sequences):
        raise ValueError(
            f"there are {len(sequences)} sequences and {len(of_sequences)} lists of values: "
            "pass one for each sequence, or None for one that is not trainable"
        )
    found = []
    for number, (row, own) in enumerate(zip(sequences, of_sequences)):
        try:
            found.append(_of_row(row, own, lam, critic_lam))
        except ValueError as error:
            raise ValueError(f"sequence {number}: {error}") from None
    return found


def _of_row(row: Row, values: ArrayLike | None, lam: float, critic_lam: float) -> Targets | None:
    if problem := problem_of(row):
        raise ValueError(problem)
    if not trainable(row):
        return None
    if values is None:
        raise ValueError("it is trainable, so its values cannot be None")
    assert row["return"] is not None  # `problem_of` has checked it
    return of_sequence(row["loss_mask"], row["return"], values, lam, critic_lam)
