"""Gives SkyRL's loss the rules of `_updates`. SkyRL itself deals whole groups to its updates, in their order."""

from __future__ import annotations

import itertools
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from ...credit import CreditWarning
from .._jobfile import JobFile
from .._player import Player
from .._settings import divisor_of_trees
from .._updates import Part, by_rollout, by_weight, count_as_groups, count_rollouts

if TYPE_CHECKING:
    from skyrl.train.config import SkyRLTrainConfig


def parts_of(output: Mapping[str, Any]) -> list[Part]:
    """Returns a `Part` for each sequence in the generator's output.

    A sequence whose mask SkyRL's filters have cleared gets the weight 0.
    """
    rows = zip(output["trajectory_ids"], output["loss_masks"], output["focus_weights"], strict=True)
    return [
        Part(name.instance_id, name.repetition_id, sum(mask), weight if any(mask) else 0.0)
        for name, mask, weight in rows
    ]


def factors(cfg: SkyRLTrainConfig, file: JobFile, update: Sequence[Part]) -> list[float]:
    """Returns a factor for the policy loss of each sequence of an update.

    Without folds or trees, the factor of each trained sequence is 1.
    """
    reduction = cfg.trainer.algorithm.loss_reduction
    if reduction == "prompt_mean":
        groups = itertools.groupby(update, lambda part: part.group)
        return [factor for _, group in groups for factor in by_weight(list(group))]
    rollouts = count_as_groups(update, cfg.generator.n_samples_per_prompt) if file.tree else count_rollouts(update)
    per_rollout = len(update) / rollouts  # the next two reductions divide by the number of sequences
    if reduction == "seq_mean_token_sum_norm":
        return [per_rollout] * len(update)
    if reduction == "sequence_mean":
        return [per_rollout * share for share in by_rollout(update)]
    return by_weight(update)


def warn_of_divisor(cfg: SkyRLTrainConfig, player: Player) -> None:
    reduction = cfg.trainer.algorithm.loss_reduction
    if reduction == "seq_mean_token_sum_norm":  # sequence_mean is refused for trees
        text = divisor_of_trees(f"trainer.algorithm.loss_reduction={reduction}", "generator.n_samples_per_prompt")
        player.warn("loss-unweighted", text, CreditWarning)


def warn_of_penalties(cfg: SkyRLTrainConfig, player: Player) -> None:
    """Warns if the loss has a KL or entropy term.

    SkyRL's workers average these terms themselves, and take no weights for them.
    """
    algorithm = cfg.trainer.algorithm
    terms = {
        "use_kl_loss": algorithm.use_kl_loss and algorithm.kl_loss_coef,
        "use_entropy_loss": algorithm.use_entropy_loss and algorithm.entropy_loss_coef,
        "policy_loss_type=kl_cov": algorithm.policy_loss_type == "kl_cov",
    }
    if used := " and ".join(f"trainer.algorithm.{name}" for name, value in terms.items() if value):
        player.warn(
            "loss-unweighted",
            f"in the term of {used}, SkyRL counts each training sequence as a rollout and ignores the weights of a tree: "
            "switch it off when you compare runs with and without folds or trees",
            CreditWarning,
        )
