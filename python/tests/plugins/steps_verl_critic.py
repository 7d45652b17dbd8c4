"""Whole steps of verl with its FSDP2 critic and actor, on two ranks each, beside a plain computation from the stored rows.

Ray, the queue and vLLM are stand-ins, and the critic's model is loaded without flash-attn. The stage `trainers` runs
this file as it runs steps_verl.py.
"""

import itertools
import os

import contract
import off_policy
import steps_verl_async
import torch
from focus_rollouts import info, trainable
from focus_rollouts.plugins import _releases
from plugged import BROKEN, FOLDS, MODEL, TASKS, WALK, mean_reward
from steps_verl import fit_one_step, overrides
from steps_verl_async import COLOCATED, SEPARATE, Scene
from test_verl_plugin import OmegaConf, VerlTrainerTest
from transformers import AutoModelForCausalLM, AutoModelForTokenClassification, AutoTokenizer
from verl_ranks import CriticRanks, Ranks, always_pack, assert_shared
from waiting import wait_until

GRADIENT_ERROR = 1e-4
VALUE_CLIP = 0.5  # verl's default
GUESSING = (f"env={contract.HERE / 'guessing.py'}", "reward=[]")
ONE_ROLLOUT = "actor_rollout_ref.rollout.n=1"
# The small model cannot write structured notes, so each fold gets a penalty.
PENALTIES = (
    FOLDS[3],
    "context.structured_summary=true",
    "context.trigger={kind: turns, every: 1}",
    "agent.max_fold_failures=9",
)
ALL_CASES = os.environ.get("FOCUS_ALL_CASES")


def lambda_returns(values, final, lam):
    """Returns for each step the mean of the later values and the final reward, with weights that fall by `lam`."""
    found = []
    for step in range(len(values)):
        later = values[step + 1 :]
        found.append(sum((1 - lam) * lam**n * value for n, value in enumerate(later)) + lam ** len(later) * final)
    return found


def tokens_of(rows):
    return sum(sum(row["loss_mask"]) for row in rows)


class PlainCritic:
    """Computes from stored rows with transformers, and with nothing of verl or of focus."""

    def __init__(self, folder):
        torch.manual_seed(0)
        self.model = AutoModelForTokenClassification.from_pretrained(MODEL, dtype=torch.float32, num_labels=1).eval()
        self.model.save_pretrained(folder)
        AutoTokenizer.from_pretrained(MODEL).save_pretrained(folder)

    def values(self, row):
        """Returns the output before each trained token."""
        outputs = self.model(torch.tensor([row["token_ids"]])).logits[0, :-1, 0]
        return outputs[torch.tensor(row["loss_mask"][1:]).bool()]

    @torch.no_grad()
    def judged(self, updates, weights, lam):
        """Returns the rows of one batch's updates, with their values, their returns and their whitened advantages."""
        self.model.load_state_dict(weights)
        updates = [[dict(row) for row in rows] for rows in updates]
        rows = list(itertools.chain(*updates))
        for row in rows:
            row["values"] = self.values(row)
            row["returns"] = torch.tensor(lambda_returns(row["values"].tolist(), row["return"], lam))
        errors = torch.cat([row["returns"] - row["values"] for row in rows])
        for row in rows:
            advantages = torch.zeros(len(row["token_ids"]))
            whitened = (row["returns"] - row["values"] - errors.mean()) / errors.std()
            advantages[torch.tensor(row["loss_mask"]).bool()] = whitened
            row["advantages"] = advantages.tolist()
        return updates

    def gradient(self, rows, weights, divisor):
        self.model.load_state_dict(weights)
        for row in rows:
            values = self.values(row)
            clipped = values.clamp(row["values"] - VALUE_CLIP, row["values"] + VALUE_CLIP)
            errors = torch.maximum((values - row["returns"]) ** 2, (clipped - row["returns"]) ** 2)
            (0.5 * errors.sum() / divisor).backward()
        return contract.take_gradient(self.model)


class WithCritic(VerlTrainerTest):
    lam = 0.9
    critic_lr = 0

    def setUp(self):
        super().setUp()
        self.plain = PlainCritic(self.dir / "critic")
        self.critics = []  # A restart begins new workers.

    def trainer(self, *given, **more):
        settings = {
            "model.path": self.dir / "critic",
            "model.use_remove_padding": False,
            "model.override_config.attn_implementation": "sdpa",
            "model.enable_gradient_checkpointing": False,
            "strategy": "fsdp2",
            "fsdp.mixed_precision.param_dtype": "fp32",
            "optim.lr": self.critic_lr,
            "optim.clip_grad": 1e9,
            "ppo_micro_batch_size_per_gpu": 1,
        }
        of_critic = [f"critic.{name}={value}" for name, value in settings.items()]
        trainer = super().trainer(
            "algorithm.adv_estimator=gae", f"algorithm.lam={self.lam}", *of_critic, *given, **more
        )
        OmegaConf.resolve(trainer.config)
        trainer.critic_wg = CriticRanks(trainer.config.critic, self.queue, self.dir / f"store-{len(self.critics)}")
        self.addCleanup(trainer.critic_wg.close)
        trainer.critic_wg.run(always_pack)
        self.critics.append(trainer.critic_wg)
        return trainer

    def assert_gradient(self, update, want):
        self.assertLess(float((update.gradient - want).norm() / want.norm()), GRADIENT_ERROR)

    def assert_penalties(self, rows):
        self.assertTrue(any(row["return"] < row["reward"] for row in rows))
        self.assertGreater(len(rows), len({row["rollout_id"] for row in rows}))


class SynchronousTest(WithCritic):
    tasks = tuple(
        {"prompt": [{"role": "user", "content": f"Tell me about the number {n}."}], "data_source": "numbers"}
        for n in range(8)
    )

    def step(self, case, *more, job, model=MODEL):
        """Makes one step, in which the actor has a learning rate of 0. Returns the trainable rows."""
        self.case = case
        trainer = self.trainer(
            *overrides(case, model),
            ONE_ROLLOUT,
            f"data.train_batch_size={len(self.tasks)}",
            f"actor_rollout_ref.actor.ppo_mini_batch_size={len(self.tasks) // case.updates}",
            "actor_rollout_ref.actor.ppo_micro_batch_size_per_gpu=1",
            "actor_rollout_ref.rollout.log_prob_micro_batch_size_per_gpu=1",
            "actor_rollout_ref.ref.log_prob_micro_batch_size_per_gpu=1",
            "trainer.val_before_train=false",
            *more,
            set=job,
            server=self.serve(),
        )
        self.config = trainer.config
        self.actor = Ranks(trainer.config.actor_rollout_ref, self.queue, self.dir)
        self.addCleanup(self.actor.close)
        self.actor.run(always_pack)
        logged = fit_one_step(trainer, self.actor)
        assert_shared(self, logged, "critic")
        self.assertAlmostEqual(logged["critic/score/mean"], mean_reward(self.rows()), places=5)
        self.assertEqual(logged["critic/rewards/mean"], logged["critic/score/mean"])
        return list(filter(trainable, self.rows()))

    def assert_right(self, rows, of_critic, of_actor):
        """of_critic, of_actor: the number of updates that each model must have made, in all its epochs."""
        [critic] = self.critics
        before = critic.weights_before_updates()
        [judged] = self.plain.judged([rows], before[0], self.lam)
        self.assertEqual((len(critic.updates()), len(self.actor.updates())), (of_critic, of_actor))
        for number, (update, own) in enumerate(self.with_rows(critic.updates(), judged, self.config.critic)):
            self.assert_gradient(update, self.plain.gradient(own, before[number], self.divisor(own)))
        for update, own in self.with_rows(self.actor.updates(), judged, self.config.actor_rollout_ref.actor):
            self.assert_gradient(update, self.policy_gradient(own))

    def with_rows(self, updates, rows, settings):
        """Returns each update with its rows. Each epoch must train each rollout once, and all of it in one update."""
        by_key = {contract.key_of(row): row for row in rows}
        self.assertEqual(len(by_key), len(rows), "two sequences are equal")
        found = [(update, [by_key[key] for key in update.sequences if any(key[1])]) for update in updates]
        for _, own in found:
            rollouts = {row["rollout_id"] for row in own}
            self.assertEqual(len(own), sum(row["rollout_id"] in rollouts for row in rows), "a rollout is divided")
        trained = [contract.key_of(row) for _, own in found for row in own]
        self.assertCountEqual(trained, list(by_key) * settings.ppo_epochs if updates else [])
        return found

    def divisor(self, rows):
        if self.case.averaging == "tokens":
            return tokens_of(rows)
        return len(self.tasks) * self.config.actor_rollout_ref.rollout.n / self.case.updates

    def policy_gradient(self, rows):
        model = AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32)
        for row in rows:
            logprobs, reference, entropy = contract.scores(model, torch.tensor(row["token_ids"]))
            losses = -torch.tensor(row["advantages"][1:]) * logprobs
            if self.case.terms == "penalties":
                losses += contract.KL * ((reference - logprobs).exp() - (reference - logprobs) - 1)
                losses -= contract.ENTROPY * entropy
            (losses[torch.tensor(row["loss_mask"][1:]).bool()].sum() / self.divisor(rows)).backward()
        return contract.take_gradient(model)

    def assert_padded(self):
        self.assertFalse(all(any(mask) for update in self.critics[0].updates() for _, mask in update.sequences))

    def test_folds_with_kl_in_the_loss_and_a_critic_with_its_own_epochs_and_micro_batches(self):
        self.critic_lr = 1e-4
        fixed = "critic.fsdp={use_dynamic_bsz: false, micro_batch_size_per_gpu: 2, infer_micro_batch_size_per_gpu: 2}"
        case = contract.Case("folds", 2, "tokens", "penalties")
        rows = self.step(case, fixed, "critic.ppo_epochs=2", job=[*GUESSING, FOLDS[3]])
        self.assertTrue(any(turn.get("fold", {}).get("accepted") for row in rows for turn in info(row)["turns"]))
        self.assert_padded()
        self.assert_right(rows, of_critic=4, of_actor=2)

    def test_sub_agents_with_sums_over_rollouts(self):
        self.lam = 1
        rows = self.step(contract.Case("subagents", 2, "sums"), job=[*GUESSING, *contract.JOBS["subagents"]])
        self.assertTrue(any(info(row).get("volatile", {}).get("sub_agent") for row in rows))
        self.assert_right(rows, of_critic=2, of_actor=2)

    def test_penalties_in_the_warm_up(self):
        rows = self.step(contract.Case("folds", 2, "tokens"), "trainer.critic_warmup=2", job=[*GUESSING, *PENALTIES])
        self.assert_penalties(rows)
        self.assert_right(rows, of_critic=2, of_actor=0)

    def test_plain_rollouts_that_fail_or_are_masked_and_a_critic_with_its_own_mini_batch(self):
        self.tasks = [*self.tasks[:-1], BROKEN]
        job = ["credit.overlong=mask"]
        sizes = "critic.ppo_mini_batch_size=8", "actor_rollout_ref.rollout.response_length=120"
        rows = self.step(contract.Case("groups", 2, "tokens"), *sizes, job=job)
        scored = [row for row in self.rows() if row["reward"] is not None]
        self.assertTrue(2 <= len(rows) < len(scored) < len(self.tasks), (len(rows), len(scored)))
        self.assert_right(rows, of_critic=1, of_actor=2)

    if ALL_CASES:

        def test_groups_of_four_with_penalties(self):
            self.tasks = TASKS
            rows = self.step(
                contract.Case("folds", 1, "tokens"), "actor_rollout_ref.rollout.n=4", job=[*GUESSING, *PENALTIES]
            )
            self.assert_penalties(rows)
            self.assert_right(rows, of_critic=1, of_actor=1)

        def test_a_rewritten_history(self):
            rows = self.step(contract.Case("history", 2, "tokens"), job=GUESSING, model=self.rewriting()[0])
            self.assertGreater(len(rows), len(self.tasks))
            self.assert_right(rows, of_critic=2, of_actor=2)


if _releases.is_at_least(_releases.VERL[0], (0, 10)):

    class AsynchronousTest(WithCritic, steps_verl_async.Training):
        """Both models have a learning rate. Each rollout has several turns, so that each batch has penalties."""

        critic_lr = 1e-4

        def job_settings(self):
            (self.dir / "walk.py").write_text(WALK)
            short = "agent={max_steps: 4, max_tokens: 3}"
            return [*super().job_settings(), f"env={self.dir / 'walk.py'}", short, *PENALTIES]

        def trainer(self, *given, **more):
            micro_batches = (
                "actor_rollout_ref.actor.ppo_micro_batch_size_per_gpu=1",
                "actor_rollout_ref.rollout.log_prob_micro_batch_size_per_gpu=1",
            )
            trainer = super().trainer(*given, ONE_ROLLOUT, *micro_batches, **more)
            step = trainer.step

            def step_and_wait(*args):
                batch = step(*args)
                wait_until("a finished group waits for the checkpoint", self.has_finished_group)
                return batch

            if self.scene.restart:
                trainer.step = step_and_wait
            return trainer

        def has_finished_group(self):
            return any(tag.get("status") == "finished" for tag in self.queue.kv_list()["train"].values())

        def assert_both_gradients(self, updates_in_a_batch):
            of_updates = [list(filter(trainable, self.rows_of(names))) for names in self.trained()]
            of_critic = [update for critic in self.critics for update in critic.updates()]
            of_actor, actor_before = self.updates(), self.weights_before_updates()
            critic_before = [weights for critic in self.critics for weights in critic.weights_before_updates()]
            self.assertEqual({len(of_critic), len(of_actor)}, {self.updates_in_a_step * self.scene.steps})
            oracles = off_policy.Oracles(self.versions())
            for first in range(0, len(of_updates), updates_in_a_batch):
                batch = self.plain.judged(
                    of_updates[first : first + updates_in_a_batch], critic_before[first], self.lam
                )
                for at, rows in enumerate(batch, first):
                    self.assert_penalties(rows)
                    self.assertEqual(len({row["rollout_id"] for row in rows}), 2)
                    self.assert_gradient(of_critic[at], self.plain.gradient(rows, critic_before[at], tokens_of(rows)))
                    want = oracles.gradient(rows, at // self.updates_in_a_step, actor_before[at], self.loss())
                    self.assert_gradient(of_actor[at], want)
            for step, log in enumerate(self.logs):
                assert_shared(self, log, "critic")
                of_step = of_updates[step * self.updates_in_a_step : (step + 1) * self.updates_in_a_step]
                self.assertAlmostEqual(log["critic/score/mean"], mean_reward(itertools.chain(*of_step)), places=5)

        def test_separate_servers_with_stored_logprobs_and_a_restart(self):
            self.train(Scene(SEPARATE, stored_are_old=True, restart=True, has_routes=True))
            self.assert_both_gradients(updates_in_a_batch=1)
            self.assert_restarted()
            first, second = self.critics
            torch.testing.assert_close(second.weights_before_updates()[0], first.weights(), atol=0, rtol=0)

        def test_colocated_servers_with_recomputed_logprobs_and_a_failed_group(self):
            self.train(Scene(COLOCATED, fails=True))
            self.assert_both_gradients(updates_in_a_batch=self.updates_in_a_step)
            self.assertEqual(sum(not any(map(trainable, rows)) for rows in self.groups.values()), 1)
