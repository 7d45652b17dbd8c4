"""Joins verl's trainers colocate_async and separate_async with a `Stream`.

The hooks are set on the trainer object. A subclass would need a new name in `trainer_mode`, and verl reads
`parameter_sync_step` from the section of that name.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

import transfer_queue as tq

from .._stream import Stream
from .carried import Carried

if TYPE_CHECKING:
    from verl.trainer.ppo.v1.trainer_base import PPOTrainer

# These keys of a sequence's extra_fields have its `Carried`, and in the first sequence of a group also its figures.
SEQUENCE, FIGURES = "focus", "focus_figures"


class Asynchronous:
    """Pauses the job whenever verl touches its servers, and reads what has travelled in verl's queue."""

    def __init__(self, trainer: PPOTrainer, stream: Stream) -> None:
        self.stream = stream
        self._trainer = trainer
        # verl saves the queue's tags and its data one after the other. A group that ended in between could be stored
        # as finished, but without its sequences. So no status changes while a thread holds this lock.
        self.saving = threading.Lock()
        self._is_colocated = trainer.trainer_mode == "colocate_async"
        self._servers = trainer.checkpoint_manager if self._is_colocated else trainer.standalone_checkpoint_manager
        # The figures of the groups that this step has trained, and of those that it has dropped as stale or by its filter.
        self._trained: list[str] = []
        self._stale: list[str] = []
        self._filtered: list[str] = []
        self._set_hooks()

    def wait_for_weights(self) -> None:
        """Returns when the servers have the trainer's weights. With some backends, `update_weights` returns earlier."""
        if not self._is_colocated:
            self._servers.wait_for_weight_update()

    def take(self, keys: Sequence[str]) -> dict[str, Carried]:
        """Reads the sequences of a batch, which an earlier step or process may have generated."""
        fields = _extra_fields(keys)
        self._trained += [extra[FIGURES] for extra in fields if FIGURES in extra]
        return {key: Carried.unpacked(extra.get(SEQUENCE, {})) for key, extra in zip(keys, fields, strict=True)}

    def step_metrics(self) -> dict[str, float]:
        """Records the step that verl has just made, and returns its metrics."""
        trained, self._trained = self._trained, []
        stale, self._stale = self._stale, []
        filtered, self._filtered = self._filtered, []
        return self.stream.step_metrics(trained, stale, filtered, self._trainer.global_steps - 1)

    def _set_hooks(self) -> None:
        trainer, stream = self._trainer, self.stream
        sample_end, step_end, save = trainer.on_sample_end, trainer.on_step_end, trainer._save_checkpoint
        evict = trainer.replay_buffer._evict_terminal_groups

        def on_sample_end() -> None:
            if self._is_colocated:  # verl aborts all requests here, and its servers sleep until the end of the step
                stream.hold(self._interrupt)
            sample_end()

        def on_step_end() -> None:
            stream.hold(self._interrupt)
            step_end()
            self.wait_for_weights()
            stream.release(trainer.global_steps)

        def save_checkpoint() -> None:
            with self.saving:
                stream.store()
                save()

        def note_and_evict(step: int, partition: str, reasons: Sequence[set[str]]) -> object:
            stream.check()  # verl comes here in each poll of its queue
            stale, filtered, *_ = reasons
            self._stale += _figures_of(stale)
            self._filtered += _figures_of(filtered - stale)
            return evict(step, partition, reasons)

        trainer.on_sample_end = on_sample_end
        trainer.on_step_end = on_step_end
        trainer._save_checkpoint = save_checkpoint
        trainer.replay_buffer._evict_terminal_groups = note_and_evict

    def _interrupt(self) -> None:
        """verl starts vLLM without a route for aborts. SGLang has one, which the job uses itself."""

        async def abort() -> None:
            await asyncio.gather(*(replica.abort_all_requests(abort_only=True) for replica in self._servers.replicas))

        if self._trainer.config.actor_rollout_ref.rollout.name == "vllm":
            asyncio.run(abort())


def _figures_of(uids: set[str]) -> list[str]:
    first_sequences = _extra_fields([f"{uid}_0_0" for uid in sorted(uids)])
    return [extra[FIGURES] for extra in first_sequences if FIGURES in extra]


def _extra_fields(keys: Sequence[str]) -> list[Mapping[str, Any]]:
    if not keys:
        return []
    stored = tq.kv_batch_get(keys=list(keys), partition_id="train", select_fields=["extra_fields"])
    return [getattr(extra, "data", extra) for extra in stored["extra_fields"]]
