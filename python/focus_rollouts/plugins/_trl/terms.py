"""Gives each term of TRL's loss the averaging of `_updates`, in a batch with folds or trees. TRL still computes the terms.

The advantages carry the weights of tokens only to the policy gradient. TRL's mask cannot carry them to the other terms,
because it also multiplies the logarithms of importance ratios. So KL gets them with its coefficient, and the entropy
bonus with the gradient of the entropies.
"""

from __future__ import annotations

import contextlib
import dataclasses
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

import torch

from .._samples import Sample
from .._updates import Part, by_rollout
from .internals import Internals
from .width import Scores

if TYPE_CHECKING:
    from trl import GRPOTrainer

_MEANS_WITHIN_ROWS = ("grpo", "sapo")


def parts_of(samples: Sequence[Sample]) -> list[Part]:
    return [Part(s.group, s.number, s.trained, s.weight) for s in samples]


@dataclasses.dataclass(frozen=True)
class Factors:
    """The factors for the terms of the loss in one forward pass. The weights of the tokens apply in addition."""

    rows: list[float]  # The factor of each sequence, for the policy gradient and the KL term.
    entropy: float
    balance: float  # The factor of the load-balancing loss.
    # True if factors or weights change the KL term in any pass of the run of steps. So it is the same on all ranks.
    changes_kl: bool


class Averaging:
    """Computes the factors that turn TRL's means within forward passes into means over a run of steps.

    A run has gcd(steps_per_generation, gradient_accumulation_steps) steps, so all of them belong to one update.
    rows: the training sequences of the run.
    steps: the number of steps of the run, summed over the ranks.
    """

    def __init__(self, rows: Sequence[Sample], steps: int, loss_type: str) -> None:
        self._loss_type = loss_type
        self._weight_of_a_step = sum(s.weight for s in rows) / steps
        self._within_rollout = dict(zip(map(id, rows), by_rollout(parts_of(rows))))
        self._changes_kl = loss_type in (*_MEANS_WITHIN_ROWS, "bnpo") or any(s.weights is not None for s in rows)

    def factors(self, rows: Sequence[Sample], share: float, passes: int) -> Factors:
        """Returns the factors for one forward pass, in a step that has `passes` of them.

        share: the factor of the pass's whole loss.
        """
        tokens = sum(s.trained for s in rows)
        # `of_mean` turns a mean over the pass into its part of the mean over the run. Passes are sorted by length, so
        # without this factor a token of short notes would count many times as much as a token of a long conversation.
        of_mean = tokens / (self._weight_of_a_step * share) if tokens and self._weight_of_a_step else 0.0
        if self._loss_type in _MEANS_WITHIN_ROWS:
            # A sequence that only pads the pass is in no rollout, and gets the factor 0.
            of_rows = [self._within_rollout.get(id(s), 0.0) for s in rows]
        else:
            of_rows = [of_mean if self._loss_type == "bnpo" else 1.0] * len(rows)
        balance = 1 / (passes * share) if share else 0.0
        return Factors(of_rows, of_mean, balance, self._changes_kl)


class _Beta(float):
    """TRL's coefficient of the KL term, which also applies the tokens' weights when TRL multiplies the term by it.

    It must stay a number, because TRL compares it with 0.
    """

    weights: torch.Tensor
    applied = False

    def __mul__(self, kl: Any) -> Any:
        if getattr(kl, "shape", None) != self.weights.shape:
            return float(self) * kl
        self.applied = True
        return float(self) * self.weights * kl


class Terms:
    """Applies the factors and weights of a pass, during one computation of its loss."""

    def __init__(self, trainer: GRPOTrainer, part: dict[str, Any]) -> None:
        self._trainer = trainer
        self._factors: Factors = part["factors"]
        self._mask = part["tool_mask"]
        weights = torch.ones(self._mask.shape)
        for number, row in enumerate(part["samples"]):
            if row.weights is not None:
                weights[number, : len(row.weights)] = torch.tensor(row.weights)
        self._weights = weights.to(self._mask.device)
        of_rows = torch.tensor(self._factors.rows, device=self._mask.device)[:, None]
        self.advantages = of_rows * part["advantages"]
        self._beta = _Beta(trainer.beta)
        self._beta.weights = of_rows * self._weights
        self._weighed_entropy = False

    @contextlib.contextmanager
    def weighing_kl(self) -> Iterator[None]:
        usual = self._trainer.beta
        self._trainer.beta = self._beta
        try:
            yield
        finally:
            if self._trainer.beta is self._beta:  # The loss of a subclass may have set a new `beta`, which then stays.
                self._trainer.beta = usual

    def weighted(self, scores: Scores) -> Scores:
        """Applies the factors and weights to the gradients of the entropies and of the load-balancing loss.

        Their values stay the same, because TRL also logs them and chooses tokens by their entropy.
        """
        logprobs, entropies, balance = scores
        if entropies is not None and Internals(self._trainer).has_entropy_bonus:
            if self._trainer.use_adaptive_entropy and self._trainer.model.training:
                self._weigh_measured_entropy(entropies.detach())
            entropies = _with_gradient_times(entropies, self._factors.entropy * self._weights)
            self._weighed_entropy = True
        if balance is not None:
            balance = _with_gradient_times(balance, self._factors.balance)
        return logprobs, entropies, balance

    def missed(self) -> list[str]:
        """Returns the names of the terms that the loss has computed without their weights.

        That can happen in the loss of a subclass.
        """
        terms = {
            "KL": self._beta and self._factors.changes_kl and not self._beta.applied,
            "the entropy bonus": Internals(self._trainer).has_entropy_bonus and not self._weighed_entropy,
        }
        return [name for name, missed in terms.items() if missed]

    def _weigh_measured_entropy(self, entropies: torch.Tensor) -> None:
        """Applies the tokens' weights to the mean entropy that TRL compares with `entropy_target`.

        TRL itself adds each token once to the sums for that mean, so this method adds the rest of each weight.
        """
        mask = self._mask
        if self._trainer.top_entropy_quantile < 1:
            mask = self._trainer.get_high_entropy_mask(entropies, mask, 1 - self._trainer.top_entropy_quantile)
        further = (self._weights - 1) * mask
        sums = torch.stack([(entropies * further).sum(), further.sum()])
        trl = Internals(self._trainer)
        trl.entropy_sums = sums if trl.entropy_sums is None else trl.entropy_sums + sums


def _with_gradient_times(values: torch.Tensor, factor: torch.Tensor | float) -> torch.Tensor:
    return values.detach() + factor * (values - values.detach())
