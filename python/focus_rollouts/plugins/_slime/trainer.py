"""What the shared code needs to know about slime or a fork of it."""

from __future__ import annotations

import abc
from argparse import Namespace
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, ClassVar, NamedTuple, Protocol

from .._jobfile import JobFile
from .._releases import Library, Names, require
from .._samples import Sample
from . import engines

# The trainer's class `Sample`. Its data source gives one for each rollout of a prompt, which is that rollout's place.
TheirSample = Any


class DataSource(Protocol):
    def get_samples(self, num_samples: int) -> list[list[TheirSample]]: ...


class Imported(NamedTuple):
    """The trainer's own classes and functions."""

    sample: Callable[..., TheirSample]
    train_output: Callable[..., Any]
    eval_output: Callable[..., Any]
    read_file: Callable[[str], Iterable[Mapping[str, object]]]
    build_messages: Callable[..., object]
    load_processor: Callable[..., Any]


class Limits(NamedTuple):
    """The limits of the fully asynchronous mode.

    open_groups: the number of groups that play at the same time.
    staleness: how much the engines' label may have grown since a group's oldest token. None means no limit.
    retries: says that the prompt of a stale or failed group is played again.
    """

    open_groups: int
    staleness: int | None = None
    retries: bool = False


class Trainer(abc.ABC):
    """Describes one trainer with its settings `args`. The methods with a body say what most trainers do."""

    name: ClassVar[str]
    how_to_name_the_job: ClassVar[str]
    releases: ClassVar[Sequence[Library]]
    imported: ClassVar[Imported]

    def __init__(self, args: Namespace, defaults: Mapping[str, object]) -> None:
        """defaults: those of the trainer's own flags, from its parser."""
        self.args = args
        self.defaults = defaults

    @abc.abstractmethod
    def uses(self) -> Sequence[Names]:
        """Returns the hooks, flags and fields of the trainer that the plug-in uses."""

    @abc.abstractmethod
    def follow(self, file: JobFile) -> dict[str, object]:
        """Gives the job the trainer's settings for advantages. Returns the problems, for `refuse`."""

    @abc.abstractmethod
    def limits(self, engine_count: int) -> Limits: ...

    @abc.abstractmethod
    def reads_logprobs(self) -> bool:
        """Says whether the loss reads the logprobs of the engines."""

    @abc.abstractmethod
    def distribution(self, sample: Sample, width: int) -> dict[str, Any]:
        """Returns the fields of the trainer's sample for the sampling mask and for `width` top logprobs."""

    @abc.abstractmethod
    def missing(self, rollouts: Sequence[Sequence[Sample]]) -> list[int]:
        """Returns the number of blank sequences to add to each rollout of a batch."""

    @abc.abstractmethod
    def longest(self, *, is_evaluation: bool) -> int | None:
        """Returns the most tokens of a sequence, or None if only the engines limit them."""

    def require(self, *subclasses: type) -> None:
        """Raises an ImportError that names all that the plug-in uses and the installed trainer lacks."""
        require(self.releases, *self.uses(), *subclasses)

    def keeps_old_weights(self) -> bool:
        """Says whether the trainer computes the old logprobs with the one version that has sampled a round."""
        return False

    def engine_urls(self) -> list[str]:
        """Returns the engines behind the router. Each call of the rollout function asks once, while the jobs are paused."""
        return engines.behind_router(self.name, self.args)

    def update_interval(self) -> int | None:
        """Returns the steps between two updates of the engines, or None if they get no updates."""
        return None if self.args.debug_rollout_only else 1

    def least_spread(self) -> float | None:
        """Returns the deviation of rewards that a group must exceed to be trained, or None without DAPO's filter."""
        return 1e-6 if self.args.dynamic_sampling_filter_path else None

    def least_rollouts(self) -> int:
        """Returns how many rollouts of a group must have a reward. Another prompt replaces a group with fewer."""
        return 0

    def group(self, rollouts: list[list[TheirSample]]) -> list[Any]:
        """Returns a group in the trainer's shape, from the samples of each of its rollouts."""
        return [sample for samples in rollouts for sample in samples]
