"""How batches of any shape are dealt to verl's ranks and updates. steps_verl.py checks whole steps."""

import collections
import math
import random
from types import SimpleNamespace
from unittest import mock

import numpy
from focus_rollouts.plugins._samples import Sample, blank
from plugged import TREE
from test_verl_plugin import Carried, KVBatchMeta, VerlTrainerTest, dispatch_infos

TRAINED = Sample([1], [2], [1], [0.0], [1.0], 1.0)
ACTOR = "actor_rollout_ref.actor"


class Dealing(VerlTrainerTest):
    overrides: tuple[str, ...] = ()

    def setUp(self) -> None:
        super().setUp()
        self.server = self.serve()
        self.verl = self.trainer(f"{ACTOR}.ppo_mini_batch_size=2", *self.overrides, server=self.server)

    def batch(self, groups: list[list[int]], ranks: int) -> KVBatchMeta:
        """groups: the number of trained sequences of each rollout."""
        self.verl.actor_rollout_wg = SimpleNamespace(
            _dispatch_info={"actor": dispatch_infos(ranks)},
            update_actor=mock.Mock(return_value={"metrics": {"mfu": [0]}}),
        )
        self.samples = {
            f"{group}_{rollout}_{i}": sample
            for group, sizes in enumerate(groups)
            for rollout, size in enumerate(sizes)
            for i, sample in enumerate([TRAINED] * size or [blank()])
        }
        for key, sample in self.samples.items():
            self.verl.agent_loop_manager._updates.add(key, Carried.of(sample))
            self.queue.fields[key]["uid"] = key
        tags = [{"seq_len": random.Random(key).randint(2, 16000)} for key in self.samples]
        return KVBatchMeta("train", list(self.samples), tags)

    def updates(self, groups: list[list[int]], ranks: int) -> list[list[str]]:
        """Returns the trained keys of each update."""
        self.verl._update_actor(self.verl._balance_batch(self.batch(groups, ranks), {}), {})
        [self.sent] = self.verl.actor_rollout_wg.update_actor.call_args.args
        return self.trained_keys(ranks)

    def trained_keys(self, ranks: int) -> list[list[str]]:
        self.assertCountEqual(filter(self.samples.get, self.sent.keys), self.samples)
        # Each rank takes its part of the batch, and cuts it into mini-batches in order.
        keys = numpy.reshape(self.sent.keys, (ranks, -1, self.sent.extra_info["mini_batch_size"] // ranks))
        return [[key for key in update.flat if self.samples.get(key) is TRAINED] for update in keys.swapaxes(0, 1)]


class DealingTest(Dealing):
    def test_plain_groups_keep_the_order_of_verl(self) -> None:
        self.updates([[3] * 4], 2)  # an earlier batch must leave nothing behind
        self.verl.config.actor_rollout_ref.actor.shuffle = True
        groups = [[1] * 4] * 4
        theirs = self.verl._balance_batch.__wrapped__(self.verl, self.batch(groups, 2), {})
        self.assertEqual(len(self.updates(groups, 2)), 2)
        self.assertEqual((self.sent.keys, self.sent.extra_info["dataloader_kwargs"]), (theirs.keys, {"shuffle": True}))

    def test_plain_groups_with_failures_fill_their_updates_evenly(self) -> None:
        for ranks, count in (1, 9), (2, 17), (4, 18), (8, 25):
            sizes = list(map(len, self.updates([[1] * 4] * (count // 4) + [[1] * (count % 4)], ranks)))
            self.assertEqual((sum(sizes), max(sizes) - min(sizes) <= 1), (count, True), sizes)

    def test_plain_groups_with_masked_rollouts_fill_their_updates_evenly(self) -> None:
        for ranks in 1, 2, 4:
            self.assertEqual(list(map(len, self.updates([[1] * 4] * 2 + [[0] * 4] * 6, ranks))), [2] * 4)

    def test_folds_change_no_number_of_updates_and_divide_nothing(self) -> None:
        settings = self.verl.config.actor_rollout_ref
        for seed in range(40):
            rng = random.Random(seed)
            ranks = rng.choice([1, 2])
            micro = [rng.choice([1, 2, 4]) for _ in range(3)]
            settings.actor.ppo_micro_batch_size_per_gpu = micro[0]
            settings.rollout.log_prob_micro_batch_size_per_gpu = micro[1]
            settings.ref.log_prob_micro_batch_size_per_gpu = micro[2]
            groups = [[100 if seed == 0 else 2, 1, 3]]
            for _ in range(rng.randint(0, 9)):
                sizes = rng.choice([[0], [0], [0, 1, 2, 5]])  # the credit can leave whole groups out
                groups.append(rng.choices(sizes, k=rng.randint(2, 4)))
            with self.subTest(seed=seed):
                unfolded = len(self.updates([[1] * len(group) for group in groups], ranks))
                updates = self.updates(groups, ranks)
                self.assertEqual(len(updates), min(unfolded, sum(map(numpy.count_nonzero, groups))))
                self.assertTrue(all(updates))
                depth = 1 if sum(map(any, groups)) >= unfolded else 2
                units = [{tuple(key.split("_")[:depth]) for key in update} for update in updates]
                self.assertEqual(set(collections.Counter(one for own in units for one in own).values()), {1})
                self.assertLessEqual(max(map(len, units)) - min(map(len, units)), 1)
                self.assertEqual(self.sent.extra_info["mini_batch_size"] % (ranks * micro[0]), 0)
                self.assertEqual(len(self.sent) % (ranks * math.lcm(*micro)), 0)

    def test_no_update_is_left_without_a_trained_token(self) -> None:
        self.assertEqual(list(map(len, self.updates([[2, 3, 0, 0]] + [[0] * 4] * 5, 2))), [2, 3])

    def test_trees_without_a_trained_token(self) -> None:
        self.verl = self.trainer(f"{ACTOR}.ppo_mini_batch_size=2", set=[TREE], server=self.server)
        self.assertEqual(self.updates([[0] * 5] * 3, 2), [[]])

    def test_the_start_tells_of_a_term_without_weights(self) -> None:
        with self.assertWarnsRegex(Warning, "kl_cov.*loss-unweighted"):
            self.trainer(f"{ACTOR}.policy_loss.loss_mode=kl_cov", set=[TREE], server=self.server)

    def test_the_start_tells_what_a_tree_is_divided_by(self) -> None:
        sums = f"{ACTOR}.loss_agg_mode=seq-mean-token-sum"
        with self.assertWarnsRegex(Warning, "rollout.n.*planned rollouts.*loss-unweighted"):
            self.trainer(sums, set=[TREE], server=self.server)
        self.trainer(sums, set=["warnings.loss-unweighted=error"], server=self.server)
        self.trainer(set=[TREE, "warnings.loss-unweighted=error"], server=self.server)

    def test_a_rewritten_history_is_refused_where_the_loss_would_be_wrong(self) -> None:
        loss = self.verl.config.actor_rollout_ref.actor.policy_loss
        for name in "sapo", "geo_mean":
            loss.loss_mode = name
            self.updates([[1] * 4] * 2, 2)
            with self.assertRaisesRegex(ValueError, f"{name}.*policy.history"):
                self.updates([[2] * 4] * 2, 2)
        loss.loss_mode = "gspo"
        self.updates([[2] * 4] * 2, 2)
        self.verl.config.distillation.enabled = True
        with self.assertRaisesRegex(ValueError, "distillation.enabled.*policy.history"):
            self.updates([[2] * 4] * 2, 2)
