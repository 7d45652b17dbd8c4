"""Refuses the batches for which miles would break the rules of `_updates`.

miles has two ways to divide a batch. Its schedule deals whole rollouts to updates, as slime's does. Its older split
counts training sequences, so folds would add updates and divide rollouts among them.
"""

from __future__ import annotations

from argparse import Namespace

from .._settings import PART_OF_A_ROLLOUT

_ADVICE = "train without that, or use a job without folds and sub-agents that has `policy.history: keep`"


def split_problems(args: Namespace, *, has_parts: bool, has_pictures: bool) -> dict[str, object]:
    """Returns the problems of a batch, for `refuse`.

    has_parts: says that a rollout has several training sequences.
    """
    # The ranks of --indep-dp change when one fails, so no padding fits all their numbers.
    ranks_change = {
        f"with --indep-dp, miles cannot always divide a batch in which {PART_OF_A_ROLLOUT}: {_ADVICE}": args.indep_dp
        and has_parts
    }
    causes = {
        # These backends take the older split on some machines and layouts, which a rollout function cannot see.
        f"--train-backend {args.train_backend}": args.train_backend != "megatron",
        "images": has_pictures,
    }
    cause = " and ".join(name for name, holds in causes.items() if holds)
    if not cause:
        return ranks_change | (_partial_step_problems(args) if has_parts else {})
    # miles cuts off the rest of a batch only if its samples do not name their rollouts.
    return {
        f"with {cause}, miles can count each training sequence as a rollout, but {PART_OF_A_ROLLOUT}: "
        f"{_ADVICE}": has_parts,
        f"with {cause}, miles needs whole updates: make --global-batch-size divide "
        "--rollout-batch-size times --n-samples-per-prompt": _rest(args),
    }


def _partial_step_problems(args: Namespace) -> dict[str, object]:
    """miles trains the rest of a batch only if that has a sequence for each rank, so folds could add an update."""
    if not args.allow_partial_train_step:
        return {}
    return {
        "with --allow-partial-train-step, folds would decide whether the last update happens: remove it, "
        "or leave that update at least one rollout for each GPU": 0 < _rest(args) < args.world_size
    }


def _rest(args: Namespace) -> int:
    """Returns the number of a batch's rollouts that do not fill an update."""
    return int(args.rollout_batch_size * args.n_samples_per_prompt % args.global_batch_size)
