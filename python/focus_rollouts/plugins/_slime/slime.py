"""What slime does in another way than its fork miles. This module works without slime."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np

from ..._rows import _top
from ..._rows._replay import for_slime
from .. import _releases
from .._jobfile import JobFile
from .._releases import Names
from .._samples import Sample
from . import rules, updates
from .rounds import Rounds, close_all
from .settings import follow
from .trainer import Limits, Trainer

READ = f"""{rules.READ}
    actor_num_gpus_per_node actor_num_nodes custom_advantage_function_path gamma megatron_config_path offload_rollout
    pg_loss_type rollout_external_engine_addrs score_centering_top_k sglang_server_concurrency skip_eval_before_train
    use_score_centering rollout_max_context_len eval_max_context_len
""".split()
_MASK = ["rollout_top_p_token_ids", "rollout_top_p_token_offsets", "rollout_top_p_log_probs"]
# slime pauses the consumer of its data source that has this name.
_CONSUMER = "fully_async"
# slime's own asynchronous function takes the consumer above for its worker, and it may train while focus evaluates.
_CLOSER = "focus"


class Slime(Trainer):
    name = "slime"
    how_to_name_the_job = "write `focus_job: FILE` into the file of --custom-config-path"
    releases = _releases.SLIME

    def uses(self) -> Sequence[Names]:
        return [Names(self.args, READ), Names(self.imported.sample, [*rules.OF_A_SAMPLE.split(), *_MASK])]

    def follow(self, file: JobFile) -> dict[str, object]:
        return follow(self.args, file, self.defaults)

    def limits(self, engine_count: int) -> Limits:
        # slime lets this many rollouts play at the same time. It trains each group, however stale it is.
        rollouts = self.args.sglang_server_concurrency * engine_count
        return Limits(open_groups=max(1, rollouts // self.args.n_samples_per_prompt))

    def longest(self, *, is_evaluation: bool) -> int | None:
        longest: int | None = self.args.eval_max_context_len if is_evaluation else self.args.rollout_max_context_len
        return longest

    def reads_logprobs(self) -> bool:
        args = self.args
        has_ratio = args.pg_loss_type != "reinforce"  # REINFORCE ignores --use-rollout-logprobs
        return bool(args.use_tis or args.use_score_centering or args.use_rollout_logprobs and has_ratio)

    def distribution(self, sample: Sample, width: int) -> dict[str, Any]:
        if sample.kept is None:
            return _top.for_slime(sample.recorded_top(width)) if width else {}
        fields = for_slime(None, sample.kept)
        if not width:
            return fields
        if not sample.trained:  # A blank sequence has a mask with its one token.
            return fields | {"rollout_top_p_log_probs": np.zeros(len(sample.kept.ids), np.float32)}
        return fields | {"rollout_top_p_log_probs": _top.of_members(sample.recorded_top(width), sample.kept)}

    def missing(self, rollouts: Sequence[Sequence[Sample]]) -> list[int]:
        gpus = self.args.actor_num_nodes * self.args.actor_num_gpus_per_node
        return updates.missing(self.args, [len(rows) for rows in rollouts], gpus)


def first_version(args: Any, number: int, *, is_evaluation: bool) -> int:
    """Returns the steps of the engines' weights at the first call, which has this `rollout_id`.

    After a restart, slime can train stored rounds again before that call.
    """
    is_before_training = number == 0 and (not args.skip_eval_before_train or args.num_rollout == 0)
    return number + (is_evaluation and not is_before_training)


def close_with(source: Any) -> None:
    """Lets slime end the jobs, and so their workers, when it closes its data source after a training without an error."""
    _consumers(source).setdefault(_CLOSER, _Closer())


def train_fully_async(rounds: Rounds, number: int, source: Any) -> Any:
    """Makes a round. The open groups play on while slime trains, unless the engines give their GPUs to the training."""
    consumer = _consumers(source).get(_CONSUMER)
    plays_on = not rounds.args.offload_rollout
    if plays_on and not (isinstance(consumer, _Consumer) and consumer.rounds is rounds):
        source.consumers[_CONSUMER] = _Consumer(rounds)
    return rounds.train_fully_async(number, source, plays_on=plays_on)


def _consumers(source: Any) -> dict[str, object]:
    if not hasattr(source, "consumers"):  # slime's own function adds them to a custom data source too
        source.consumers = {}
    consumers: dict[str, object] = source.consumers
    return consumers


class _Closer:
    """A consumer that only waits for the end of the training."""

    def pause(self) -> bool:
        """Returns True, which says that it is paused already. slime then never calls `resume`."""
        return True

    def state_dict(self) -> dict[str, object]:
        return {}

    def close(self) -> None:
        close_all()


class _Consumer:
    """Lets slime pause the job, as it pauses its own worker before an update and for a checkpoint."""

    def __init__(self, rounds: Rounds) -> None:
        self.rounds = rounds

    def pause(self, *, drain: bool = True) -> bool:
        """Returns False, so that slime calls `resume`. The open groups never drain, because a restart skips them."""
        self.rounds.pause()
        return False

    def resume(self) -> None:
        self.rounds.play_on()

    def state_dict(self) -> dict[str, list[object]]:
        """Returns the state of a worker of slime that has no finished group."""
        return {"ready": []}

    def close(self) -> None:
        self.rounds.close()
