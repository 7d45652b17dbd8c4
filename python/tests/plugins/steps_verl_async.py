"""verl's asynchronous trainers: its `fit`, replay buffer, restart and FSDP2 workers on two ranks, with a learning rate.

Ray, the queue and the sending of weights are stand-ins. The stage `trainers` runs this file as it runs steps_verl.py.
"""

import collections
import copy
import dataclasses
import json
import os
import sys
import time
from unittest import mock

import contract
import off_policy
import torch
from focus_rollouts import JobError, Run, trainable
from focus_rollouts.plugins._stream import Stream
from plugged import FOLDS, MODEL, TREE, mean_reward
from steps_verl import overrides
from test_verl_plugin import OmegaConf, VerlTrainerTest, collate_fn
from verl_ranks import RANKS, Ranks
from verl_servers import Sender, WithoutDevelopmentRoutes
from waiting import wait_until

GROUPS, UPDATES = 4, 2  # in a step
COLOCATED, SEPARATE = "colocate_async", "separate_async"
SECONDS_PER_TOKEN = 0.05
LOGPROB_GAP, GRADIENT_ERROR = 2e-4, 1e-4


@dataclasses.dataclass(frozen=True)
class Scene:
    mode: str
    job: tuple[str, ...] = (FOLDS[3],)
    stored_are_old: bool = False  # Otherwise verl recomputes the old logprobs, and weighs each token.
    steps: int = 2
    restart: bool = False  # A new trainer and manager go on from the checkpoint before the last step.
    validates: bool = False
    has_routes: bool = False  # The server has routes for aborts and pauses, as SGLang has.
    worker: bool = False
    sampler: str = "max_off_policy_strategy: wait, max_off_policy_threshold: 2"


class Prompts:
    """A data loader that gives one new prompt at a time."""

    at = 0

    def __iter__(self):
        while True:
            self.at += 1
            prompt = [{"role": "user", "content": f"Tell me about the number {self.at}."}]
            row = {"prompt": prompt, "raw_prompt": prompt, "data_source": "numbers", "dummy_tensor": torch.zeros(1)}
            yield collate_fn([row])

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


class Training(VerlTrainerTest):
    tasks = contract.TASKS[:1]  # of the validation

    def train(self, scene, *more):
        self.scene, self.logs, self.ranks = scene, [], None
        self.server = self.shown = self.serve(f"--per-token={SECONDS_PER_TOKEN}s")
        if not scene.has_routes:
            hiding = self.enterContext(WithoutDevelopmentRoutes(self.server))
            self.addCleanup(hiding.shutdown)
            self.shown = hiding.address
        if scene.worker:
            more += (f"focus.workers={{listen: '{self.worker()[1]}'}}",)
        for steps in range(scene.steps - scene.restart, scene.steps + 1):
            self.fit(steps, more)
        self.groups = collections.defaultdict(list)
        for run in sorted(self.dir.glob("focus/train-*")):
            for row in Run(run, verify=True).rows():
                self.groups[run.name, row["group_id"]].append(row)

    def fit(self, steps, more):
        job = [f"env={contract.HERE / 'guessing.py'}", "reward=[]", *self.scene.job]
        trainer = self.trainer(*settings_of(self.scene), *more, set=job, server=self.shown)
        OmegaConf.resolve(trainer.config)
        if not self.ranks:  # They outlive a restart, so they have the weights of the last checkpoint.
            of_ranks = copy.deepcopy(trainer.config.actor_rollout_ref)
            of_ranks.rollout.checkpoint_engine.backend = "naive"
            self.ranks = Ranks(of_ranks, self.queue, self.dir)
            self.addCleanup(self.ranks.close)
            self.sender = Sender(self.server, self.dir, self.ranks.weights, separate=self.scene.mode == SEPARATE)
        self.ranks.queue = self.queue
        vars(trainer).update(
            total_training_steps=steps,
            steps_per_epoch=self.scene.steps,
            train_dataloader=Prompts(),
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
                self.begin_replies(trainer)
            hold(stream, interrupt)

        held = {steps}
        with (
            mock.patch("verl.trainer.ppo.v1.trainer_base.Tracking"),
            mock.patch.object(Stream, "hold", hold_during_replies),
        ):
            trainer.fit(trainer.agent_loop_manager)
        self.logs += [call.kwargs["data"] for call in trainer.logger.log.call_args_list]

    def begin_replies(self, trainer):
        """Lets two more groups begin, so that replies are open at the update on a machine of any speed."""
        trainer._add_prompts_to_generate(2)
        wait_until("the server has a request", lambda: self.sender.metric("num_requests_running"))
        time.sleep(3 * SECONDS_PER_TOKEN)  # The longest of these rollouts lasts about 70 tokens.

    def trained(self):
        """Returns the names of the groups in each update."""
        groups = {name: list(filter(trainable, rows)) for name, rows in self.groups.items()}
        return [off_policy.groups_in(update, groups) for update in self.ranks.updates()]

    def rows_of(self, names):
        return [row for name in names for row in self.groups[name]]

    def largest_logprob_gap(self):
        rows = self.rows_of(name for names in self.trained() for name in names)
        return max(off_policy.Oracles(self.sender.versions).logprob_gaps(list(filter(trainable, rows))))

    def assert_right(self):
        of_updates = self.trained()
        names = [name for own in of_updates for name in own]
        self.assertEqual(list(map(len, of_updates)), [GROUPS // UPDATES] * UPDATES * self.scene.steps)
        self.assertEqual(len(set(names)), len(names), "a group was trained twice")
        self.assertLess(self.largest_logprob_gap(), LOGPROB_GAP)
        self.assertGreater(off_policy.replies_across_updates(self.rows_of(names)), 0)
        self.assertIn("fold", {row["kind"] for row in self.rows_of(names)})
        oracles, loss = off_policy.Oracles(self.sender.versions), off_policy.Loss(self.scene.stored_are_old)
        before = self.ranks.weights_before_updates()
        for number, update in enumerate(self.ranks.updates()):
            rows = list(filter(trainable, self.rows_of(of_updates[number])))
            self.assertCountEqual([one for one in update.sequences if any(one[1])], map(contract.key_of, rows))
            want = oracles.gradient(rows, number // UPDATES, before[number], loss)
            self.assertLess(float((update.gradient - want).norm() / want.norm()), GRADIENT_ERROR)
        self.assert_logs_describe(of_updates)

    def assert_logs_describe(self, of_updates):
        paths = sorted(self.dir.glob("focus/train-*/steps.jsonl"))
        lines = [json.loads(line) for path in paths for line in path.read_text().splitlines()]
        self.assertEqual([line["trainer_step"] for line in lines], list(range(1, self.scene.steps + 1)))
        for step, log in enumerate(self.logs):
            rows = self.rows_of(name for own in of_updates[step * UPDATES : (step + 1) * UPDATES] for name in own)
            versions = [int(version) for row in rows for version in row["span_version"] if version]
            self.assertEqual(log["focus/rollouts"], len({(row["group_id"], row["rollout_id"]) for row in rows}))
            self.assertAlmostEqual(log["focus/reward/mean"], mean_reward(rows), places=5)
            self.assertAlmostEqual(log["critic/score/mean"], mean_reward(rows), places=5)
            self.assertEqual(log["focus/staleness/max"], step - min(versions))
            self.assertEqual(log["training/off_policy/trajectory_staleness_worst/max"], step - min(versions))


class AsynchronousTest(Training):
    def test_colocated_folds_with_recomputed_logprobs_and_a_validation(self):
        self.train(Scene(COLOCATED, validates=True))
        self.assert_right()
        self.assertEqual({version for row in self.rows("val-1") for version in row["span_version"]}, {"", "1", "2"})

    def test_a_separate_tree_with_stored_logprobs_and_a_restart(self):
        self.train(Scene(SEPARATE, (FOLDS[3], TREE), stored_are_old=True, steps=3, restart=True, has_routes=True))
        self.assert_right()
        self.assertIn("train-1", {run for names in self.trained()[-UPDATES:] for run, _ in names})

    def test_without_the_pause_logprobs_are_wrong(self):
        with mock.patch.object(Stream, "hold", lambda *_: None):
            self.train(Scene(COLOCATED))
        self.assertGreater(self.largest_logprob_gap(), 10 * LOGPROB_GAP)

    def test_with_an_early_release_logprobs_are_wrong(self):
        with mock.patch.object(Sender, "wait_for_weight_update", lambda _: None):
            self.train(Scene(SEPARATE, stored_are_old=True))
        self.assertGreater(self.largest_logprob_gap(), 10 * LOGPROB_GAP)

    def test_the_groups_that_verl_drops_are_reported(self):
        self.train(Scene(COLOCATED, steps=3, sampler="max_off_policy_strategy: drop, max_off_policy_threshold: 1"))
        dropped = [log.get("training/off_policy/evicted_samples", 0) for log in self.logs]
        self.assertGreater(sum(dropped), 0)
        shares = [log["focus/dropped/stale_share"] for log in self.logs]
        self.assertEqual(shares, [count / (count + GROUPS) for count in dropped])
        self.assertEqual(["focus/dropped/stale_length_ratio" in log for log in self.logs], list(map(bool, dropped)))

    def test_an_error_of_a_group_ends_the_training(self):
        with (
            mock.patch("focus_rollouts.job.Job._play_group", side_effect=JobError("the disk is full")),
            self.assertRaisesRegex(JobError, "the disk is full"),
        ):
            self.train(Scene(COLOCATED))
        states = {tag["status"] for tag in self.queue.kv_list()["train"].values()}
        self.assertEqual(states, {"pending"}, "a restart begins only these again")

    if os.environ.get("FOCUS_ALL_CASES"):

        def test_a_colocated_tree_with_stored_logprobs_and_a_restart(self):
            self.train(Scene(COLOCATED, (FOLDS[3], TREE), stored_are_old=True, steps=3, restart=True))
            self.assert_right()

        def test_separate_folds_with_recomputed_logprobs(self):
            self.train(Scene(SEPARATE))
            self.assert_right()

        def test_with_a_worker(self):
            self.train(Scene(COLOCATED, worker=True))
            self.assert_right()
