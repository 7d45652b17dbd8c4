"""The advantages, returns, updates and refusals of verl's critic. steps_verl_critic.py checks whole steps."""

import math
import random
from types import SimpleNamespace
from unittest import mock

import contract
import focus_rollouts
import numpy
import torch
from focus_rollouts import trainable
from focus_rollouts.plugins._samples import Sample
from plugged import BROKEN, FOLDS, IN_PLACE, OWN_MANAGER, TASKS, TREE, mean_reward, without
from test_verl_plugin import DAPO, Carried, VerlTrainerTest, dispatch_infos
from test_verl_updates import ACTOR, Dealing
from theirs import padded

with without("ray", "transfer_queue", "uvicorn", "fastapi"):
    from verl.trainer.ppo.core_algos import compute_gae_advantage_return
    from verl.trainer.ppo.padding_utils import upsample_batch_to_divisible_size

GAE = "algorithm.adv_estimator=gae"
ONE_ROLLOUT = "actor_rollout_ref.rollout.n=1"
# The small model cannot write structured notes, so each fold gets a penalty.
PENALTIES = [*FOLDS, "context.structured_summary=true", "context.in_place=true", "agent.max_fold_failures=9"]
LAM = 0.8


def verls_gae(masks, targets, values, lam):
    """Returns verl's whitened advantages and its returns, for a reward on the last trained token of each sequence."""
    mask = padded(masks).double()
    rewards = torch.zeros_like(mask)
    for own, trained, target in zip(rewards, mask, targets, strict=True):
        own[trained.nonzero()[-1:]] = target
    advantages, returns = compute_gae_advantage_return(rewards, padded(values).double(), mask, 1.0, lam)
    return advantages * mask, returns * mask


class EstimateTest(VerlTrainerTest):
    tasks = (*TASKS, BROKEN)

    def played(self, *overrides, job=(), run="train-1"):
        """Returns a padded batch with random values, which is ready for its advantages."""
        size = len(self.tasks)
        given = [GAE, f"algorithm.lam={LAM}", f"data.train_batch_size={size}", *overrides]
        self.verl = self.trainer(*given, set=job, server=self.serve())
        self.verl._add_prompts_to_generate(size)
        self.verl.agent_loop_manager._player.close()
        self.stored = self.rows(run)
        batch, _ = self.verl.replay_buffer.sample(global_steps=3, partition_id="train", batch_size=size)
        batch = upsample_batch_to_divisible_size(batch, len(batch) + 2, 0)
        batch.keys.reverse()  # verl orders the rows anew for its ranks
        self.fields = [self.queue.fields[key] for key in batch.keys]
        torch.manual_seed(0)
        for one in self.fields:
            one["old_log_probs"] = one["rollout_log_probs"].clone()
            one["values"] = torch.randn(len(one["response_mask"])).bfloat16()
        return batch

    def column(self, name):
        return [one[name] for one in self.fields]

    def assert_estimated(self):
        """Each sequence must end in the `return` of its stored row."""
        returns = {contract.key_of(row): row["return"] for row in filter(trainable, self.stored)}
        keys = list(map(contract.key, self.column("input_ids"), self.column("loss_mask")))
        self.assertEqual({key for key in keys if any(key[1])}, returns.keys())
        targets = [returns.get(key, math.nan) for key in keys]
        want = verls_gae(self.column("response_mask"), targets, self.column("values"), LAM)
        for name, column in zip(("advantages", "returns"), want):
            torch.testing.assert_close(padded(self.column(name)).double(), column, atol=1e-6, rtol=0)

    def assert_public_function_agrees(self):
        generator = numpy.random.default_rng(0)
        values = [generator.normal(size=len(row["token_ids"])).astype(numpy.float32) for row in self.stored]
        found = focus_rollouts.gae(self.stored, values, LAM, 0.95)
        self.assertEqual([pair is not None for pair in found], list(map(trainable, self.stored)))
        for row, own, pair in zip(self.stored, values, found):
            if pair is None:
                continue
            mask = numpy.array(row["loss_mask"])
            # verl's returns are its advantages before whitening, plus the values. It cannot whiten a single token.
            with_lam, with_critic_lam = (
                verls_gae([mask] * 2, [row["return"]] * 2, [own] * 2, lam)[1][0].numpy() for lam in (LAM, 0.95)
            )
            numpy.testing.assert_allclose(pair, [with_lam - own * mask, with_critic_lam], atol=1e-6, rtol=0)

    def test_each_kind_of_job_gets_the_gae_of_verl_within_its_sequences(self):
        def is_split(rows):
            return len(rows) > len({row["rollout_id"] for row in rows})

        def has_own_returns(rows):
            return len({(row["rollout_id"], row["return"]) for row in rows}) > len({row["rollout_id"] for row in rows})

        jobs = {
            "folds": (FOLDS, is_split),
            "folds in place": (IN_PLACE, is_split),
            "untrained notes": (OWN_MANAGER, is_split),
            "penalties": (PENALTIES, lambda rows: any(0 < row["return"] < row["reward"] for row in rows)),
            "sub-agents": ([*FOLDS[:3], *contract.JOBS["subagents"]], is_split),
            "agents": (self.game(), has_own_returns),
        }
        for number, (name, (job, is_telling)) in enumerate(jobs.items(), 1):
            with self.subTest(name):
                batch = self.played(ONE_ROLLOUT, job=job, run=f"train-{number}")
                self.verl._compute_advantage(batch, {})
                self.assertTrue(is_telling(list(filter(trainable, self.stored))))
                self.assert_estimated()
                self.assert_public_function_agrees()

    def test_plain_groups_get_what_verl_computes_itself(self):
        batch = self.played()
        self.verl._compute_advantage.__wrapped__(self.verl, batch, {})
        mask = padded(self.column("response_mask"))
        theirs = [padded(self.column(name)) * mask for name in ("advantages", "returns")]
        self.verl._compute_advantage(batch, {})
        torch.testing.assert_close([padded(self.column(name)) for name in ("advantages", "returns")], theirs)
        self.assert_public_function_agrees()

    def test_groups_of_one_get_no_warning_and_keep_their_rewards_for_the_log(self):
        job = [*PENALTIES, "warnings.no-advantage=error"]
        batch = self.played(ONE_ROLLOUT, "algorithm.norm_adv_by_std_in_grpo=false", job=job)
        self.assertEqual({row["method"]["estimator"] for row in self.stored}, {"critic"})
        self.verl._compute_advantage(batch, {})
        logged = {float(one["rm_scores"].sum()) for one in self.fields if one["response_mask"].any()}
        self.assertEqual(logged, {row["reward"] for row in filter(trainable, self.stored)})
        means = self.verl.agent_loop_manager._updates.mean_rewards(batch.keys)
        self.assertAlmostEqual(means["critic/score/mean"], mean_reward(self.stored))

    def test_a_rejected_last_token_loses_no_reward(self):
        batch = self.played("algorithm.rollout_correction={rollout_rs: token_k1, rollout_rs_threshold: '0.5_2.0'}")
        for one in self.fields:
            one["old_log_probs"][-1] += 5
        self.verl._compute_advantage(batch, {})
        self.assertFalse(any(mask[-1] for mask in self.column("response_mask")))
        self.assertTrue(any(mask.any() for mask in self.column("response_mask")))
        self.assert_estimated()

    def test_the_target_travels_in_the_queue(self):
        sample = Sample([1], [2], [1], [0.0], [1.0], reward=2.0, target=1.8)
        carried = Carried.unpacked(Carried.of(sample).packed())
        self.assertEqual((carried.reward, carried.target), (2.0, 1.8))


class CriticDealingTest(Dealing):
    overrides = (GAE,)

    def critic_updates(self, groups, ranks, critic_ranks=None):
        """Returns the trained keys of each update of the critic."""
        train = mock.Mock(**{"return_value.get.return_value": {"metrics": {"mfu": [0]}}})
        infos = dispatch_infos(critic_ranks or ranks)
        self.verl.critic_wg = SimpleNamespace(_dispatch_info={"train": infos}, train_mini_batch=train)
        self.verl._update_critic(self.verl._balance_batch(self.batch(groups, ranks), {}), {})
        [self.sent] = train.call_args.args
        return self.trained_keys(ranks)

    def test_the_critic_makes_the_updates_of_the_actor_in_its_own_micro_batches(self):
        critic = self.verl.config.critic
        critic.shuffle = True
        for seed in range(20):
            rng = random.Random(seed)
            critic.fsdp.micro_batch_size_per_gpu = micro = rng.choice([1, 2, 4])
            groups = [[2, *rng.choices([0, 1, 2, 5], k=3)] for _ in range(rng.choice([2, 4, 6]))]
            with self.subTest(seed=seed):
                updates = self.critic_updates(groups, 2)
                told = self.sent.extra_info
                self.assertEqual(len(updates), len(groups) // 2)
                self.assertEqual((told["global_batch_size"], told["dataloader_kwargs"]), (8, {"shuffle": False}))
                self.assertEqual(told["mini_batch_size"] % (2 * micro), 0)
                self.assertEqual(list(map(set, updates)), list(map(set, self.updates(groups, 2))))

    def test_with_plain_groups_the_critic_keeps_its_own_size_and_its_shuffling(self):
        self.verl.config.critic.update(ppo_mini_batch_size=1, shuffle=True)
        for warm_up in 0, 9:
            self.verl.config.trainer.critic_warmup = warm_up
            sizes = list(map(len, self.critic_updates([[1] * 4] * 2 + [[1]], 2)))
            self.assertEqual(sorted(sizes), [3, 3, 3] if warm_up else [2, 2, 2, 3])
            self.assertEqual(self.sent.extra_info["dataloader_kwargs"], {"shuffle": True})

    def test_a_rewritten_history_is_refused_where_the_critic_would_learn_wrongly(self):
        critic = self.verl.config.critic
        for name, value, text in (
            ("ppo_mini_batch_size", 1, "ppo_mini_batch_size is 1.*the actor's 2"),
            ("loss_agg_mode", "seq-mean-token-mean", "critic.loss_agg_mode.*policy.history"),
        ):
            usual, critic[name] = critic[name], value
            self.critic_updates([[1] * 4] * 2, 2)
            with self.assertRaisesRegex(ValueError, text):
                self.critic_updates([[2] * 4] * 2, 2)
            critic[name] = usual
        self.critic_updates([[1] * 4] * 2, 2, critic_ranks=1)
        with self.assertRaisesRegex(ValueError, "critic has 1 data-parallel ranks, and the actor has 2"):
            self.critic_updates([[2] * 4] * 2, 2, critic_ranks=1)

    def test_with_folds_other_ranks_are_refused_before_the_first_rollout(self):
        trainer = self.trainer(GAE, set=FOLDS, server=self.server)
        trainer.actor_rollout_wg = SimpleNamespace(_dispatch_info={"actor": dispatch_infos(2)})
        trainer.critic_wg = SimpleNamespace(_dispatch_info={"train": dispatch_infos(4)})
        with self.assertRaisesRegex(ValueError, "critic has 4 data-parallel ranks"):
            trainer.fit(trainer.agent_loop_manager)


class SettingsTest(VerlTrainerTest):
    def test_refusals(self):
        for text, job, *overrides in [
            ("gamma is 0.99.*set it to 1", [], GAE, "algorithm.gamma=0.99"),
            ("lam is 1.5.*between 0 and 1", [], GAE, "algorithm.lam=1.5"),
            ("lam is -0.1.*between 0 and 1", [], GAE, "algorithm.lam=-0.1"),
            ("would miss the KL.*use_kl_loss", [], GAE, "algorithm.use_kl_in_reward=true"),
            ("needs the critic", [], GAE, "critic.enable=false"),
            ("equal rewards too", [], GAE, "algorithm.filter_groups={enable: true, metric: acc}"),
            ("overlong_buffer_cfg.enable.*`reward` of the job", [], GAE, *DAPO),
            ("use_pf_ppo", [], GAE, "algorithm.use_pf_ppo=true"),
            ("critic.loss_agg_mode.*token-mean", FOLDS, GAE, "critic.loss_agg_mode=seq-mean-token-mean"),
            ("ppo_mini_batch_size is 8.*the actor's 256", FOLDS, GAE, "critic.ppo_mini_batch_size=8"),
            ("a tree", [TREE], GAE),
            ("overlong: soft", ["credit.overlong=soft"], GAE),
            ("no effect.*adv_estimator=gae", [], "critic.enable=true"),
            ("credit: critic.*adv_estimator=gae", ["credit=critic"]),
            ("lam is 0.9", [], "algorithm.lam=0.9"),
            ("use_kl_in_reward.*no effect", [], "algorithm.use_kl_in_reward=true"),
        ]:
            with self.subTest(text), self.assertRaisesRegex(ValueError, text):
                self.trainer(*overrides, set=job, server="unused")

    def test_whole_rollouts_leave_the_critic_its_own_settings(self):
        own = "critic={enable: true, ppo_mini_batch_size: 8, loss_agg_mode: seq-mean-token-mean}"
        trainer = self.trainer(GAE, own, f"{ACTOR}.use_kl_loss=true", "algorithm.lam=0", server="unused")
        self.assertTrue(trainer.use_critic)
