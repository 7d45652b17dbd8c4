"""SkyRL's fully asynchronous loop without its workers, and what the plug-in refuses there. steps_skyrl_async.py has the oracles."""

import asyncio
import itertools
import threading
import warnings
from unittest import mock

import routed
from focus_rollouts import Job, JobError
from overrides import like
from plugged import BROKEN, FOLDS, MODEL, TASKS, TREE, mean_reward
from test_skyrl_plugin import SkyRLTrainerTest, WorkerDispatch

GROUPS = 4  # in a step
ASYNCHRONOUS = [
    "trainer.fully_async.enabled=true",
    "trainer.fully_async.max_staleness_steps=1",
    f"trainer.fully_async.num_parallel_generation_workers={2 * GROUPS}",
    f"trainer.policy_mini_batch_size={GROUPS}",
    "trainer.placement.colocate_all=false",
    "trainer.algorithm.policy_loss_type=rollout_is",
    "trainer.algorithm.use_kl_loss=false",
    "trainer.epochs=1",
    "generator.n_samples_per_prompt=4",
]
CORRECTION = "trainer.algorithm.off_policy_correction"
GEOMETRIC = f"{CORRECTION}.sequence_mask_metric=geometric"
REINFORCE = "trainer.algorithm.policy_loss_type=reinforce"
FULL_BATCHES = ["trainer.fully_async.sample_full_batch=true", "trainer.algorithm.zero_variance_filter=true"]
NOT_AHEAD = [
    "trainer.fully_async.max_staleness_steps=0",
    f"trainer.fully_async.num_parallel_generation_workers={GROUPS}",
]
PATIENT = ["run.give_up_after=-1"]
FLAT = TASKS[0] | {"data_source": "flat"}
REWARD = """
import zlib

def compute_score(data_source, solution_str):
    if data_source == "broken":
        raise ValueError("this task breaks the reward")
    return 7.0 if data_source == "flat" else zlib.crc32(solution_str.encode()) / 2**32
"""


class Prompts(list):
    """A data loader that gives one prompt at a time, in their order. The uid of a prompt is its index."""

    def __init__(self, tasks):
        for uid, task in enumerate(tasks):
            extras = {name: value for name, value in task.items() if name != "prompt"}
            self.append([{"prompt": task["prompt"], "env_class": None, "env_extras": extras, "uid": str(uid)}])

    def state_dict(self):
        return {}

    def load_state_dict(self, _):
        pass


def loading(tasks):
    """Returns a context in which SkyRL's trainer gets these tasks, and no gauges of Ray."""
    return mock.patch.multiple(
        "skyrl.train.fully_async_trainer",
        build_dataloader=lambda *_, **__: Prompts(tasks),
        TrainingPhaseGauge=mock.MagicMock(),
        ScalarGauges=mock.Mock(),
    )


class WithoutWorkers(SkyRLTrainerTest):
    def prepare(self, tasks, *settings, **more):
        quiet = ["trainer.ckpt_interval=-1", "trainer.eval_interval=-1", "trainer.resume_mode=none"]
        with loading(tasks):
            trainer = self.trainer(*ASYNCHRONOUS, *quiet, *settings, **more)
        self.batches = []
        trainer.train_critic_and_policy = lambda data: self.batches.append(data) or {}
        trainer.tracker = mock.Mock()
        trainer.dispatch = like(WorkerDispatch, get_lcm_dp_size=lambda: 1, get_timing_metrics=dict)
        trainer.dispatch.save_weights_for_sampler = self.send = mock.AsyncMock()
        return trainer

    def train(self, trainer):
        """Returns the log of each step."""
        asyncio.run(trainer.train())
        return [call.args[0] for call in trainer.tracker.log.call_args_list]

    def warned(self, *settings, **more):
        with warnings.catch_warnings(record=True, action="always") as caught:
            self.prepare(TASKS, *settings, server="unused", **more)
        return [str(one.message) for one in caught if "judges only that part" in str(one.message)]


class SettingsTest(WithoutWorkers):
    def test_a_loss_must_correct_single_tokens(self):
        with self.assertRaisesRegex(JobError, r"as if the present ones had sampled them.*\[staleness-uncorrected\]"):
            self.warned(REINFORCE)
        by_token = f"{CORRECTION}.tis_ratio_type=token"
        mask = [f"{CORRECTION}.token_mask_is_threshold_{end}" for end in ("low=0.5", "high=2.0")]
        for settings in (
            [],
            [REINFORCE, by_token],
            [REINFORCE, *mask],
            [REINFORCE, "trainer.algorithm.use_tis=true"],
        ):
            self.assertEqual(self.warned(*settings, set=FOLDS), [], settings)

    def test_a_correction_of_whole_sequences_warns_with_folds_and_is_refused_with_trees(self):
        for setting in (
            GEOMETRIC,
            f"{CORRECTION}.tis_ratio_type=sequence",
            f"{CORRECTION}.outlier_token_is_threshold_low=0.1",
            f"{CORRECTION}.outlier_token_is_threshold_high=9.0",
        ):
            with self.subTest(setting):
                self.assertEqual(self.warned(REINFORCE, setting), [])
                self.assertRegex(*self.warned(setting, set=FOLDS), f"only that part.*{setting.split('=')[0]}")
                with self.assertRaisesRegex(ValueError, "shared token of a tree"):
                    self.warned(setting, set=[TREE])

    def test_refusals_hold_only_in_this_mode(self):
        unsalted = "policy={kind: server, url: 'http://127.0.0.1:1', cache_salt: false}"
        for key, why in ("tasks.start={own: true}", "reverse curriculum"), (unsalted, "prefix cache of older"):
            with self.subTest(key), self.assertRaisesRegex(ValueError, why):
                self.warned(set=[key])
            self.assertEqual(self.warned("trainer.fully_async.enabled=false", REINFORCE, set=[key]), [])
        self.warned("trainer.fully_async.clear_kv_cache_on_weight_sync=true", set=[unsalted])
        self.warned("generator.inference_engine.enable_prefix_caching=false", set=[unsalted])

    def test_raw_logprobs_are_refused_if_the_loss_reads_them(self):
        server = self.serve("--logprobs-mode=raw")
        with warnings.catch_warnings(action="ignore"):
            uncorrected = self.prepare(TASKS, REINFORCE, server=server, set=["warnings.staleness-uncorrected=ignore"])
            self.assertEqual(len(self.train(uncorrected)), 1)
            with self.assertRaisesRegex(JobError, "those of temperature 1"):
                self.train(self.prepare(TASKS, server=server))


class LoopTest(WithoutWorkers):
    def setUp(self):
        super().setUp()
        (self.dir / "reward.py").write_text(REWARD)

    def test_rewards_get_the_steps_of_the_training_and_not_its_prompts(self):
        self.watch()
        self.train(self.prepare(TASKS * 2, "trainer.epochs=2", *NOT_AHEAD))
        self.assertEqual(self.states(), [(0, 4, 0.0), (1, 4, 0.5), (2, 4, 1.0), (3, 4, 1.5)])

    def test_a_batch_without_a_reward_makes_no_update_and_logs_no_reward(self):
        failed, sound = self.train(self.prepare([BROKEN] * GROUPS + TASKS, *NOT_AHEAD, set=PATIENT))
        self.assertEqual(len(self.batches), 1)
        self.assertEqual([name for name in failed if name.startswith("reward/")], [])
        self.assertAlmostEqual(sound["reward/avg_raw_reward"], mean_reward(self.rows()))
        self.assertEqual(failed["focus/groups"] + sound["focus/groups"], 2 * GROUPS)

    def test_a_training_without_a_reward_fails(self):
        with self.assertRaisesRegex(JobError, "no rollout of the training has a reward"):
            self.train(self.prepare([BROKEN] * GROUPS, set=PATIENT))

    def test_full_batches_replace_failed_groups_and_those_with_equal_rewards(self):
        trainer = self.prepare([BROKEN, FLAT, *TASKS, FLAT, FLAT], *FULL_BATCHES, *NOT_AHEAD)
        generate, turn = trainer.generator.generate, asyncio.Lock()

        async def in_order(batch):
            async with turn:
                return await generate(batch)

        trainer.generator.generate = in_order
        (log,) = self.train(trainer)
        rewards = [row["reward"] for row in self.rows() if row["reward"] not in (None, 7.0)]
        self.assertEqual(self.batches[0]["loss_mask"].any(1).tolist(), [True] * len(rewards))
        self.assertEqual(log["async/num_groups_dropped"], 2)
        self.assertEqual(log["reward_dropped/avg_raw_reward"], 7.0)
        self.assertAlmostEqual(log["reward/avg_raw_reward"], (sum(rewards) + 4 * 7.0) / 20)
        self.assertAlmostEqual(log["focus/reward/mean"], sum(rewards) / 16)
        self.assertAlmostEqual(log["focus/reward/mean_with_dropped"], log["reward/avg_raw_reward"])
        self.assertEqual(log["focus/dropped/zero_spread"], 1)

    def test_a_failed_group_gets_the_arrays_of_its_batch(self):
        trainer = self.prepare(
            [BROKEN, *TASKS[:3]],
            "generator.inference_engine.enable_return_routed_experts=true",
            "generator.inference_engine.enable_return_sample_support_set=true",
            "trainer.algorithm.enable_sample_support_replay=true",
            "generator.sampling_params.top_k=4",
            server=self.enterContext(
                routed.server(*routed.VLLM, "--top-logprobs", "--reply=chain:3", f"--model={MODEL}")
            ),
        )
        self.train(trainer)
        (data,) = self.batches
        experts, is_trained = data["rollout_expert_indices"], data["loss_mask"].any(1).tolist()
        self.assertCountEqual(is_trained, [False] + [True] * 12)
        self.assertEqual(len(data["rollout_sample_support"]), 13)
        _, logprobs = data["rollout_sample_support"].columns  # score centering is SkyRL's default here
        of_masks = logprobs.split([size for size in data["rollout_sample_support"].row_lengths.tolist() if size])
        self.assertLess(max(abs(one.logsumexp(0)) for one in of_masks), 1e-5)
        for i in itertools.compress(range(13), is_trained):
            ids = data["sequences"][i][data["attention_mask"][i].bool()]
            routed.assert_experts(ids, experts.values[experts.cu_seqlens[i] : experts.cu_seqlens[i + 1]])

    def test_the_limit_of_steps_ends_the_open_groups(self):
        before = set(threading.enumerate())
        trainer = self.prepare(TASKS * 9, "trainer.max_training_steps=1", server=self.serve("--per-token=20ms"))
        self.assertEqual(len(self.train(trainer)), 1)
        self.assertEqual([one for one in set(threading.enumerate()) - before if "_play" in one.name], [])
        self.assertEqual(trainer.generator._player._running, {})

    def test_after_a_failed_update_the_job_stays_paused(self):
        trainer = self.prepare(TASKS * 3)
        self.send.side_effect = [None, OSError("a server is gone")]
        resume = self.enterContext(mock.patch.object(Job, "resume", autospec=True, side_effect=Job.resume))
        with self.assertRaisesRegex(OSError, "a server is gone"):
            self.train(trainer)
        self.assertEqual([call.args[1] for call in resume.call_args_list], [0])

    def test_a_task_waits_for_the_end_of_an_update(self):
        trainer = self.prepare(TASKS)
        groups = trainer.generator.groups
        self.addCleanup(groups.stream.close)

        async def play_during_an_update():
            async with groups.moving_to(0):
                pass
            async with groups.moving_to(1):
                playing = asyncio.create_task(groups.play(TASKS[0]))
                with mock.patch.object(groups.stream, "submit", side_effect=AssertionError):
                    await asyncio.sleep(0)
            return await playing

        self.assertEqual(asyncio.run(play_during_an_update()).versions, (1, 1))

    def test_a_column_may_be_empty_in_the_first_task(self):
        (self.dir / "reward.py").write_text("def score(response, bonus): return bonus or 0")
        (log,) = self.train(self.prepare([task | {"bonus": i or None} for i, task in enumerate(TASKS)]))
        self.assertEqual(log["reward/avg_raw_reward"], 1.5)
