"""The result of `Job.evaluate`."""

from __future__ import annotations

import collections
import contextlib
import copy
import importlib
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from .run import Run, RunError
from .scoring import Episode

if TYPE_CHECKING:
    from ._protocol._messages import EvaluateReply


class Evaluation(dict[str, Any]):
    """What `job.evaluate` returns: a dict like an entry of `results` of `focus eval --json`, with the rollouts.

    A copy or a pickle has only the dict.
    """

    metrics: dict[str, float]
    """The numbers that a batch has too, with those of your rewards."""
    _folder: str | None = None

    @classmethod
    def _of(cls, report: EvaluateReply) -> Evaluation:
        # This class keeps the constructor of dict, because code that walks nested values calls type(value)(items).
        assert report["results"]
        result = cls(report["results"][0])
        result.metrics = result.pop("metrics", {})
        result._folder = report.get("run")
        with contextlib.suppress(ImportError):  # focus itself does not need PyYAML
            _represent_as_dict(importlib.import_module("yaml.representer").SafeRepresenter)
        return result

    def __copy__(self) -> dict[str, Any]:
        return dict(self)

    def __deepcopy__(self, memo: dict[int, object]) -> dict[str, Any]:
        return copy.deepcopy(dict(self), memo)

    def __reduce__(self) -> tuple[Any, ...]:
        # A trainer may keep the result in a checkpoint, and torch.load refuses a class that it does not know.
        return collections.OrderedDict, (), None, None, iter(self.items())

    @property
    def run(self) -> Run:
        """The run with the rollouts. It is in the folder `evaluations` of the job's run, on the job's machine."""
        if not self._folder:
            raise RunError("this build of focus keeps no rollouts of an evaluation: build it again with this version")
        return Run(self._folder)

    def episodes(self) -> Iterator[Episode]:
        """Yields the rollouts, as `Run.episodes` does."""
        return self.run.episodes()

    def view(self, *, port: int = 0, wait: bool | None = None) -> str:
        """Shows the rollouts as `Run.view` does, with the same `port` and `wait`."""
        return self.run.view(port=port, wait=wait)


def _represent_as_dict(dumper: Any) -> None:
    """PyYAML looks up the exact type, and each subclass of a dumper can have a table of its own."""
    table = dumper.yaml_representers
    if dict in table:
        table[Evaluation] = table[dict]
    for subclass in dumper.__subclasses__():
        _represent_as_dict(subclass)
