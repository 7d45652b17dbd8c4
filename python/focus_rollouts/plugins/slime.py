"""The plug-in for slime's train.py and train_async.py. focus.yaml has the line `focus_job: job.yaml`.

--rollout-function-path focus_rollouts.plugins.slime.generate_rollout
--custom-reward-post-process-path focus_rollouts.trainers.slime_advantages
--custom-config-path focus.yaml
"""

from __future__ import annotations

from typing import Any

from . import _releases

with _releases.checked(_releases.SLIME):
    from slime.rollout.base_types import RolloutFnEvalOutput, RolloutFnTrainOutput
    from slime.utils.data import _build_messages, read_file
    from slime.utils.processing_utils import load_processor
    from slime.utils.types import Sample as SlimeSample

from ._jobfile import JobFile
from ._slime.rounds import rounds_of
from ._slime.settings import TABLE, follow
from ._slime.trainer import Imported, Limits, Trainer


def generate_rollout(args: Any, rollout_id: int, data_source: Any, evaluation: bool = False) -> Any:
    """Generates one round of training, or the datasets of an evaluation, on slime's engines. slime calls it.

    args: slime's settings. focus reads `focus_job`, and optionally `focus_set`, `focus_out`, `focus_program` and `focus_workers`.
    rollout_id: The number of the round.
    data_source: slime's source of prompts.
    evaluation: Whether this is an evaluation.
    """
    rounds = rounds_of(args, _Slime)
    return rounds.evaluate(rollout_id) if evaluation else rounds.train(rollout_id, data_source)


def generate_rollout_fully_async(args: Any, rollout_id: int, data_source: Any, evaluation: bool = False) -> Any:
    """Replaces slime's function of this name. A round takes the groups that end first, and the others go on.

    args, rollout_id, data_source, evaluation: As for `generate_rollout`.
    """
    rounds = rounds_of(args, _Slime)
    return rounds.evaluate(rollout_id) if evaluation else rounds.train_fully_async(rollout_id, data_source)


class _Slime(Trainer):
    name = "slime"
    releases = _releases.SLIME
    imported = Imported(
        SlimeSample, RolloutFnTrainOutput, RolloutFnEvalOutput, read_file, _build_messages, load_processor
    )

    def follow(self, file: JobFile) -> dict[str, object]:
        return follow(self.args, file, TABLE.flags_of(self.args))

    def limits(self, engine_count: int) -> Limits:
        # slime lets this many rollouts play at the same time. It trains each group, however stale it is.
        rollouts = self.args.sglang_server_concurrency * engine_count
        return Limits(open_groups=max(1, rollouts // self.args.n_samples_per_prompt))
