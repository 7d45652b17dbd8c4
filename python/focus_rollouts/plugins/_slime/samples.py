"""Converts groups into the trainer's samples."""

from __future__ import annotations

import dataclasses
import functools
import statistics
from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from ..._models import _pixels
from ..._rows import _teacher
from ..._rows._replay import for_slime
from ...row import Row
from .._jobfile import JobFile, refuse
from .._samples import Sample, agents_differ, blank, completed, has_agent_scores, mean_reward, with_a_picture
from . import updates
from .rules import one_advantage
from .trainer import TheirSample, Trainer


class Played(NamedTuple):
    """The group of one prompt.

    places: the samples that the data source has given for the prompt.
    rollouts: the training sequences of each rollout that has a reward.
    """

    places: list[TheirSample]
    rows: list[Row]
    rollouts: list[list[Sample]]


def passes_filter(group: Played, least_spread: float | None) -> bool:
    """Says whether the rewards of a group differ, by the rule of check_reward_nonzero_std, or there is no filter.

    Each rollout with a reward counts once.
    """
    if least_spread is None:
        return True
    if has_agent_scores(group.rollouts):
        return agents_differ(group.rollouts, least_spread)
    rewards = [rows[0].reward for rows in group.rollouts]
    return len(rewards) > 1 and statistics.stdev(rewards) > least_spread


class Converter:
    def __init__(self, trainer: Trainer, file: JobFile) -> None:
        self._trainer = trainer
        self._file = file

    def batch(self, groups: Sequence[Played]) -> list[list[Any]]:
        """Returns the groups of one round in the trainer's shape."""
        played = [group.rows for group in groups]
        size = self._trainer.args.n_samples_per_prompt
        # Blank sequences replace failed rollouts, because the trainer plans its steps by the number of rollouts.
        lost = [[blank(mean_reward([group.rollouts for group in groups]))]] * size
        whole = [[completed(rows, played) for rows in (group.rollouts + lost)[:size]] for group in groups]
        rollouts = [rows for group in whole for rows in group]
        for rows, missing in zip(rollouts, self._trainer.missing(rollouts)):
            rows[:0] = completed([blank(rows[0].reward)] * missing, played)
        shown = [s for rows in rollouts for s in rows if s.pictures]
        converted = [
            [[self._trained(place, s, shown) for s in rows] for place, rows in zip(group.places, its_rollouts)]
            for group, its_rollouts in zip(groups, whole)
        ]
        updates.log_each_rollout_once([sample for group in converted for samples in group for sample in samples])
        return [self._trainer.group(group) for group in converted]

    def evaluated(self, index: int, sample: Sample) -> TheirSample:
        return self._filled(self._trainer.imported.sample(index=index), sample)

    def _trained(self, place: TheirSample, sample: Sample, shown: list[Sample]) -> TheirSample:
        """Returns the trainer's sample for one training sequence, with its images and its teacher's logprobs.

        shown: the sequences of the batch that have images.
        """
        # A blank sequence with routed experts gets no image, because the image's tokens would need experts too.
        if not sample.trained and sample.experts is None:
            sample = with_a_picture(sample, shown)
        pixels = _pixels.for_slime(self._processor, sample.shown) if sample.pictures else {}
        taught = _teacher.for_slime(sample.teacher, len(sample.response)) if all(self._file.teachers) else {}
        sampled_from = self._trainer.distribution(sample, self._file.top_logprobs)
        return self._filled(place, sample, **taught, **pixels, **sampled_from)

    @functools.cached_property
    def _processor(self) -> Any:
        # The trainer's data source loads the processor in the same way.
        return self._trainer.imported.load_processor(self._trainer.args.hf_checkpoint, trust_remote_code=True)

    def _filled(self, place: TheirSample, sample: Sample, **more: object) -> TheirSample:
        """Returns a copy of the trainer's sample `place`, filled with one training sequence of its rollout."""
        advantage, *others = np.unique(sample.advantages[sample.mask]).tolist() or [0.0]
        refuse(self._trainer.name, {one_advantage(self._trainer.name): others})
        return dataclasses.replace(
            place,
            tokens=sample.ids.tolist(),
            response_length=len(sample.response),
            loss_mask=sample.listed_mask(),
            rollout_log_probs=sample.logprobs.tolist(),
            reward=sample.reward,
            status=place.Status.TRUNCATED if sample.truncated else place.Status.COMPLETED,
            rollout_id=place.index,
            metadata=place.metadata | {"focus_advantage": advantage, "focus_return": sample.target},
            **for_slime(sample.experts, None),
            **more,
        )
