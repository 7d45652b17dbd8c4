"""Lets each rank of one machine run rewards and environments for the job of the main process."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from accelerate.utils import gather_object

from ..._guest._lines import Line
from ..._running import _caller
from ..._running._far_link import FarLink
from ..._settings._keys import Keys
from .peers import Peers
from .sampler import has_several_machines
from .script import Script

if TYPE_CHECKING:
    from trl import GRPOConfig

    from .loss import RowsTrainer

_PARTS = ("server", "queue", "environment", "replay", "methods", "reward")
# `_SECTIONS` has the job's section for each part of a rollout's time that the ranks can share.
_SECTIONS = {"environment": "env", "reward": "reward"}
_WORTH_ADVICE = 1.0  # all_ranks is advised only if the ranks could share so many seconds of each rollout.


def all_ranks_problems(args: GRPOConfig, keys: Keys, workers: object) -> dict[str, object]:
    """Returns why the ranks cannot share the calls of rewards and environments, for `refuse`.

    All ranks must call it.
    """
    # It is enough to compare the names of the tables of tasks, because each name contains a hash of the table's rows.
    named = [sorted(keys.objects), sorted(keys.tables)]
    differs = args.world_size > 1 and any(other != named for other in gather_object([named]))
    return {
        "all_ranks shares calls only within one machine, and this training has several: remove it, or put the code into files and use `workers`": has_several_machines(
            args
        ),
        "with `workers`, no rank runs rewards or environments: remove all_ranks": workers,
        "all_ranks needs the same objects and tasks in the job of each rank, and they differ: pass the same ones on all ranks": differs,
    }


def advice(metrics: Mapping[str, float], keys: Keys) -> str:
    """Returns the text of a warning if objects that all ranks could run take most of a rollout's time, or else ""."""
    shareable = [part for part, section in _SECTIONS.items() if keys.has_object_in(section)]
    # Each source of a mixture has its own metrics of time, under its own prefix.
    accounts = [found[1] for name in metrics if (found := re.fullmatch("(.*seconds)/reward/mean", name))]
    for account in accounts:
        means = {part: metrics.get(f"{account}/{part}/mean", 0.0) for part in _PARTS}
        shared = sum(means[part] for part in shareable)
        total = sum(means.values())
        if shared >= _WORTH_ADVICE and shared > total / 2:
            return (
                f"rewards and environments take {shared:.1f} of the {total:.1f} s of a rollout, and the main process runs them for all ranks. "
                "To share them as TRL does, pass all_ranks=True"
            )
    return ""


class AllRanks:
    """Connects the objects of each rank to the jobs that the main process starts with these keys."""

    def __init__(self, trainer: RowsTrainer, keys: Keys, script: Script | None) -> None:
        self._trainer = trainer
        self._keys = keys
        self._script = script
        self._is_main = bool(trainer.accelerator.is_main_process)
        self._link: FarLink | None = None
        if self._is_main:
            keys.lines = [Line() for _ in range(trainer.accelerator.num_processes - 1)]

    @contextlib.contextmanager
    def serving_with(self, peers: Peers, rows: list[dict[str, object]]) -> Iterator[None]:
        """Lets each rank run the job's Python objects while it waits within the block. All ranks must call it.

        rows: the dataset rows of all ranks.
        """
        try:
            if not all(peers.exchange(self._is_connected())):
                self._connect(peers)
            with self._sharing_script(peers, rows):
                yield
        except BaseException:
            self.close()  # Calls that still wait must not run with the rows of the next generation.
            raise
        if self._link:
            self._link.forget_values()

    def close(self) -> None:
        """Closes the environments that are open on this rank, unless it is the main process."""
        for line in self._keys.lines:
            line.close()
        if self._link:
            self._link.forget_values()
            self._link.close()
        self._link = None

    def _is_connected(self) -> bool:
        if self._is_main:
            return all(line.is_open for line in self._keys.lines)
        return self._link is not None and not self._link.dropped

    def _connect(self, peers: Peers) -> None:
        self.close()
        if self._is_main:
            for line, far_end in zip(self._keys.lines, peers.receive_sockets(), strict=True):
                line.open(far_end)
            return
        self._link = FarLink(self._keys)
        peers.send_socket(self._link.fd)
        self._link.started()

    @contextlib.contextmanager
    def _sharing_script(self, peers: Peers, rows: list[dict[str, object]]) -> Iterator[None]:
        if not self._script:
            yield
        elif self._is_main:
            self._script.others = peers
            yield
        else:
            generation = self._script.begin(self._trainer, rows, peers.count)
            peers.answer = generation.results
            with _caller.chore(lambda _: generation.raise_error()):
                yield
