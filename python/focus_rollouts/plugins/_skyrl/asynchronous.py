"""Joins SkyRL's fully asynchronous trainer with a `Stream`.

SkyRL's own loop limits the open groups, counts the epochs and remembers which prompts it has trained. It needs a group
for each prompt, so a group without a reward keeps its place in the batch, as in the synchronous trainer.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import dataclasses
import itertools
from collections.abc import AsyncIterator, Sequence
from typing import TYPE_CHECKING, Any, override

from skyrl.train.fully_async_trainer import FullyAsyncRayPPOTrainer

from ..._protocol._wire import JobError
from .._samples import scored
from .._stream import Group, Stream, Task

if TYPE_CHECKING:
    from skyrl.backends.skyrl_train.training_batch import TrainingInputBatch
    from skyrl.train.fully_async_trainer import GeneratedOutputGroup

# A group waits in SkyRL's buffer as an output with only this key. It is converted with its batch, because a blank
# sequence takes its reward, its arrays and its image from the other groups.
GROUP = "focus_group"


class AwaitedStream:
    """A `Stream` for SkyRL's event loop. A group that plays takes no thread of the pool that sends the weights."""

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self._is_released = asyncio.Event()

    async def play(self, task: Task) -> Group:
        # During a hold, the first task of a source would block the loop that must end the hold.
        while not self._is_released.is_set():
            await self._is_released.wait()
        ended: concurrent.futures.Future[Group] = concurrent.futures.Future()
        ended.set_running_or_notify_cancel()  # SkyRL cancels its open calls at the end, and the group may still arrive.

        def deliver(_: int, group: Group) -> bool:
            has_reward = is_scored(group)
            ended.set_result(group)
            return has_reward

        def fail(error: BaseException) -> None:
            if not ended.done():
                ended.set_exception(error)

        self.stream.submit([task], deliver, fail)
        return await asyncio.wrap_future(ended)

    @contextlib.asynccontextmanager
    async def moving_to(self, version: int) -> AsyncIterator[None]:
        """Holds the job while the block sends the weights of this version. After an error, the job stays paused."""
        self._is_released.clear()
        # SkyRL starts vLLM with its route for aborts, which the job uses itself.
        await asyncio.to_thread(self.stream.hold, lambda: None)
        yield
        await asyncio.to_thread(self.stream.release, version)
        self._is_released.set()


class FullyAsynchronous(FullyAsyncRayPPOTrainer):  # type: ignore[misc, unused-ignore]
    """Pauses the job for each update, and converts the groups of each batch. Its generator has `groups` and `_output`."""

    # The figures of the present batch's groups that have a reward, and of those that SkyRL has dropped beside it.
    _figures: list[str]
    _filtered: list[str]
    _has_trained = False
    _has_skipped = False

    @override
    async def train(self) -> None:
        groups: AwaitedStream = self.generator.groups
        send = self.dispatch.save_weights_for_sampler

        async def send_during_a_pause() -> None:
            # SkyRL's own pause keeps the open requests, so their tokens would not tell where the weights changed.
            # At both of its calls, global_step is the number of finished steps.
            async with groups.moving_to(self.global_step):
                await send()

        self.dispatch.save_weights_for_sampler = send_during_a_pause
        with contextlib.closing(groups.stream):
            await super().train()
        if self._has_skipped and not self._has_trained:
            raise JobError("no rollout of the training has a reward: `focus inspect` on the run says why")

    @override
    def _should_keep_group(self, group: GeneratedOutputGroup) -> bool:
        """With `sample_full_batch`, SkyRL can replace a group. It would keep one that has no trained token."""
        return is_scored(_played(group)) and bool(super()._should_keep_group(self._converted([group])[0]))

    @override
    def convert_generation_group_mini_batch_to_training_input(
        self, kept: list[GeneratedOutputGroup], dropped: list[GeneratedOutputGroup] | None = None, /
    ) -> TrainingInputBatch | None:
        """Returns None if no group has a reward. Groups that fail end first, so a sound job can have such a batch."""
        self._figures = [_played(one).figures for one in kept if is_scored(_played(one))]
        # SkyRL logs the rewards of the dropped groups too.
        with_rewards = [one for one in dropped or () if is_scored(_played(one))]
        self._filtered = [_played(one).figures for one in with_rewards]
        if not self._figures:
            return None
        groups = self._converted(kept + with_rewards)
        return super().convert_generation_group_mini_batch_to_training_input(groups[: len(kept)], groups[len(kept) :])

    @override
    async def _run_training(self, training_input: TrainingInputBatch | None) -> dict[str, float]:
        status: dict[str, float] = {}
        if training_input is None:
            self._has_skipped = True
        else:
            status = await super()._run_training(training_input)
            self._has_trained = True
        stream: Stream = self.generator.groups.stream
        metrics = await asyncio.to_thread(stream.step_metrics, self._figures, [], self._filtered, self.global_step - 1)
        self.all_metrics.update(metrics)
        return status

    def _converted(self, groups: Sequence[GeneratedOutputGroup]) -> list[GeneratedOutputGroup]:
        """Returns the groups with the outputs that SkyRL expects. One of them must have a reward."""
        rows = [_played(one).rows for one in groups]
        whole: dict[str, Any] = self.generator._output("train", [one.uid for one in groups], rows)
        uids = [name.instance_id for name in whole["trajectory_ids"]]
        ends = itertools.accumulate(len(list(same)) for _, same in itertools.groupby(uids))
        converted = []
        for group, (start, end) in zip(groups, itertools.pairwise([0, *ends]), strict=True):
            output = {name: column[start:end] for name, column in whole.items()}
            converted.append(dataclasses.replace(group, generator_output=output))
        return converted


def is_scored(group: Group) -> bool:
    return bool(scored(group.rows))


def _played(group: GeneratedOutputGroup) -> Group:
    played: Group = group.generator_output[GROUP]
    return played
