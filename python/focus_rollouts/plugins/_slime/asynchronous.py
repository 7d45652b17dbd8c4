"""The fully asynchronous mode, in which groups outlive the call of the rollout function.

The trainer updates its engines only between two calls. miles' train_async.py makes the call for the next round while it
trains, so the job plays only during calls. slime makes no such call, so the job plays on until slime asks for a pause.

A prompt from the data source is open, then finished, and then leaves in exactly one way: it is trained, or it has
failed, or it is too stale, or DAPO's filter drops it.
"""

from __future__ import annotations

import collections
import contextlib
import functools
import itertools
import queue
from collections.abc import Mapping
from typing import NamedTuple

from .._jobfile import refuse
from .._player import Player
from .._samples import scored
from .._stream import Group, Stream, job_problems
from . import tasks
from .samples import Played, passes_filter
from .trainer import DataSource, Limits, TheirSample, Trainer
from .versions import Versions

# The call looks for an error of the stream this often while it waits for groups.
CHECK_SECONDS = 0.1
# A failed prompt is played again at most this often. A broken task would otherwise hold a place for ever,
# and in the end such tasks would hold all places.
MAX_RETRIES = 3


class _Finished(NamedTuple):
    ticket: int
    played: Played
    oldest_version: int
    figures: str


class Asynchronous:
    """Keeps groups playing, and takes those that end first. Only one thread at a time may call its methods."""

    def __init__(self, trainer: Trainer, player: Player, versions: Versions) -> None:
        refuse(trainer.name, job_problems(player.file))
        self._trainer = trainer
        self._player = player
        self._versions = versions
        self._stream: Stream | None = None
        self._keys: Mapping[str, object] = {}
        self._tickets = itertools.count()
        self._again: collections.deque[list[TheirSample]] = collections.deque()  # the prompts that wait for a retry
        # The prompts that have not left yet, by their tickets. The groups of some already wait in `_finished`.
        self._prompts: dict[int, list[TheirSample]] = {}
        self._unsent: list[int] = []  # the tickets that the present stream has not got yet
        self._failures: collections.Counter[int] = collections.Counter()  # by the index of a prompt's first place
        self._finished: queue.SimpleQueue[_Finished] = queue.SimpleQueue()

    def play(self, keys: Mapping[str, object], version: int) -> None:
        """Lets the job play until `pause`, on the engines that `keys` name."""
        if self._stream and keys != self._keys:
            self._end_stream()
        self._keys = keys
        if not self._stream:
            self._stream = Stream(self._player, lambda: self._keys)
        self._stream.release(version)

    def pause(self) -> None:
        """Returns when no engine has a request of the job."""
        if self._stream:
            self._stream.hold(lambda: None)  # SGLang has a route for aborts, which the job uses itself

    def begin_ahead(self, source: DataSource, limits: Limits) -> None:
        """Begins new prompts, unless the next round has its groups already. The job must be playing."""
        if self._finished.qsize() < self._trainer.args.rollout_batch_size:
            self._begin(source, limits.open_groups - len(self._prompts))

    def close(self) -> None:
        if self._stream:
            self._stream.close()

    def take(self, number: int, source: DataSource, limits: Limits) -> tuple[list[Played], dict[str, float]]:
        """Returns the groups of a round in the order of their prompts, and their metrics. The job must be playing."""
        assert self._stream
        trained: list[_Finished] = []
        stale: list[_Finished] = []
        filtered: list[_Finished] = []
        while len(trained) < self._trainer.args.rollout_batch_size:
            group = self._next(source, limits)
            if self._has_failed(group.played):
                self._retry_failed(group, limits)
            elif not passes_filter(group.played, self._trainer.least_spread()):
                filtered.append(group)
            elif self._is_stale(group, limits):
                stale.append(group)
                self._retry(group, limits)
            else:
                trained.append(group)
        trained.sort(key=lambda group: group.played.places[0].index)
        # The weights after `number` steps train this round.
        metrics = self._stream.step_metrics(_figures(trained), _figures(stale), _figures(filtered), number)
        return [group.played for group in trained], metrics

    def _retry_failed(self, group: _Finished, limits: Limits) -> None:
        prompt = group.played.places[0].index
        self._failures[prompt] += 1
        if self._failures[prompt] <= MAX_RETRIES:
            self._retry(group, limits)

    def _retry(self, group: _Finished, limits: Limits) -> None:
        """Plays the prompt of an untrained group again, if the trainer wants that."""
        if limits.retries:
            self._again.append(group.played.places)

    def _has_failed(self, group: Played) -> bool:
        return len(group.rollouts) < max(1, self._trainer.least_rollouts())

    def _is_stale(self, group: _Finished, limits: Limits) -> bool:
        return limits.staleness is not None and self._versions.lag(group.oldest_version) > limits.staleness

    def _next(self, source: DataSource, limits: Limits) -> _Finished:
        """Waits for the next finished group. No prompt begins while one waits, so they cannot pile up and get stale."""
        assert self._stream
        while True:
            self._stream.check()
            if self._finished.empty():
                self._begin(source, limits.open_groups - len(self._prompts))
            with contextlib.suppress(queue.Empty):
                group = self._finished.get(timeout=CHECK_SECONDS)
                del self._prompts[group.ticket]
                return group

    def _begin(self, source: DataSource, count: int) -> None:
        """Begins up to `count` new prompts, and those that an earlier stream has left open."""
        assert self._stream
        for _ in range(count):
            # slime's data source loses its place if one call asks for more prompts than the dataset has.
            for places in [self._again.popleft()] if self._again else source.get_samples(1):
                ticket = next(self._tickets)
                self._prompts[ticket] = places
                self._unsent.append(ticket)
        prompts = [(ticket, self._prompts[ticket]) for ticket in self._unsent]
        self._unsent = []
        given = [tasks.for_training(self._trainer, self._player.file, places) for _, places in prompts]
        self._stream.submit(given, functools.partial(self._deliver, prompts))

    def _deliver(self, prompts: list[tuple[int, list[TheirSample]]], index: int, group: Group) -> bool:
        ticket, places = prompts[index]
        played = Played(places, group.rows, scored(group.rows))
        self._finished.put(_Finished(ticket, played, group.versions[0], group.figures))
        return not self._has_failed(played)

    def _end_stream(self) -> None:
        """Ends the job, because a job cannot change its engines. The finished groups stay, and the open ones begin again."""
        assert self._stream
        self._stream.check()
        self._player.make_way()
        self._stream.close()
        self._stream = None
        finished = [self._finished.get() for _ in range(self._finished.qsize())]
        for group in finished:
            self._finished.put(group)
        self._unsent = sorted(self._prompts.keys() - {group.ticket for group in finished})


def _figures(groups: list[_Finished]) -> list[str]:
    return [group.figures for group in groups]
