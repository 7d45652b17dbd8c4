"""Generalised advantage estimation (GAE, arXiv 1506.02438) within one training sequence, with γ = 1.

No value passes between the sequences of a rollout. After a fold, a critic cannot tell false notes from true ones, so
its value there would reward notes that only look good. Within a sequence the context only grows, and hides nothing.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Literal, NamedTuple, get_args

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ..row import Row, trainable

# A critic replaces the baseline of these estimators. Any other has a signal of its own, which would vanish.
_REPLACEABLE = ("critic", "chain.grpo", "chain.drgrpo", "chain.rloo")

Rewards = Literal["end", "turns"]
"""When a critic counts the rewards: all at the end of the rollout, or each at its turn."""


class Targets(NamedTuple):
    """What a critic's values give for the same tokens. Both arrays are 0 for a token that is not trained.

    advantages: What multiplies the gradient of each token's logprob. They are not whitened.
    returns: What the critic should have said before each token.
    """

    advantages: NDArray[np.float64]
    returns: NDArray[np.float64]


class Earned(NamedTuple):
    """The part of `return` that had counted before the turns of a sequence. Each sum holds from its start to the next."""

    starts: list[int]
    sums: list[float]


def earned_of(details: Mapping[str, Any]) -> Earned | None:
    """Reads the parsed `info` of a sequence. It is None if that does not say what had counted."""
    sums = details.get("volatile", {}).get("earned")
    return Earned([turn["at"] for turn in details["turns"][: len(sums)]], sums) if sums else None


def earned_at(earned: Earned | None, positions: NDArray[np.int64]) -> NDArray[np.float64]:
    """Returns what had counted before the turn of each of these sampled tokens."""
    if earned is None:
        # The rewards in `info.turns` would not do. They say neither whether they counted, nor in which order the
        # sequences of a rollout were sampled.
        raise ValueError(
            "its `info` does not say what had counted before each turn, as in runs of releases before 0.9.0: "
            'pass rewards="end", or run the job again with --reuse'
        )
    return np.array([0.0, *earned.sums])[np.searchsorted(earned.starts, positions, "right")]


def of_sequence(
    mask: ArrayLike, target: float | NDArray[np.float64], values: ArrayLike, lam: float, critic_lam: float
) -> Targets:
    """Returns the targets of one sequence. Each trained token is one step.

    target: what is still to come at each trained token, or one number for all.
    values: for each entry of `mask`, the critic's output before that token is chosen.
    """
    check_lambdas(lam, critic_lam)
    trained, all_values = np.asarray(mask, np.bool_), as_floats(values)
    if all_values.shape != trained.shape:
        raise ValueError(f"the values have the shape {all_values.shape}: pass {len(trained)}, one for each token")
    own = all_values[trained]
    if not np.isfinite(own).all():
        raise ValueError("the value of a trained token is not a finite number: the critic may have diverged")
    # The reward of a step is the difference between its target and the next one.
    errors = np.diff(own - target, append=0.0)
    advantages, returns = np.zeros((2, len(trained)))
    advantages[trained] = _discounted_sums(errors, lam)
    returns[trained] = own + _discounted_sums(errors, critic_lam)
    return Targets(advantages, returns)


def as_floats(values: ArrayLike) -> NDArray[np.float64]:
    """Also takes a tensor of torch that NumPy cannot read: one with gradients, on a GPU or in bfloat16."""
    if hasattr(values, "detach"):
        values = values.detach().cpu().double()
    return np.asarray(values, np.float64)


def check_lambdas(lam: float, critic_lam: float) -> None:
    for name, value in (("lam", lam), ("critic_lam", critic_lam)):
        if not 0 <= value <= 1:
            raise ValueError(f"{name} is {value}: it must be from 0 to 1")


def check_rewards(rewards: Rewards) -> None:
    if rewards not in get_args(Rewards):
        raise ValueError(f'rewards is {rewards!r}: it must be "end" or "turns"')


def _discounted_sums(errors: NDArray[np.float64], lam: float) -> NDArray[np.float64]:
    """Returns for each step its own error, plus `lam` times that sum of the next step."""
    sums, reach = errors.copy(), 1
    while reach < len(sums):  # each sum has the errors of `reach` steps
        sums[:-reach] += lam**reach * sums[reach:]
        reach *= 2
    return sums


def problem_of(row: Row) -> str:
    """Says why a critic would learn wrongly from this sequence, and what to write. It is empty if nothing is wrong."""
    if "method" not in row:
        return "it lacks the key `method`, so its job is unknown: take the sequences from a `Job` or a `Run`"
    method = row["method"]
    if method["search"] != "group":
        return "a critic cannot train on a tree: write `search: {kind: group, size: 1}`"
    if method.get("proposal") or row["anchor_logprobs"]:
        return "a critic would learn the values of the proposal: remove search.proposal"
    if row["outcome_adaptive"]:
        return "a critic needs groups of a fixed size: remove search.pilot and search.until_spread"
    if method["estimator"] not in _REPLACEABLE:
        return f"a critic would replace the advantage estimator {method['estimator']}: write `credit: critic`"
    if method["overlong"] == "soft":
        return "`return` lacks the penalty of credit.overlong: soft: subtract it in your reward"
    if method.get("drop_zero_spread"):
        return "a critic also needs the groups with equal rewards: remove credit.drop_zero_spread"
    if method.get("singleton") == "drop":
        return "a critic also trains a group of one: remove credit.singleton"
    if row["return"] is None and trainable(row):
        return "it has advantages but no `return`: set that, or leave the sequence out"
    return ""
