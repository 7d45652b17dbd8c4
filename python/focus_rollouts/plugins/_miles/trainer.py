"""What miles does in another way than slime. This module works without miles."""

from __future__ import annotations

import time
import urllib.error
import urllib.request
from argparse import Namespace
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from ..._protocol._wire import JobError
from .. import _releases
from .._jobfile import JobFile, refuse
from .._samples import Sample
from .._slime import engines
from .._slime.trainer import Limits, TheirSample, Trainer
from .settings import FAILURE_FILTER, SPREAD_FILTER, TABLE, follow
from .updates import split_problems

# miles itself asks so often, with a second in between. SGLang refuses until the aborted requests have ended.
FLUSH_TRIES = 60


class Miles(Trainer):
    name = "miles"
    releases = _releases.MILES

    def __init__(self, args: Namespace) -> None:
        super().__init__(args)
        self._flushed_label: str | None = None

    def follow(self, file: JobFile) -> dict[str, object]:
        return follow(self.args, file, TABLE.flags_of(self.args))

    def limits(self, engine_count: int) -> Limits:
        args = self.args
        rollouts = args.async_max_concurrent_samples
        return Limits(
            open_groups=rollouts // args.n_samples_per_prompt if rollouts else args.rollout_batch_size,
            staleness=args.max_weight_staleness,
            retries=args.async_unused_samples_handler == "retry",
        )

    def engine_urls(self) -> list[str]:
        """Returns the engines behind the router, whose caches then hold nothing from older weights."""
        urls = self._behind_own_router() if self.args.use_miles_router else super().engine_urls()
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
        return None if self.args.debug_skip_weight_update else super().update_interval()

    def least_spread(self) -> float | None:
        return 1e-8 if self.args.dynamic_sampling_filter_path == SPREAD_FILTER else None

    def least_rollouts(self) -> int:
        # What miles calls an aborted sample is a rollout without a reward here.
        return int(self.args.n_samples_per_prompt) if self.args.dynamic_sampling_filter_path == FAILURE_FILTER else 0

    def missing(self, rollouts: Sequence[Sequence[Sample]]) -> list[int]:
        # The job file does not tell whether the tasks have images, or whether the chat template rewrites the history.
        has_parts = any(len(rows) > 1 for rows in rollouts)
        has_pictures = any(s.pictures for rows in rollouts for s in rows)
        refuse(self.name, split_problems(self.args, has_parts=has_parts, has_pictures=has_pictures))
        return super().missing(rollouts)

    def group(self, rollouts: list[list[TheirSample]]) -> list[Any]:
        """Returns one entry for each rollout, as miles' own rollout functions do."""
        return rollouts

    def _behind_own_router(self) -> list[str]:
        listed = engines.get(f"http://{self.args.sglang_router_ip}:{self.args.sglang_router_port}/list_workers")
        return list(listed["urls"])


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
