"""verl's asynchronous trainers: its `fit`, replay buffer, restart and FSDP2 workers on two ranks, with a learning rate.

Ray, the queue and the sending of weights are stand-ins. The stage `trainers` runs this file as it runs steps_verl.py.
"""

import copy
import dataclasses
import os
import sys
from unittest import mock

import async_contract
import contract
import torch
from async_contract import AsyncContract
from focus_rollouts.plugins._stream import Stream
from plugged import MODEL
from steps_verl import overrides
from test_verl_plugin import OmegaConf, VerlTrainerTest, collate_fn
from verl_ranks import RANKS, Ranks, always_pack, assert_shared
from verl_servers import Sender

GROUPS, UPDATES = 4, 2  # in a step
COLOCATED, SEPARATE = "colocate_async", "separate_async"


@dataclasses.dataclass(frozen=True)
class Scene(async_contract.Scene):
    mode: str
    sampler: str = "max_off_policy_strategy: wait, max_off_policy_threshold: 2"


class Prompts:
    """A data loader that gives one new prompt at a time."""

    def __init__(self, scene):
        self.scene, self.at = scene, 0

    def __iter__(self):
        while True:
            self.at += 1
            task = self.scene.task(self.at)
            yield collate_fn([task | {"raw_prompt": task["prompt"], "dummy_tensor": torch.zeros(1)}])

    def state_dict(self):
        return {"at": self.at}

    def load_state_dict(self, state):
        self.at = state["at"]


def settings_of(scene):
    correction = "bypass_mode: true, rollout_is: null" if scene.stored_are_old else "rollout_is: token"
    return [
        *overrides(contract.Case("folds", UPDATES, "tokens"), MODEL),
        "actor_rollout_ref.actor.optim.lr=1e-4",
        "actor_rollout_ref.model.use_fused_kernels=false",
        "actor_rollout_ref.rollout.nnodes=1",
        f"actor_rollout_ref.rollout.checkpoint_engine.backend={'nccl' if scene.mode == SEPARATE else 'naive'}",
        "data.gen_batch_size=1",
        f"algorithm.rollout_correction={{{correction}}}",
        f"trainer.save_freq={scene.steps - 1 if scene.restart else -1}",
        f"trainer.test_freq={1 if scene.validates else -1}",
        "trainer.val_before_train=false",
        f"trainer.v1={{trainer_mode: {scene.mode}, sampler: {{poll_interval: 0.02, {scene.sampler}}}}}",
        f"trainer.v1.separate_async.parameter_sync_step={UPDATES}",
        f"trainer.v1.{scene.mode}.num_warmup_batches=0.25",
    ]


class Training(async_contract.Training, VerlTrainerTest):
    tasks = contract.TASKS[:1]  # of the validation
    groups_in_a_step, updates_in_a_step = GROUPS, UPDATES
    ranks = None

    def fit(self, steps, more):
        if self.workers_address:
            more += (f"focus.workers={{listen: '{self.workers_address}'}}",)
        trainer = self.trainer(*settings_of(self.scene), *more, set=self.job_settings(), server=self.shown)
        OmegaConf.resolve(trainer.config)
        if not self.ranks:  # They outlive a restart, so they have the weights of the last checkpoint.
            of_ranks = copy.deepcopy(trainer.config.actor_rollout_ref)
            of_ranks.rollout.checkpoint_engine.backend = "naive"
            self.ranks = Ranks(of_ranks, self.queue, self.dir)
            self.addCleanup(self.ranks.close)
            self.ranks.run(always_pack)
            self.sender = Sender(self.server, self.dir, self.ranks.weights, separate=self.scene.mode == SEPARATE)
        self.ranks.queue = self.queue
        vars(trainer).update(
            total_training_steps=steps,
            steps_per_epoch=self.scene.steps,
            train_dataloader=Prompts(self.scene),
            actor_rollout_wg=self.ranks,
            ref_in_actor=False,
            checkpoint_manager=self.sender,
            standalone_checkpoint_manager=self.sender,
            current_mode=sys.modules["verl.trainer.ppo.v1.trainer_separate_async"].HybridEngineMode.TRAINER,
            _enable_hybrid_replicas=False,
            _shutdown_dump_executor=mock.Mock(),
            _get_n_gpus_for_throughput=lambda: RANKS,
        )
        trainer._load_checkpoint()
        trainer.on_init_end()
        self.sender.load_published()
        hold = Stream.hold

        def hold_during_replies(stream, interrupt):
            if trainer.global_steps not in held:
                held.add(trainer.global_steps)
                trainer._add_prompts_to_generate(2)
                self.wait_for_open_replies()
            hold(stream, interrupt)

        held = {steps}
        with (
            mock.patch("verl.trainer.ppo.v1.trainer_base.Tracking"),
            mock.patch.object(Stream, "hold", hold_during_replies),
        ):
            trainer.fit(trainer.agent_loop_manager)
        self.logs += [call.kwargs["data"] for call in trainer.logger.log.call_args_list]

    def versions(self):
        return self.sender.versions

    def updates(self):
        return self.ranks.updates()

    def weights_before_updates(self):
        return self.ranks.weights_before_updates()

    def assert_own_log(self, log, reward, staleness):
        assert_shared(self, log, "actor")
        self.assertAlmostEqual(log["critic/score/mean"], reward, places=5)
        self.assertEqual(log["training/off_policy/trajectory_staleness_worst/max"], staleness)

    def assert_restarted(self):
        firsts = [self.groups[name][0] for names in self.trained() for name in names]
        prompts = [tuple(row["token_ids"][: row["prompt_len"]]) for row in firsts]
        self.assertEqual(len(set(prompts)), len(prompts), "a prompt was trained twice")
        if (
            self.scene.mode == SEPARATE
        ):  # A colocated job is paused in a step, so its checkpoint may have no finished group.
            self.assertIn("train-1", {run for names in self.trained()[-UPDATES:] for run, _ in names})

    def assert_open_groups_can_begin_again(self):
        states = {tag["status"] for tag in self.queue.kv_list()["train"].values()}
        self.assertEqual(states, {"pending"}, "a restart begins only these again")


class ColocatedTest(Training, AsyncContract):
    usual = ("folds_and_a_validation", "no_pause", "an_error")

    def scene_with(self, **facts):
        return Scene(COLOCATED, **facts)

    def releasing_early(self):
        def publish_only(sender, step):
            sender.load_published()
            sender.versions[step] = sender.weights()
            sender.published = step

        return mock.patch.object(Sender, "update_weights", publish_only)

    def test_the_groups_that_verl_drops_are_reported(self):
        self.train(Scene(COLOCATED, steps=3, sampler="max_off_policy_strategy: drop, max_off_policy_threshold: 1"))
        dropped = [log.get("training/off_policy/evicted_samples", 0) for log in self.logs]
        self.assertGreater(sum(dropped), 0)
        shares = [log["focus/dropped/stale_share"] for log in self.logs]
        self.assertEqual(shares, [count / (count + GROUPS) for count in dropped])
        self.assertEqual(["focus/dropped/stale_length_ratio" in log for log in self.logs], list(map(bool, dropped)))

    if os.environ.get("FOCUS_ALL_CASES"):

        def test_with_a_worker(self):
            self.train(Scene(COLOCATED, worker=True))
            self.assert_right()


class SeparateTest(Training, AsyncContract):
    usual = ("a_tree_and_a_restart", "an_early_release", "a_failed_group")

    def scene_with(self, **facts):
        return Scene(SEPARATE, has_routes=facts.get("restart", False), **facts)

    def releasing_early(self):
        return mock.patch.object(Sender, "wait_for_weight_update", lambda _: None)
