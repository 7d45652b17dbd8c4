"""The plug-in for slime. focus.yaml has the line `focus_job: job.yaml`.

--rollout-function-path focus_rollouts.plugins.slime.generate_rollout
--custom-reward-post-process-path focus_rollouts.trainers.slime_advantages
--custom-config-path focus.yaml
"""

from __future__ import annotations

import dataclasses
import functools
import json
import os
import statistics
import urllib.parse
import urllib.request
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

import numpy as np

from . import _releases

with _releases.checked(_releases.SLIME):
    from slime.rollout.base_types import RolloutFnEvalOutput, RolloutFnTrainOutput
    from slime.utils.data import _build_messages, read_file
    from slime.utils.processing_utils import load_processor
    from slime.utils.types import Sample as SlimeSample

from .. import _pixels, _teacher
from .._replay import for_slime
from ..row import Row
from ._jobfile import JobFile, Sampling, refuse, template_keys
from ._metrics import Refills, handing_over
from ._player import Player
from ._prompts import task_prompt
from ._replaced import warn_of_replaced
from ._samples import (
    Sample,
    agents_differ,
    blank,
    completed,
    has_agent_scores,
    mean_reward,
    scored,
    with_a_picture,
)
from ._settings import warn_of_unknown
from ._slime import updates as _updates
from ._slime.settings import ONE_ADVANTAGE, SPELLING, follow, for_rewards, sampling

if TYPE_CHECKING:
    from argparse import Namespace

    from slime.rollout.data_source import DataSource
    from slime.utils.eval_config import EvalDatasetConfig

# The running jobs are kept in this global, because slime's hook is a plain function and slime pickles its arguments.
_started: dict[int, _Rounds] = {}


def generate_rollout(args: Any, rollout_id: int, data_source: Any, evaluation: bool = False) -> Any:
    """Generates one round of training, or the datasets of an evaluation, on slime's engines. slime calls it.

    args: slime's settings. focus reads `focus_job`, and optionally `focus_set`, `focus_out`, `focus_program` and `focus_workers`.
    rollout_id: The number of the round.
    data_source: slime's source of prompts.
    evaluation: Whether this is an evaluation.
    """
    if id(args) not in _started:
        _started[id(args)] = _Rounds(args)
    rounds = _started[id(args)]
    return rounds.evaluate(rollout_id) if evaluation else rounds.train(rollout_id, data_source)


class _Rounds:
    def __init__(self, args: Namespace) -> None:
        refuse(
            "slime",
            {
                "name the job: write `focus_job: FILE` into the file of --custom-config-path": not getattr(
                    args, "focus_job", None
                )
            },
        )
        self.args, self.file = (
            args,
            JobFile(args.focus_job, getattr(args, "focus_set", ()), getattr(args, "focus_program", None)),
        )
        refuse("slime", follow(args, self.file))
        out = getattr(args, "focus_out", None) or os.path.join(args.save or "runs", "focus")
        self.player = Player(self.file, out, getattr(args, "focus_program", None), getattr(args, "focus_workers", None))
        given = self.file.training(sampling(args)) | template_keys(args.apply_chat_template_kwargs)
        warn_of_replaced(self.player.warn, self.file, given, SPELLING)
        warn_of_unknown(self.player.warn, self.file, _releases.SLIME)
        self.trained = 0
        # The facts for rewards are read only once, because a change of them would restart the job.
        self.told = for_rewards(args)

    def train(self, number: int, data_source: DataSource) -> RolloutFnTrainOutput:
        """Generates the samples of one round of training.

        With DAPO's filter, it takes more prompts until enough groups have different rewards.
        """
        args = self.args
        how = sampling(args)
        keys = self._policy(args.rollout_max_context_len, args.apply_chat_template_kwargs) | self.file.training(how)
        filtered, self.trained = args.dynamic_sampling_filter_path, number + 1
        self._tell(None)
        kept: list[tuple[list[SlimeSample], list[list[Sample]]]] = []
        refills = Refills()
        while len(kept) < args.rollout_batch_size:
            given = data_source.get_samples(filtered and args.over_sampling_batch_size or args.rollout_batch_size)
            played, metrics = self.player.play(
                self.player.job("train", keys, number),
                [_task(s.prompt, s.label, s.metadata, self.file) for s, *_ in given],
            )
            with handing_over(metrics):
                groups = [scored(group) for group in played]
                # Blank sequences replace failed rollouts, because slime plans its steps by the number of rollouts.
                lost = [[blank(mean_reward(groups))]] * how.size
                kept += [
                    (places, [completed(rows, played) for rows in (group + lost)[: how.size]])
                    for places, group in zip(given, groups)
                    if not filtered or _has_spread(group)
                ]
            metrics = refills.merged(metrics, len(played))
        with handing_over(metrics):
            samples = self._converted(kept[: args.rollout_batch_size], played)
        return RolloutFnTrainOutput(samples=samples, metrics=metrics)

    def _converted(
        self, kept: list[tuple[list[SlimeSample], list[list[Sample]]]], played: list[list[Row]]
    ) -> list[list[SlimeSample]]:
        """Returns slime's samples for each group.

        kept: for each group, the samples that slime has given for its prompt, and its rollouts.
        played: the groups of the last batch.
        """
        rollouts = [rows for _, group in kept for rows in group]
        for rows, missing in zip(rollouts, _updates.missing(self.args, [len(rows) for rows in rollouts])):
            rows[:0] = completed([blank(rows[0].reward)] * missing, played)
        shown = [s for _, group in kept for rows in group for s in rows if s.pictures]
        samples = [
            [self._trained(place, s, shown) for place, rows in zip(places, group) for s in rows]
            for places, group in kept
        ]
        _updates.log_each_rollout_once([sample for group in samples for sample in group])
        return samples

    def _trained(self, place: SlimeSample, sample: Sample, shown: list[Sample]) -> SlimeSample:
        """Returns slime's sample for one training sequence, with its images and its teacher's logprobs.

        shown: the sequences of the batch that have images.
        """
        # A blank sequence with routed experts gets no image, because the image's tokens would need experts too.
        if not sample.trained and sample.experts is None:
            sample = with_a_picture(sample, shown)
        pixels = _pixels.for_slime(self._processor, sample.shown) if sample.pictures else {}
        return _filled(place, sample, **self._teacher(sample), **pixels)

    @functools.cached_property
    def _processor(self) -> Any:
        # slime's data source loads the processor in the same way.
        return load_processor(self.args.hf_checkpoint, trust_remote_code=True)

    def _teacher(self, sample: Sample) -> dict[str, Any]:
        return _teacher.for_slime(sample.teacher, len(sample.response)) if all(self.file.teachers) else {}

    def evaluate(self, number: int) -> RolloutFnEvalOutput:
        data, logged = {}, {}
        for one in self.args.eval_datasets:
            how = Sampling(one.n_samples_per_eval_prompt, one.max_response_len, one.temperature, one.top_p, one.top_k)
            keys = self._policy(
                self.args.eval_max_context_len, one.apply_chat_template_kwargs or self.args.apply_chat_template_kwargs
            ) | self.file.evaluation(how)
            self._tell(getattr(one, "skip_special_tokens", None))
            job = self.player.job(f"eval-{urllib.parse.quote_plus(one.name)}", keys, max(number, self.trained))
            played, metrics = self.player.play(
                job,
                [
                    _held_out(row, one, one.multimodal_keys or self.args.multimodal_keys, self.file)
                    for row in read_file(one.path)
                ],
            )
            with handing_over(metrics):
                last = [rows[-1] for group in played for rows in scored(group)]
                samples = [_filled(SlimeSample(index=i), s) for i, s in enumerate(last)]
            if not last:
                raise RuntimeError(
                    f"no rollout of {one.name} has a reward: `focus inspect {job.describe()['dir']}` says why"
                )
            logged.update({f"eval/{one.name}/{name}": value for name, value in metrics.items()})
            data[one.name] = {
                "rewards": [s.reward for s in last],
                "truncated": [s.truncated for s in last],
                "samples": samples,
            }
        return RolloutFnEvalOutput(data=data, metrics=logged)

    def _tell(self, skips: bool | None) -> None:
        """Tells the job's rewards about the training.

        skips: whether rewards get their texts without special tokens. None takes the setting of the training.
        """
        self.player.trainer = self.told | {
            "skip_special_tokens": self.args.rollout_skip_special_tokens if skips is None else skips
        }

    def _policy(self, longest: int | None, variables: Mapping[str, object] | None) -> dict[str, Any]:
        """Returns the job keys for slime's engines.

        It asks slime's router for them each time, because slime replaces engines that have died.
        """
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(
            f"http://{self.args.sglang_router_ip}:{self.args.sglang_router_port}/workers", timeout=60
        ) as reply:
            engines = json.load(reply)["workers"]
        refuse(
            "slime",
            {
                "focus calls the engines itself: do not separate prefill from decode": any(
                    e.get("worker_type") == "decode" for e in engines
                )
            },
        )
        return self.file.served([engine["url"] for engine in engines], self.args.hf_checkpoint, variables, longest)


def _has_spread(group: list[list[Sample]]) -> bool:
    """Says whether the rewards of a group differ, by the rule of slime's check_reward_nonzero_std.

    Each rollout with a reward counts once.
    """
    if has_agent_scores(group):
        return agents_differ(group, 1e-6)
    return len(group) > 1 and statistics.stdev(rows[0].reward for rows in group) > 1e-6


def _task(prompt: object, label: object, metadata: Mapping[str, object], file: JobFile) -> dict[str, Any]:
    """Returns the task for one of slime's prompts.

    Each key of the metadata also becomes a column. A solved conversation for a reverse curriculum stays only in the
    place that the job names, because the job hides it only there.
    """
    solved = {str(start.get("column")) for start in file.starts}
    columns = {key: value for key, value in metadata.items() if f"metadata.{key}" not in solved}
    return {
        **columns,
        "prompt": task_prompt("slime", prompt),
        "metadata": {key: value for key, value in metadata.items() if key not in solved},
    } | ({} if label is None else {"label": label})


def _held_out(
    row: Mapping[str, object], dataset: EvalDatasetConfig, media: Mapping[str, str] | None, file: JobFile
) -> dict[str, Any]:
    """Returns the task for a row of an evaluation's dataset.

    media: the column for each kind of media, as in --multimodal-keys.
    """
    prompt = _build_messages(row, dataset.input_key, True, media) if media else row[dataset.input_key]
    tools = {"tools": row[dataset.tool_key]} if dataset.tool_key in row else {}
    return _task(
        prompt, row.get(dataset.label_key), dataset.inject_metadata(row.get(dataset.metadata_key)) | tools, file
    )


def _filled(place: SlimeSample, sample: Sample, **more: object) -> SlimeSample:
    """Returns a copy of slime's sample `place`, filled with one training sequence of its rollout."""
    advantage, *others = np.unique(sample.advantages[sample.mask]).tolist() or [0.0]
    refuse("slime", {ONE_ADVANTAGE: others})
    return dataclasses.replace(
        place,
        tokens=sample.ids.tolist(),
        response_length=len(sample.response),
        loss_mask=sample.listed_mask(),
        rollout_log_probs=sample.logprobs.tolist(),
        reward=sample.reward,
        status=place.Status.TRUNCATED if sample.truncated else place.Status.COMPLETED,
        rollout_id=place.index,
        metadata=place.metadata | {"focus_advantage": advantage},
        **for_slime(sample.experts, sample.kept),
        **more,
    )
