"""A critic with the code of slime and miles. It needs clones, so CI does not run this; see .ci/README.md."""

import itertools
import sys
import threading
import unittest
from argparse import Namespace
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from unittest import mock

import torch
from checkouts_slime_plugin import SlimeRoundTest
from focus_rollouts import trainable, trainers
from plugged import FOLDS
from test_slime_critic import GAE, PPO, assert_follows_gae, folded_rows, with_values
from theirs import load


class ContextParallel:
    """Runs slime's `compute_advantages_and_returns` on ranks that are threads."""

    def __init__(self, size):
        self.size, self.own, self.parts, self.barrier = size, threading.local(), [None] * size, threading.Barrier(size)
        self.mpu = mock.Mock(
            get_context_parallel_rank=lambda: self.own.rank, get_context_parallel_world_size=lambda: size
        )
        names = "get_logits_and_tokens_offset_with_cp", "all_gather_with_cp", "slice_log_prob_with_cp"
        dist = SimpleNamespace(nn=SimpleNamespace(all_reduce=self.all_reduce))
        self.cp = load("slime/backends/megatron_utils/cp_utils.py", *names, mpu=self.mpu, dist=dist)
        names = "get_advantages_and_returns_batch", "chunked_gae", "chunked_discounted_returns"
        own_gae = load("slime/utils/ppo_utils.py", *names, F=torch.nn.functional)
        self.compute = load(
            "slime/backends/megatron_utils/loss.py",
            "compute_advantages_and_returns",
            mpu=self.mpu,
            load_function={GAE: trainers.slime_gae}.get,
            **vars(own_gae),
        ).compute_advantages_and_returns

    def all_reduce(self, tensor, group):
        self.parts[self.own.rank] = tensor
        self.barrier.wait(60)
        total = sum(self.parts)
        self.barrier.wait(60)
        return total

    def targets(self, data, **flags):
        """Returns the whole advantages and returns."""
        args = Namespace(use_rollout_logprobs=False, use_opd=False, normalize_advantages=False, **PPO | flags)
        lengths = list(zip(data["total_lengths"], data["response_lengths"]))

        def on_rank(rank):
            self.own.rank = rank
            own = data | {"values": [self.cp.slice_log_prob_with_cp(v, *n) for v, n in zip(data["values"], lengths)]}
            self.compute(args, own)
            return [
                [self.cp.all_gather_with_cp(part, *n).detach() for part, n in zip(own[key], lengths)]
                for key in ("advantages", "returns")
            ]

        modules = {"slime.backends.megatron_utils.cp_utils": self.cp, "megatron.core": SimpleNamespace(mpu=self.mpu)}
        with mock.patch.dict(sys.modules, modules), ThreadPoolExecutor(self.size) as ranks:
            return next(ranks.map(on_rank, range(self.size)))


class GaeTest(unittest.TestCase):
    def setUp(self):
        self.rows = folded_rows()
        self.data, self.values = with_values(self.rows)

    def test_slime_calls_the_hook(self):
        for size, lam in itertools.product((1, 2, 3), (0.9, 1.0)):
            assert_follows_gae(self.rows, self.values, lam, *ContextParallel(size).targets(self.data, lambd=lam))

    def test_without_the_hook_slime_is_right_only_at_lambda_1(self):
        own = ContextParallel(2).targets
        assert_follows_gae(self.rows, self.values, 1, *own(self.data, lambd=1, custom_advantage_function_path=None))
        found = own(self.data, lambd=0.9, custom_advantage_function_path=None)
        self.assertRaises(AssertionError, assert_follows_gae, self.rows, self.values, 0.9, *found)

    def test_miles_has_the_rule_itself(self):
        state = mock.Mock()
        state().cp.size = 1
        names = "get_advantages_and_returns_batch", "chunked_gae"
        folder = "miles/backends/training_utils/loss/hub"
        own_gae = load(f"{folder}/math_utils.py", *names, get_parallel_state=state, F=torch.nn.functional)
        compute = load(f"{folder}/advantages.py", "compute_advantages", **vars(own_gae)).compute_advantages
        kl = [torch.zeros_like(own) for own in self.data["values"]]
        found = compute(Namespace(qkv_format="thd", **PPO), kl, log_probs=None, **self.data)
        assert_follows_gae(self.rows, self.values, PPO["lambd"], *found)


class RoundTest(SlimeRoundTest):
    def test_each_sequence_of_a_group_of_one_has_its_return_as_its_reward(self):
        notes = "context.structured_summary=true"
        args = self.flags(*FOLDS, notes, line=["--use-dynamic-batch-size", "--lambd=0.9"])
        vars(args).update(advantage_estimator="ppo", custom_advantage_function_path=GAE)
        vars(args).update(n_samples_per_prompt=1, global_batch_size=3, actor_num_gpus_per_node=2)
        samples = [sample for group in self.train(args) for sample in group]
        _, rewards = trainers.slime_advantages(args, samples)
        got = {tuple(s.tokens): round(reward, 5) for s, reward in zip(samples, rewards) if any(s.loss_mask)}
        rows = list(filter(trainable, self.rows()))
        self.assertTrue(any(row["return"] != row["reward"] for row in rows))
        self.assertEqual(got, {tuple(row["token_ids"]): round(row["return"], 5) for row in rows})
