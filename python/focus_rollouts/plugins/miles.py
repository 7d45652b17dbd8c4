"""The plug-in for miles' train.py and train_async.py. focus.yaml has the line `focus_job: job.yaml`.

--rollout-function-path focus_rollouts.plugins.miles.generate_rollout
--custom-reward-post-process-path focus_rollouts.trainers.slime_advantages
--custom-config-path focus.yaml
"""

from __future__ import annotations

from typing import Any

from . import _releases

with _releases.checked(_releases.MILES):
    from miles.rollout.base_types import RolloutFnEvalOutput, RolloutFnTrainOutput
    from miles.utils.data import _build_messages, read_file
    from miles.utils.processing_utils import load_processor
    from miles.utils.types import Sample as MilesSample

from ._miles.trainer import Miles
from ._slime.rounds import rounds_of
from ._slime.trainer import Imported


def generate_rollout(args: Any, rollout_id: int, data_source: Any, evaluation: bool = False) -> Any:
    """Generates one round of training, or the datasets of an evaluation, on miles' engines. miles calls it.

    args: miles' settings. focus reads `focus_job`, and optionally `focus_set`, `focus_out`, `focus_program` and `focus_workers`.
    rollout_id: The number of the round.
    data_source: miles' source of prompts.
    evaluation: Whether this is an evaluation.
    """
    rounds = rounds_of(args, _InstalledMiles)
    return rounds.evaluate(rollout_id) if evaluation else rounds.train(rollout_id, data_source)


def generate_rollout_fully_async(args: Any, rollout_id: int, data_source: Any, evaluation: bool = False) -> Any:
    """Replaces miles' flag `--fully-async`. A round takes the groups that end first, and the others go on.

    args, rollout_id, data_source, evaluation: As for `generate_rollout`.
    """
    rounds = rounds_of(args, _InstalledMiles)
    return rounds.evaluate(rollout_id) if evaluation else rounds.train_fully_async(rollout_id, data_source)


class _InstalledMiles(Miles):
    imported = Imported(
        MilesSample, RolloutFnTrainOutput, RolloutFnEvalOutput, read_file, _build_messages, load_processor
    )
