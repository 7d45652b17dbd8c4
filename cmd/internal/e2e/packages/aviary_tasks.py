"""The environments of aviary that run offline, and data sets of them."""

import sys
from unittest import mock

from aviary.core import DummyEnv, DummyTaskDataset, TaskDataset

with mock.patch.dict(sys.modules, datasets=mock.Mock()):  # only its own data set needs this package, for a download
    from aviary.envs.gsm8k import CalculatorEnv, CalculatorEnvConfig

__all__ = ["CalculatorEnv", "DummyEnv", "DummyTaskDataset", "Sums"]


class Sums(TaskDataset):  # type: ignore[misc]  # mypy does not read aviary
    """Sums in which each call has a reward, and a wrong call does not end the episode."""

    def __len__(self) -> int:
        return 3

    def get_new_env_by_idx(self, idx: int) -> CalculatorEnv:
        config = CalculatorEnvConfig(tool_success_reward=0.25, done_on_failure=False)
        return CalculatorEnv(str(idx), f"What is\n2 + {3 + idx}?", 5 + idx, config)
