"""The plug-in for slime's train.py. focus.yaml has the line `focus_job: job.yaml`.

--rollout-function-path focus_rollouts.plugins.slime.generate_rollout
--custom-reward-post-process-path focus_rollouts.trainers.slime_advantages
--custom-config-path focus.yaml
"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from typing import Any

from . import _releases

with _releases.checked(_releases.SLIME):
    from slime.rollout.base_types import RolloutFnEvalOutput, RolloutFnTrainOutput
    from slime.utils.arguments import get_slime_extra_args_provider
    from slime.utils.data import _build_messages, read_file
    from slime.utils.processing_utils import load_processor
    from slime.utils.types import Sample as SlimeSample

from ._releases import Names
from ._slime.flags import defaults_of
from ._slime.rounds import Rounds, rounds_of
from ._slime.rules import OF_AN_EVALUATION
from ._slime.slime import Slime, close_with, first_version, train_fully_async
from ._slime.trainer import Imported

_HOOKS = [
    Names("slime.rollout.base_types", ["RolloutFnTrainOutput(samples, metrics)", "RolloutFnEvalOutput(data, metrics)"]),
    Names("slime.utils.eval_config.EvalDatasetConfig", OF_AN_EVALUATION.split()),
    Names("slime.data.data_source.DataSource", ["get_samples"]),
    Names("slime.data.batch_builder.BatchBuilder", ["_post_process_rewards"]),
    Names("slime.ray.rollout.RolloutManager", ["pause_rollout_admission", "resume_rollout_admission"]),
]


def generate_rollout(args: Any, rollout_id: int, data_source: Any, evaluation: bool = False) -> Any:
    """Generates one round of training, or the datasets of an evaluation, on slime's engines. slime calls it.

    args: slime's settings. focus reads `focus_job`, and optionally `focus_set`, `focus_out`, `focus_program` and `focus_workers`.
    rollout_id: The number of the round.
    data_source: slime's source of prompts.
    evaluation: Whether this is an evaluation.
    """
    rounds = _rounds(args, rollout_id, is_evaluation=evaluation)
    close_with(data_source)
    return rounds.evaluate(rollout_id) if evaluation else rounds.train(rollout_id, data_source)


def generate_rollout_fully_async(args: Any, rollout_id: int, data_source: Any, evaluation: bool = False) -> Any:
    """Replaces slime's function of this name. A round takes the groups that end first, and the others go on while slime trains.

    args, rollout_id, data_source, evaluation: As for `generate_rollout`.
    """
    rounds = _rounds(args, rollout_id, is_evaluation=evaluation)
    close_with(data_source)
    return rounds.evaluate(rollout_id) if evaluation else train_fully_async(rounds, rollout_id, data_source)


def _rounds(args: Any, number: int, *, is_evaluation: bool) -> Rounds:
    def make() -> Rounds:
        parser = get_slime_extra_args_provider()(argparse.ArgumentParser())
        trainer = _InstalledSlime(args, defaults_of(parser))
        trainer.require()
        return Rounds(trainer, first_version(args, number, is_evaluation=is_evaluation))

    # slime's rollout manager outlives a failed training, and gets new arguments from the next one.
    return rounds_of(id(args), make)


class _InstalledSlime(Slime):
    imported = Imported(
        SlimeSample, RolloutFnTrainOutput, RolloutFnEvalOutput, read_file, _build_messages, load_processor
    )

    def uses(self) -> Sequence[Names]:
        return [*super().uses(), *_HOOKS]
