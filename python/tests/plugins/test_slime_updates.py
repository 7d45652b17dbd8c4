"""The padding and the logged reward for slime. checkouts_slime_updates.py checks them with a clone of slime."""

import statistics
import unittest
from types import SimpleNamespace

from focus_rollouts.plugins._slime.updates import log_each_rollout_once, missing

FLAGS = {
    "global_batch_size": 2,
    "micro_batch_size": 3,
    "use_dynamic_batch_size": True,
    "megatron_config_path": None,
    "debug_rollout_only": False,
}
INTERLEAVED = {"pipeline_model_parallel_size": 2, "virtual_pipeline_model_parallel_size": 2}


class SlimeUpdatesTest(unittest.TestCase):
    def test_each_update_is_filled_until_the_ranks_divide_it(self) -> None:
        sizes = [2, 1, 4, 5]
        for flags, updates in [
            ({}, [8, 16]),
            ({"tensor_model_parallel_size": 2}, [4, 12]),
            ({"context_parallel_size": 2, "pipeline_model_parallel_size": 2}, [4, 10]),
            ({"tensor_model_parallel_size": 8}, [3, 9]),
            ({"tensor_model_parallel_size": 8, "megatron_config_path": "actor.yaml"}, [8, 16]),
            (INTERLEAVED, [8, 16]),
            (INTERLEAVED | {"microbatch_group_size_per_vp_stage": 3}, [12, 12]),
            ({"use_dynamic_batch_size": False}, [24, 24]),
            ({"debug_rollout_only": True}, [3, 9]),
        ]:
            with self.subTest(flags):
                blanks = missing(SimpleNamespace(**FLAGS | flags), sizes, 8)
                self.assertEqual([sum(sizes[:2] + blanks[:2]), sum(sizes[2:] + blanks[2:])], updates)

    def test_plain_groups_get_no_padding(self) -> None:
        self.assertEqual(missing(SimpleNamespace(**FLAGS), [1] * 4, 8), [0] * 4)

    def test_the_logged_reward_is_a_mean_over_rollouts(self) -> None:
        rollouts = [(0, 1.0), (0, 1.0), (0, 1.0), (1, 0.0)]
        samples = [SimpleNamespace(rollout_id=number, reward=reward, metadata={}) for number, reward in rollouts]
        log_each_rollout_once(samples)
        logged = [sample.metadata.get("raw_reward", sample.reward) for sample in samples]
        self.assertEqual(statistics.fmean(logged), 0.5)
        self.assertEqual(logged[2:], [1.0, 0.0])
        self.assertEqual([sample.reward for sample in samples], [1.0, 1.0, 1.0, 0.0])
