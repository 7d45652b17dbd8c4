"""What miles does in another way than slime. This module works without miles."""

from __future__ import annotations

import time
import urllib.error
import urllib.request
from argparse import Namespace
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, ClassVar

from ..._protocol._wire import JobError
from .. import _releases
from .._jobfile import JobFile, refuse
from .._releases import Names
from .._samples import Sample
from .._slime import engines, rules, updates
from .._slime.trainer import Limits, TheirSample, Trainer
from . import distribution, labels
from .settings import FAILURE_FILTERS, SPREAD_FILTERS, follow
from .updates import split_problems

READ = f"""{rules.READ}
    allow_partial_train_step async_max_concurrent_samples async_unused_samples_handler debug_skip_weight_update indep_dp
    keep_old_actor loss_type max_seq_len max_weight_staleness pause_generation_mode raw_megatron.trainers
    rollout_top_logprobs_num run_uuid start_rollout_id train_backend update_weights_interval use_sampling_support_replay
    world_size debug_disable_optimizer num_critic_only_steps raw_megatron.base_args save_engine_weights_interval
""".split()
# miles itself asks so often, with a second in between. SGLang refuses until the aborted requests have ended.
FLUSH_TRIES = 60


class Miles(Trainer):
    name = "miles"
    how_to_name_the_job = "add --focus-job FILE"
    releases = _releases.MILES
    # miles' class `RolloutSamplingMask`
    sampling_mask: ClassVar[Callable[..., object]]

    def __init__(self, args: Namespace, defaults: Mapping[str, object]) -> None:
        super().__init__(args, defaults)
        self._flushed_label: str | None = None
        self._labels = labels.Labels()

    def uses(self) -> Sequence[Names]:
        return [
            Names(self.args, READ),
            Names(self.imported.sample, [*rules.OF_A_SAMPLE.split(), "rollout_sampling_mask"]),
        ]

    def follow(self, file: JobFile) -> dict[str, object]:
        return follow(self.args, file, self.defaults)

    def reads_logprobs(self) -> bool:
        args = self.args
        return bool(args.use_tis or args.use_rollout_logprobs or args.loss_type == "score_centering")

    def keeps_old_weights(self) -> bool:
        return bool(self.args.keep_old_actor)

    def longest(self, *, is_evaluation: bool) -> int | None:
        longest: int | None = self.args.max_seq_len
        return longest

    def distribution(self, sample: Sample, width: int) -> dict[str, Any]:
        fields = distribution.top(sample, width) if width else {}
        if sample.kept is not None:
            mask = distribution.mask(sample.kept, sample.response)
            fields["rollout_sampling_mask"] = type(self).sampling_mask(ids=mask.ids, offsets=mask.offsets)
        return fields

    def limits(self, engine_count: int) -> Limits:
        args = self.args
        rollouts = args.async_max_concurrent_samples
        return Limits(
            open_groups=rollouts // args.n_samples_per_prompt if rollouts else args.rollout_batch_size,
            staleness=args.max_weight_staleness,
            retries=args.async_unused_samples_handler == "retry",
        )

    def engine_urls(self) -> list[str]:
        """Returns the engines behind the router, whose caches then hold nothing from older weights.

        They then also have a new label if they have got an update.
        """
        urls = super().engine_urls()
        if labels.can_repeat(self.args):
            self._labels.distinguish(engines.updated(urls))
        if self.args.pause_generation_mode != "in_place":
            return urls
        # In this mode an update leaves the prefix cache, so two versions would compute the logprob of one token.
        found = engines.updated(urls)
        if found.label != self._flushed_label:
            with ThreadPoolExecutor(32) as threads:
                list(threads.map(_flush, found.urls))
            self._flushed_label = found.label
        return found.urls

    def update_interval(self) -> int | None:
        gets_none = self.args.debug_rollout_only or self.args.debug_skip_weight_update
        return None if gets_none else int(self.args.update_weights_interval)

    def least_spread(self) -> float | None:
        return 1e-8 if self.args.dynamic_sampling_filter_path in SPREAD_FILTERS else None

    def least_rollouts(self) -> int:
        # What miles calls an aborted sample is a rollout without a reward here.
        return int(self.args.n_samples_per_prompt) if self.args.dynamic_sampling_filter_path in FAILURE_FILTERS else 0

    def missing(self, rollouts: Sequence[Sequence[Sample]]) -> list[int]:
        # The job file does not tell whether the tasks have images, or whether the chat template rewrites the history.
        has_parts = any(len(rows) > 1 for rows in rollouts)
        has_pictures = any(s.pictures for rows in rollouts for s in rows)
        refuse(self.name, split_problems(self.args, has_parts=has_parts, has_pictures=has_pictures))
        return updates.missing(self.args, [len(rows) for rows in rollouts], self.args.world_size)

    def group(self, rollouts: list[list[TheirSample]]) -> list[Any]:
        """Returns one entry for each rollout, as miles' own rollout functions do."""
        return rollouts


def _flush(url: str) -> None:
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for _ in range(FLUSH_TRIES):
        try:
            direct.open(f"{url}/flush_cache", timeout=engines.TIMEOUT_SECONDS).close()
        except urllib.error.HTTPError as error:
            error.close()
            time.sleep(1)
        else:
            return
    raise JobError(
        f"the engine {url} refuses /flush_cache, and would sample with the cache of older weights: "
        "set --pause-generation-mode retract"
    )
