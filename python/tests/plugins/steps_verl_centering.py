"""verl's score centering, with its FSDP2 workers on two ranks. The stage `trainers` runs this file as it runs steps_verl.py."""

import unittest

import centered
import runs
import steps_verl
import steps_verl_async
import torch
from contract import ENTROPY, KL, REFERENCE, Case, take_gradient, weight
from focus_rollouts import Run, arrays, trainers
from test_verl_plugin import OmegaConf, VerlTrainerTest
from verl.experimental.agent_loop.agent_loop import AgentLoopOutput
from verl_ranks import omega_conf_to_dataclass

ROLLOUT = "actor_rollout_ref.rollout"
CORRECTION = (
    "{bypass_mode: true, loss_type: reinforce, rollout_is: null, rollout_is_threshold: 2.0, score_centering: true}"
)
CENTERING = [
    f"algorithm.rollout_correction={CORRECTION}",
    f"actor_rollout_ref.actor.policy_loss={{loss_mode: bypass_mode, rollout_correction: {CORRECTION}}}",
    f"{ROLLOUT}={{topk_log_probs: 8, calculate_log_probs: true}}",
]
TOP_K = 5


class AsynchronousTest(steps_verl_async.Training):
    def oracles(self):
        return centered.WithTail(self.versions())

    def assert_own_log(self, log, *_):
        turns = [row["span_kind"].count("generated") for rows in self.groups.values() for row in rows]
        self.assertGreater(log["training/num_turns/max"], 2)
        self.assertGreaterEqual(log["training/num_turns/min"], min(turns))

    def test_folds_and_replies_that_span_an_update(self):
        scene = steps_verl_async.Scene(steps_verl_async.COLOCATED, stored_are_old=True)
        with self.assertWarnsRegex(UserWarning, "score centering reads the logits.*packs-off"):
            self.train(scene, *CENTERING, "actor_rollout_ref.actor.optim.lr=1e-3")
        self.assert_right()
        centered.assert_centering_counts(self)


class WeightedTest(steps_verl.WithRanks):
    """The plug-in replaces verl's loss function to weigh KL and entropy. Top-k leaves fewer tokens than are recorded."""

    usual = (Case("tree", 1, "tokens", "penalties"),)

    def trainer(self, *overrides, **more):
        return super().trainer(*overrides, *CENTERING, f"{ROLLOUT}.top_k={TOP_K}", **more)

    def fit(self, _, trainer, ranks):
        return steps_verl.fit_one_step(trainer, ranks)

    def plain_gradient(self, _, update, __):
        """The sampler has the trainer's weights, so the centering has no gradient. p is normalised within top-k."""
        for row in update:
            at, ids = centered.trained(row), torch.tensor(row["token_ids"])
            logits = self.model(ids[None]).logits[0, at - 1]
            own = logits.gather(1, ids[at, None])[:, 0] - logits.topk(TOP_K).values.logsumexp(1)
            gap = torch.distributions.Categorical(logits=REFERENCE * logits.detach()).log_prob(ids[at]) - own
            advantages, weights = (torch.tensor(row[name])[at] for name in ("advantages", "weights"))
            entropy = torch.distributions.Categorical(logits=logits).entropy()
            losses = -advantages * own + KL * (gap.exp() - gap - 1).clamp(max=10) - ENTROPY * entropy
            ((losses * weights).sum() / weight(update)).backward()
        return take_gradient(self.model)


class ConverterTest(unittest.TestCase):
    def test_verl_finds_the_top_logprobs_of_a_token_at_the_place_that_predicts_it(self):
        [group] = Run(runs.with_top_logprobs()).groups()
        rows = [row for row in group if row["rollout_id"] == group[0]["rollout_id"]]
        self.assertGreater(max(row["span_kind"].count("generated") for row in rows), 1)
        for row, given in zip(rows, trainers.verl_session(group, 0, 0), strict=True):
            fields, at = AgentLoopOutput(**given).as_dict(), centered.trained(row)
            for theirs, ours in ("rollout_topk_ids", "top_ids"), ("rollout_topk_log_probs", "top_logprobs"):
                self.assertEqual(fields[theirs][at - 1].tolist(), arrays(row)[ours][at].tolist())


class SettingsTest(VerlTrainerTest):
    def test_the_servers_list_as_many_logprobs_as_only_the_training_asks_for(self):
        trainer = self.trainer(*CENTERING, f"{ROLLOUT}.topk_log_probs=128", server="unused")
        OmegaConf.resolve(trainer.config)
        servers = omega_conf_to_dataclass(trainer.config.actor_rollout_ref.rollout)
        self.assertEqual(servers.logprobs_mode, "processed_logprobs")
        keys = trainer.agent_loop_manager._playing_keys
        self.assertEqual(keys("train")["sampling"]["top_logprobs"], servers.engine_kwargs["vllm"]["max_logprobs"])
        self.assertNotIn("top_logprobs", keys("val")["sampling"])
        without = self.trainer(server="unused").agent_loop_manager
        self.assertNotIn("top_logprobs", without._playing_keys("train")["sampling"])
