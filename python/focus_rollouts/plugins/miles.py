"""The plug-in for miles' train.py and train_async.py.

--rollout-function-path focus_rollouts.plugins.miles.generate_rollout
--custom-reward-post-process-path focus_rollouts.trainers.slime_advantages
--focus-job job.yaml
"""

from __future__ import annotations

import argparse
import asyncio
import json
import pathlib
from collections.abc import Sequence
from typing import Any, override

from . import _releases

with _releases.checked(_releases.MILES):
    from miles.rollout.base_types import BaseRolloutFn, RolloutFnEvalOutput, RolloutFnTrainOutput
    from miles.utils.args.custom_function import CustomFunctionConfig
    from miles.utils.args.runtime import AllConfig
    from miles.utils.data import _build_messages, read_file
    from miles.utils.environ import use_legacy_rollout_v1
    from miles.utils.processing_utils import load_processor
    from miles.utils.sampling_mask import RolloutSamplingMask
    from miles.utils.types import Sample as MilesSample

from ._jobfile import refuse
from ._miles.trainer import Miles
from ._releases import Names
from ._slime.flags import defaults_of
from ._slime.rounds import Rounds, close_all, rounds_of
from ._slime.rules import OF_AN_EVALUATION
from ._slime.trainer import Imported

_HOOKS = [
    Names(
        "miles.rollout.base_types",
        [
            "RolloutFnTrainOutput(samples, metrics)",
            "RolloutFnEvalOutput(data, metrics)",
            "RolloutFnConstructorInput(args, data_source)",
            "RolloutFnBaseInput.rollout_id",
            "RolloutFnBaseInput.evaluation",
        ],
    ),
    Names("miles.utils.eval_config.EvalDatasetConfig", OF_AN_EVALUATION.split()),
    Names("miles.utils.sampling_mask", ["RolloutSamplingMask(ids, offsets)"]),
    Names("miles.rollout.data_source.DataSource", ["get_samples"]),
    Names("miles.ray.rollout.train_data_conversion", ["_post_process_rewards(custom_reward_post_process_func)"]),
]
# miles' parser also has the flags of SGLang and its router.
_OF_SGLANG = ("sglang_", "eval_sglang_", "router_")


# miles would run a plain function on its event loop, so these are classes. They have the names of slime's functions.
class generate_rollout(BaseRolloutFn):  # type: ignore[misc, unused-ignore]
    """Generates the rounds of training and the datasets of evaluations on miles' engines. miles makes and calls it.

    It reads `--focus-job`, and optionally `--focus-set`, `--focus-out`, `--focus-program` and `--focus-workers`.

    given: miles' flags and its data source.
    """

    def __init__(self, given: Any, /) -> None:
        super().__init__(given)
        # miles gives each flag that names a function as an object.
        args = {name: one.path if isinstance(one, CustomFunctionConfig) else one for name, one in given.args}
        parser = argparse.ArgumentParser()
        AllConfig.add_arguments(parser)
        defaults = {name: one for name, one in defaults_of(parser).items() if not name.startswith(_OF_SGLANG)}
        self._trainer = _InstalledMiles(argparse.Namespace(**args), defaults)
        self._trainer.require(type(self))
        self._source = given.data_source
        self._start: int = args["start_rollout_id"] or 0

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Adds the flags of focus to miles' parser. The file of `--custom-config-path` can set them too."""
        refuse("miles", {"unset MILES_USE_LEGACY_ROLLOUT_V1": use_legacy_rollout_v1()})
        parser.add_argument("--focus-job", help="the job file of focus")
        parser.add_argument("--focus-set", nargs="*", help="KEY=VALUE for each key that overrides the job file")
        parser.add_argument("--focus-out", help="the folder for the runs of focus")
        parser.add_argument("--focus-program", help="your own build of focus")
        parser.add_argument("--focus-workers", type=json.loads, help="the keys for workers of focus, as JSON")

    @override
    async def __call__(self, call: Any, /) -> Any:
        rounds = rounds_of(self._trainer.args.run_uuid, lambda: Rounds(self._trainer, self._start))
        # A round takes long, and miles answers other calls on this event loop.
        if call.evaluation:
            return await asyncio.to_thread(rounds.evaluate, call.rollout_id)
        return await asyncio.to_thread(self._train, rounds, call.rollout_id)

    @override
    def load(self, directory: pathlib.Path) -> None:
        """Notes the step of the checkpoint in this directory. The first call can be a replay, and does not tell it."""
        self._start = int(directory.parent.name) + 1

    @override
    def drop_saved_in_flight(self, directory: pathlib.Path) -> None:
        """miles calls this with the directory, in place of `load`, if its dataset begins again."""
        self.load(directory)

    @override
    async def dispose(self) -> None:
        """Ends the jobs."""
        await asyncio.to_thread(close_all)

    def _train(self, rounds: Rounds, number: int) -> Any:
        return rounds.train(number, self._source)


class generate_rollout_fully_async(generate_rollout):
    """Replaces miles' flag `--fully-async`. A round takes the groups that end first, and the others go on."""

    def _train(self, rounds: Rounds, number: int) -> Any:
        return rounds.train_fully_async(number, self._source)


class _InstalledMiles(Miles):
    imported = Imported(
        MilesSample, RolloutFnTrainOutput, RolloutFnEvalOutput, read_file, _build_messages, load_processor
    )
    sampling_mask = RolloutSamplingMask

    def uses(self) -> Sequence[Names]:
        return [*super().uses(), *_HOOKS]
