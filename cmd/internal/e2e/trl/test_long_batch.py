"""Two ranks of TRL take a step whose rollouts last longer than gloo's timeout. gloo has only the real clock."""

import datetime
import time

import test_trl_plugin as plugin
import torch
from plugged import PluginTest

TIMEOUT = 10


def slow_checksums(completion_ids, **_):
    time.sleep(1.5 * TIMEOUT)
    return plugin.checksums(completion_ids)


class LongBatch(PluginTest):
    trainer = plugin.TRLPluginTest.trainer
    on_two_ranks = plugin.TRLPluginTest.on_two_ranks
    assert_our_gradient = plugin.TRLPluginTest.assert_our_gradient

    def test_the_second_rank_outlasts_its_timeout(self):
        def train(**config):
            trainer = self.trainer(reward=slow_checksums, set={"policy.kind": "tinylm"}, ddp_timeout=TIMEOUT, **config)
            torch.distributed.barrier()
            # With use_cpu, transformers does not hand ddp_timeout to the process group.
            torch.distributed.group.WORLD.set_timeout(datetime.timedelta(seconds=TIMEOUT))
            trainer.train()

        self.on_two_ranks(train)
