"""Lets verl's workers train on packs, from the trainer's process. `workers` is the other side.

verl starts its workers before it loads the plug-in, and a machine that only trains need not have focus. So the workers
get a small function, which imports the rest if it can.
"""

from __future__ import annotations

import collections
import importlib
from typing import TYPE_CHECKING, Any

from .._costs import Estimate
from .._player import Player
from .settings import OTHER_HOOKS, bound_to_micro_batches

if TYPE_CHECKING:
    from verl.single_controller.ray import RayWorkerGroup
    from verl.trainer.ppo.v1.trainer_base import PPOTrainer

_PACKAGE = "focus_rollouts"
_NAMES = {"actor": "verl's actor", "ref": "verl's reference model", "critic": "verl's critic"}


class Packs:
    """Knows which of verl's models train on packs, and says once why another one does not."""

    def __init__(self, player: Player) -> None:
        self._player = player
        self._groups: list[RayWorkerGroup] = []
        self.estimate: Estimate | None = None  # That of the actor, for as long as it may pack.
        self.has_begun = False  # True if the actor could pack at the start.

    def start(self, trainer: PPOTrainer) -> None:
        """Switches packs on in each model that can read them on all its ranks."""
        found = (getattr(trainer, name, None) for name in ("actor_rollout_wg", "ref_policy_wg", "critic_wg"))
        groups = list({id(group): group for group in found if group is not None}.values())
        if reason := bound_to_micro_batches(trainer.config):
            self._tell("verl", reason)
            return
        # A rank that packs would wait forever for one that does not, so all answer before any begins.
        answers = _ask(groups, "obstacles")
        if reason := next((answer for answer in answers if isinstance(answer, str)), ""):
            self._tell("verl", reason)
            return
        obstacles = {role: reason for answer in answers for role, reason in answer.items() if reason}
        for role, reason in obstacles.items():
            self._tell(_NAMES[role], reason)
        self._groups = groups
        _ask(groups, "start", _NAMES.keys() - obstacles.keys())
        self.take_metrics()
        self.has_begun = self.estimate is not None

    def take_metrics(self) -> dict[str, int]:
        """Returns the tokens that each model has computed since the last call, beside those of its sequences."""
        metrics: collections.Counter[str] = collections.Counter()
        for answer in _ask(self._groups, "reports"):
            for role, report in answer.items():
                if report.reason:
                    self._tell(_NAMES[role], report.reason)
                if role == "actor":
                    self.estimate = None if report.reason else report.estimate
                metrics[f"focus/packs/{role}/computed_tokens"] += report.computed_tokens
                metrics[f"focus/packs/{role}/sequence_tokens"] += report.sequence_tokens
        return dict(metrics)

    def _tell(self, who: str, reason: str) -> None:
        self._player.warn("packs-off", f"{who} computes single sequences, because {reason}")


def _ask(groups: list[RayWorkerGroup], request: str, *args: object) -> list[Any]:
    """Calls a function of the module `workers` in each worker. A worker that cannot answers with the reason."""
    version = importlib.import_module(_PACKAGE).__version__

    def answer(worker: object) -> object:  # Ray sends an inner function by value.
        try:
            own = importlib.import_module(_PACKAGE).__version__
            if own != version:
                return f"a worker has focus {own}, and the trainer has {version}: install the same on all machines"
            function = getattr(importlib.import_module(f"{_PACKAGE}.plugins._verl.workers"), request)
        except (ImportError, AttributeError) as error:
            return f"a worker cannot load focus ({error}): install it on all machines"
        return function(worker, *args)

    if not all(hasattr(group, "execute_all_sync") for group in groups):
        return [OTHER_HOOKS]
    return [one for group in groups for one in group.execute_all_sync("execute_with_func_generator", answer)]
