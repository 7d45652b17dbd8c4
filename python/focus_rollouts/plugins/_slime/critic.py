"""The rules for --advantage-estimator ppo, with which slime and miles train a critic.

`trainers.slime_advantages` then gives the trainer each sequence's `return` as that sequence's reward. miles' own GAE
has the rule of `focus_rollouts.gae`. slime's treats observations as actions, so its hook must replace it.
"""

from __future__ import annotations

import pathlib
from argparse import Namespace
from typing import Any

from .._jobfile import JobFile

SETTING = "--advantage-estimator ppo"
GAE = "focus_rollouts.trainers.slime_gae"


def has_critic(args: Namespace) -> bool:
    return bool(args.advantage_estimator == "ppo")


def follow(args: Namespace, file: JobFile) -> dict[str, object]:
    """Gives the job the setting for the trainer's critic, if it has one. Returns the problems, for `refuse`."""
    if not has_critic(args):
        no_effect = f"--lambd would have no effect without a critic: remove it, or set {SETTING}"
        return file.without_critic(f"set {SETTING}") | {no_effect: args.lambd not in (None, 1)}
    filters = "reward_nonzero_std" in (args.dynamic_sampling_filter_path or "")
    return file.follow_critic(SETTING) | {
        "with --kl-coef, a sequence would miss the KL of its rollout's later ones: use --use-kl-loss": args.kl_coef,
        "a critic also learns from groups with equal rewards: remove --dynamic-sampling-filter-path": filters,
        f"--lambd is {args.lambd}: it must be from 0 to 1": not 0 <= args.lambd <= 1,
    }


def hook_problems(args: Namespace) -> dict[str, object]:
    """Returns the problems if slime's own GAE would give other numbers than `focus_rollouts.gae`."""
    flag = f"--custom-advantage-function-path {GAE}"
    if not has_critic(args):
        return {f"{flag} needs a critic: remove it, or set {SETTING}": args.custom_advantage_function_path == GAE}
    path = args.megatron_config_path
    actor, critic = (vars(args) | _overrides(path, role) for role in ("actor", "critic"))
    lacks_hook = actor["custom_advantage_function_path"] != GAE
    discounts = float(actor["gamma"]) != 1 or float(critic["gamma"]) != 1
    # With that file, slime removes the critic's hook. Only at λ = 1 does it not matter which tokens are steps.
    skips_hook = path and float(critic["lambd"]) != 1
    return {
        f"slime's own GAE treats the tokens of observations as actions: add {flag}": lacks_hook,
        f"a critic cannot discount across folds: remove `gamma` from {path}": path and discounts,
        f"slime gives the critic of {path} no hook for advantages: add `lambd: 1` to its overrides there": skips_hook,
    }


def _overrides(path: str | None, role: str) -> dict[str, Any]:
    """Returns the flags that the file of --megatron-config-path changes for the actor or the critic."""
    if not path:
        return {}
    import yaml

    entries = yaml.safe_load(pathlib.Path(path).read_text(encoding="utf-8"))["megatron"]
    own: dict[str, Any] = next((entry for entry in entries if entry.get("role") == role), {})
    return dict(own.get("overrides") or own.get("args") or {})
