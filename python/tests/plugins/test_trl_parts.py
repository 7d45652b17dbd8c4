"""Only the main process has the whole batch. test_trl_updates.py checks that the parts of two ranks make the right update."""

from unittest import mock

import two_ranks
from focus_rollouts import JobError, trainable
from focus_rollouts.plugins._samples import Sample
from plugged import PluginTest
from test_trl_sampler import config, trainer_of

# TRL would train on four rollouts in each rank. With the entropy bonus, no row skips the model.
SIZES = {"per_device_train_batch_size": 4, "entropy_coef": 0.1, **two_ranks.CONFIG}


class PartsTest(PluginTest):
    def test_the_second_rank_unpickles_only_the_rows_that_it_trains(self) -> None:
        def train() -> None:
            unpickled = []

            def restore(sample: Sample, fields: dict) -> None:
                vars(sample).update(fields)
                unpickled.append(sample)

            trainer = trainer_of(config(self.dir, **SIZES), reward_funcs=lambda completions, **_: [0, 1, 2, 3])
            with mock.patch.object(Sample, "__setstate__", restore, create=True):
                trainer.train()
            if not trainer.accelerator.is_main_process:
                trained = [row for [part] in trainer._buffered_inputs for row in part["samples"]]
                self.assertEqual(len(trained), 4)
                self.assertCountEqual(*([row.response.tolist() for row in rows] for rows in (unpickled, trained)))

        two_ranks.run(self.dir, train)
        self.assertEqual(len(list(filter(trainable, self.rows()))), 8)

    def test_what_the_main_process_finds_in_the_rows_stops_both_ranks(self) -> None:
        def train() -> None:
            settings = {"policy.kind": "tinylm", "policy.logprobs": "raw", "warnings.logprobs-unchecked": "error"}
            trainer = trainer_of(config(self.dir, temperature=2, **SIZES), job=self.job, set=settings)
            self.assertRaisesRegex(JobError, "another temperature", trainer.train)
            with mock.patch.object(trainer, "_plan", side_effect=JobError("the packs repeat")):
                self.assertRaisesRegex(JobError, "the packs repeat", trainer._deal, [], 1, 4)

        two_ranks.run(self.dir, train)
