"""What verl's trainer decides about packs: the ranks and updates of the groups, and the losses that allow them.

steps_verl_packs.py checks the workers.
"""

import itertools
from types import SimpleNamespace
from unittest import mock

import numpy
import torch
import verl_batches
from focus_rollouts.plugins import _costs
from focus_rollouts.plugins._passes import Sorted
from plugged import without
from test_verl_plugin import OmegaConf, VerlTrainerTest, dispatch_infos

with without("ray", "transfer_queue"):
    from focus_rollouts.plugins._verl.settings import bound_to_micro_batches
    from verl.trainer.ppo.core_algos import POLICY_LOSS_REGISTRY
    from verl.utils.config import omega_conf_to_dataclass

ACTOR = "actor_rollout_ref.actor"
LIMIT = 16384  # verl's default for a micro-batch


def tree_tokens(sequences):
    """Counts the distinct prefixes, without the code of focus."""
    if len(sequences) < 2:
        return sum(map(len, sequences))
    shortest = min(map(len, sequences))
    heads = numpy.stack([ids[:shortest] for ids in sequences])
    common = int(numpy.append((heads != heads[0]).any(0), True).argmax())
    rests = sorted((ids[common:] for ids in sequences if len(ids) > common), key=lambda ids: ids[0])
    return common + sum(tree_tokens(list(same)) for _, same in itertools.groupby(rests, lambda ids: ids[0]))


class DealingTest(VerlTrainerTest):
    def setUp(self):
        super().setUp()
        self.shapes = verl_batches.Shapes(150000)

    def deal(self, groups, ranks, updates=1, *more):
        """Returns the keys of each update on each rank, as verl's workers get them."""
        sizes = f"{ACTOR}.ppo_mini_batch_size={len(groups) // updates}", f"actor_rollout_ref.rollout.n={len(groups[0])}"
        self.verl = self.trainer(*sizes, f"{ACTOR}={{shuffle: true, use_dynamic_bsz: true}}", *more, server="unused")
        workers = {"_dispatch_info": {"actor": dispatch_infos(ranks), "train": dispatch_infos(ranks)}}
        update = mock.Mock(return_value={"metrics": {"mfu": [0]}})
        self.verl.actor_rollout_wg = self.verl.critic_wg = SimpleNamespace(**workers, update_actor=update)
        self.verl.agent_loop_manager._packs.estimate = _costs.Estimate(_costs.ON_A_CPU, hidden_size=4096)
        batch = verl_batches.put(self.verl, self.queue, groups)
        self.keys = list(batch.keys)
        self.verl._update_actor(self.verl._balance_batch(batch, {}), {})
        [self.sent] = update.call_args.args
        self.assertEqual(self.sent.extra_info["global_batch_size"], len(groups) // updates * len(groups[0]))
        keys = numpy.reshape(self.sent.keys, (ranks, -1, self.sent.extra_info["mini_batch_size"] // ranks))
        found = [[[key for key in own if not key.startswith("pad")] for own in one] for one in keys.swapaxes(0, 1)]
        self.assertCountEqual([key for one in found for own in one for key in own], self.keys)
        return found

    def ids(self, keys):
        return [self.queue.fields[key]["input_ids"].numpy() for key in keys]

    def computed(self, keys_of_ranks):
        """Returns the tokens that each rank computes, if all make equally many passes."""
        ranks = [Sorted(keys, self.ids(keys)) for keys in keys_of_ranks]
        passes = max(len(own.cut(LIMIT)) for own in ranks)
        packs = [[own.rows[part] for part in own.divided(own.cut(LIMIT), passes)] for own in ranks]
        sizes = [[tree_tokens(self.ids(pack)) for pack in own] for own in packs]
        self.assertLessEqual(max(map(max, sizes)), LIMIT)
        return list(map(sum, sizes))

    def assert_nearly_ideal(self, groups):
        [update] = self.deal(groups, 8)
        ideal, computed = tree_tokens(self.ids(self.keys)), self.computed(update)
        self.assertGreater(sum(map(len, self.ids(self.keys))), 4 * ideal)
        self.assertLessEqual(sum(computed), 1.2 * ideal)
        self.assertLessEqual(max(computed), 1.1 * numpy.mean(computed))

    def test_long_prompts_cost_little_more_than_their_tree(self):
        self.assert_nearly_ideal([self.shapes.long_prompt(8, 6000, 600) for _ in range(32)])

    def test_a_rewritten_history_costs_little_more_than_its_tree(self):
        self.assert_nearly_ideal([self.shapes.rewritten_history(8, 1000, 10, 300, 400) for _ in range(32)])

    def test_plain_groups_stay_whole_in_as_many_updates_as_verl_makes(self):
        updates = self.deal([self.shapes.long_prompt(4, 400, 20) for _ in range(12)], 2, 3)
        groups = [sorted(int(key.split("_")[0]) for own in update for key in own) for update in updates]
        self.assertEqual(groups, numpy.arange(12).repeat(4).reshape(3, 16).tolist())
        self.assertFalse(self.sent.extra_info["dataloader_kwargs"]["shuffle"])

    def test_fewer_groups_than_ranks_leave_no_rank_idle(self):
        [update] = self.deal([self.shapes.rewritten_history(8, 100, 6, 50, 100) for _ in range(3)], 8)
        computed = self.computed(update)
        self.assertLessEqual(max(computed), 1.25 * numpy.mean(computed))

    def test_groups_that_share_little_need_no_padding(self):
        [update] = self.deal([self.shapes.long_prompt(4, 10, 2000) for _ in range(6)], 4)
        self.assertEqual((list(map(len, update)), len(self.sent)), ([6] * 4, 24))

    def test_a_critic_with_other_updates_keeps_the_order_of_verl(self):
        critic = "algorithm.adv_estimator=gae", "critic.ppo_mini_batch_size=4"
        self.deal([self.shapes.long_prompt(4, 400, 20) for _ in range(4)], 2, 2, *critic)
        self.assertTrue(self.sent.extra_info["dataloader_kwargs"]["shuffle"])


class LossesTest(VerlTrainerTest):
    """verl's own losses tell which of them depend on the micro-batch."""

    def setUp(self):
        super().setUp()
        self.usual = self.trainer(f"{ACTOR}.ppo_micro_batch_size_per_gpu=1", server="unused").config
        torch.manual_seed(0)
        self.mask = torch.arange(12) < torch.tensor([3, 5, 9, 12])[:, None]
        self.old, self.advantages = -torch.rand(4, 12), torch.randn(4, 12)
        self.logprobs = self.old + 0.1 * torch.randn(4, 12)

    def gradient(self, actor, micro_batches):
        logprobs = self.logprobs.clone().requires_grad_()
        for rows in micro_batches:
            own = rows, slice(int(self.mask[rows].sum(1).max()))  # verl pads each micro-batch to its longest response
            loss, _ = POLICY_LOSS_REGISTRY[actor.policy_loss.loss_mode](
                self.old[own], logprobs[own], self.advantages[own], self.mask[own], actor.loss_agg_mode, actor
            )
            loss.backward()
        return logprobs.grad

    def check(self, *settings):
        config = OmegaConf.merge(self.usual, OmegaConf.from_dotlist([f"{ACTOR}.{one}" for one in settings]))
        actor = omega_conf_to_dataclass(config.actor_rollout_ref.actor)
        actor.global_batch_info.update(
            dp_size=1, batch_num_tokens=29, global_batch_size=4, loss_scale_factor=actor.loss_scale_factor
        )
        first, second = (self.gradient(actor, parts) for parts in ([[0, 1, 2, 3]], [[0], [1, 2], [3]]))
        with self.subTest(settings):
            self.assertEqual(bool(bound_to_micro_batches(config)), not torch.allclose(first, second, atol=1e-7))

    def test_each_loss(self):
        for name in POLICY_LOSS_REGISTRY:
            bounds = "clip_cov_lb: 0.0, clip_cov_ratio: 0.2, kl_cov_ratio: 0.2, dro_beta: 0.1"
            self.check(f"policy_loss={{loss_mode: {name}, {bounds}, rollout_correction: {{}}}}")

    def test_each_average(self):
        for mode in "token-mean", "seq-mean-token-sum", "seq-mean-token-mean", "seq-mean-token-sum-norm":
            self.check(f"loss_agg_mode={mode}")
        self.check("loss_agg_mode=seq-mean-token-sum-norm", "loss_scale_factor=12")

    def test_ratios_that_are_normalized_within_the_loss(self):
        for normalizes in "true", "false":
            correction = f"loss_type: reinforce, rollout_is: token, rollout_is_batch_normalize: {normalizes}"
            self.check(f"policy_loss={{loss_mode: bypass_mode, rollout_correction: {{{correction}}}}}")

    def test_the_average_of_a_critic(self):
        settings = ["algorithm.adv_estimator=gae", "critic.loss_agg_mode=seq-mean-token-sum-norm"]
        config = OmegaConf.merge(self.usual, OmegaConf.from_dotlist(settings))
        self.assertRegex(bound_to_micro_batches(config), "critic.loss_agg_mode")
