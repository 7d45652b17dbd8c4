"""Answers the calls of the trainer's rollout function: rounds of training, and evaluations."""

from __future__ import annotations

import contextlib
import os
import threading
import urllib.parse
from collections.abc import Callable, Mapping
from typing import Any

from ...credit import CreditWarning
from .._jobfile import JobFile, Sampling, refuse, template_keys
from .._metrics import HAND_OVER, Refills, handing_over
from .._player import Player
from .._replaced import warn_of_replaced
from .._samples import mean_reward, scored
from .._settings import warn_of_unknown
from . import engines, tasks
from .asynchronous import Asynchronous
from .engines import Engines
from .rules import SPELLING, for_rewards, sampling, staleness_warnings
from .samples import Converter, Played, passes_filter
from .trainer import DataSource, Trainer
from .versions import Versions

# The jobs of this process are kept in a global, because the trainer makes its hooks itself and pickles their arguments.
started: dict[object, Rounds] = {}


def rounds_of(training: object, make: Callable[[], Rounds]) -> Rounds:
    """Returns the rounds of the training with this key. A process that outlives a training ends the jobs of that one."""
    if training not in started:
        close_all()
        started[training] = make()
    return started[training]


def close_all() -> None:
    while started:
        started.popitem()[1].close()


class Rounds:
    """The jobs of one training. A method that generates returns what the trainer expects from its rollout function.

    start: the steps of the engines' weights at the first call.
    """

    def __init__(self, trainer: Trainer, start: int) -> None:
        args = trainer.args
        job = getattr(args, "focus_job", None)
        refuse(trainer.name, {f"name the job: {trainer.how_to_name_the_job}": not job})
        program = getattr(args, "focus_program", None)
        self.trainer = trainer
        self.args = args
        self.file = JobFile(args.focus_job, getattr(args, "focus_set", None) or (), program)
        refuse(trainer.name, trainer.follow(self.file))
        out = getattr(args, "focus_out", None) or os.path.join(args.save or "runs", "focus")
        self.player = Player(self.file, out, program, getattr(args, "focus_workers", None))
        self.player.reads_logprobs = trainer.reads_logprobs()
        given = self.file.training(sampling(args)) | template_keys(args.apply_chat_template_kwargs)
        warn_of_replaced(self.player.warn, self.file, given, SPELLING)
        warn_of_unknown(self.player.warn, self.file, trainer.releases)
        # The facts for rewards are read only once, because a change of them would restart the job.
        self._told = for_rewards(args)
        self._converter = Converter(trainer, self.file)
        self._versions = Versions(trainer.update_interval(), start)
        self._asynchronous: Asynchronous | None = None
        self._has_trained = False
        self._last_round: tuple[dict[str, Any], int, Engines] | None = None  # the result of `_begin_round`
        # miles can ask for an evaluation while a round runs. It updates no weights until both have ended.
        self._one_call = threading.Lock()

    def train(self, number: int, source: DataSource) -> Any:
        """Generates a round from its own prompts.

        With DAPO's filter, it takes more prompts until enough groups have different rewards.
        """
        with self._one_call:
            keys, version, _ = self._begin_round(number)
            if version < number and self.trainer.update_interval():
                self._warn_of_staleness(is_corrected=self.player.reads_logprobs or self.trainer.keeps_old_weights())
            if version < number and not self._has_trained:
                # A new job takes the saved state of the steps before its first version.
                self.player.job("train", keys, number)
            self._has_trained = True
            kept, metrics = self._play_round(keys, version, source)
            # The job counts only the updates until a batch ends, and the trainer makes more steps before it trains it.
            metrics |= {name: value + number - version for name, value in metrics.items() if "/staleness/" in name}
            return self._output(kept, metrics)

    def train_fully_async(self, number: int, source: DataSource, *, plays_on: bool = False) -> Any:
        """Makes a round of the groups that end first. The others go on in the next call.

        plays_on: lets them also go on after this call. The trainer must then call `pause` before it touches its engines.
        """
        with self._one_call:
            if not self._asynchronous:
                self._asynchronous = Asynchronous(self.trainer, self.player, self._versions)
                self._warn_of_staleness(is_corrected=self.player.reads_logprobs)
            self._asynchronous.pause()
            keys, version, found = self._last_round = self._begin_round(number)
            limits = self.trainer.limits(len(found.urls))
            self._asynchronous.play(keys, version)
            with contextlib.ExitStack() as at_the_end:
                at_the_end.callback(self._asynchronous.pause)
                kept, metrics = self._asynchronous.take(number, source, limits)
                output = self._output(kept, metrics | {f"focus/{HAND_OVER}": 0.0})
                if plays_on:
                    self._asynchronous.begin_ahead(source, limits)
                    at_the_end.pop_all()
            return output

    def pause(self) -> None:
        """Returns when no engine has a request of the training's job."""
        with self._one_call:
            if self._asynchronous:
                self._asynchronous.pause()

    def play_on(self) -> None:
        """Ends a pause, if the engines still have the weights of the last round. Otherwise the next round ends it."""
        with self._one_call:
            if not self._asynchronous or not self._last_round:
                return
            keys, version, found = self._last_round
            if engines.updated(self.trainer.engine_urls()) == found:
                self._tell(None)
                self._asynchronous.play(keys, version)

    def close(self) -> None:
        if self._asynchronous:
            self._asynchronous.close()
        self.player.close()

    def evaluate(self, number: int) -> Any:
        """Generates the datasets of an evaluation. The training's job is paused, and keeps its open groups."""
        self.pause()
        with self._one_call:
            found = engines.updated(self.trainer.engine_urls())
            version = self._versions.of_evaluation(number, found.label)
            data = {}
            logged: dict[str, float] = {}
            for dataset in self.args.eval_datasets:
                data[dataset.name], metrics = self._evaluate(dataset, found, version)
                logged |= {f"eval/{dataset.name}/{name}": value for name, value in metrics.items()}
            return self.trainer.imported.eval_output(data=data, metrics=logged)

    def _begin_round(self, number: int) -> tuple[dict[str, Any], int, Engines]:
        """Returns the keys of the training's job, the version of the engines' weights, and the engines."""
        args = self.args
        found = engines.updated(self.trainer.engine_urls())
        version = self._versions.of_round(number, found.label)
        self._tell(None)
        longest = self.trainer.longest(is_evaluation=False)
        policy = self.file.served(found.urls, args.hf_checkpoint, args.apply_chat_template_kwargs, longest)
        return policy | self.file.training(sampling(args)), version, found

    def _play_round(
        self, keys: Mapping[str, object], version: int, source: DataSource
    ) -> tuple[list[Played], dict[str, float]]:
        size, least_spread = self.args.rollout_batch_size, self.trainer.least_spread()
        least_rollouts = self.trainer.least_rollouts()
        has_filter = least_spread is not None or least_rollouts > 0
        asked = (self.args.over_sampling_batch_size or size) if has_filter else size
        kept: list[Played] = []
        refills = Refills()
        while len(kept) < size:
            given = source.get_samples(asked)
            played, metrics = self.player.play(
                self.player.job("train", keys, version),
                [tasks.for_training(self.trainer, self.file, places) for places in given],
            )
            with handing_over(metrics):
                groups = [Played(places, rows, scored(rows)) for places, rows in zip(given, played)]
                # This raises if no rollout has a reward. The filter would otherwise ask for more prompts forever.
                mean_reward([group.rollouts for group in groups])
                complete = [group for group in groups if len(group.rollouts) >= least_rollouts]
                kept += [group for group in complete if passes_filter(group, least_spread)]
            metrics = refills.merged(metrics, len(played))
        return kept[:size], metrics

    def _output(self, groups: list[Played], metrics: dict[str, float]) -> Any:
        with handing_over(metrics):
            samples = self._converter.batch(groups)
        return self.trainer.imported.train_output(samples=samples, metrics=metrics)

    def _evaluate(self, dataset: Any, found: Engines, version: int) -> tuple[dict[str, Any], dict[str, float]]:
        """Returns the results and the metrics of one `EvalDatasetConfig`. That of miles has fewer fields."""
        args = self.args
        how = Sampling(
            dataset.n_samples_per_eval_prompt,
            dataset.max_response_len,
            dataset.temperature,
            dataset.top_p,
            dataset.top_k,
        )
        variables = getattr(dataset, "apply_chat_template_kwargs", None) or args.apply_chat_template_kwargs
        policy = self.file.served(found.urls, args.hf_checkpoint, variables, self.trainer.longest(is_evaluation=True))
        self._tell(getattr(dataset, "skip_special_tokens", None))
        name = f"eval-{urllib.parse.quote_plus(dataset.name)}"
        job = self.player.job(name, policy | self.file.evaluation(how), version)
        played, metrics = self.player.play(job, tasks.for_evaluation(self.trainer, self.file, dataset))
        with handing_over(metrics):
            last = [rows[-1] for group in played for rows in scored(group)]
            samples = [self._converter.evaluated(index, s) for index, s in enumerate(last)]
        if not last:
            raise RuntimeError(
                f"no rollout of {dataset.name} has a reward: `focus inspect {job.describe()['dir']}` says why"
            )
        results = {"rewards": [s.reward for s in last], "truncated": [s.truncated for s in last], "samples": samples}
        return results, metrics

    def _tell(self, skips: bool | None) -> None:
        """Tells the job's rewards about the training.

        skips: whether rewards get their texts without special tokens. None takes the setting of the training.
        """
        self.player.trainer = self._told | {
            "skip_special_tokens": self.args.rollout_skip_special_tokens if skips is None else skips
        }

    def _warn_of_staleness(self, *, is_corrected: bool) -> None:
        for code, text in staleness_warnings(self.trainer.name, self.args, self.file, is_corrected=is_corrected):
            self.player.warn(code, text, CreditWarning)
