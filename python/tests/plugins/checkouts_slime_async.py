"""slime's own train.py, with its rollout manager, data source, schedule and loss.

It needs a clone, so CI does not run this; see .ci/README.md.
"""

import contextlib
import copy
import functools
import sys
import types
import warnings
from unittest import mock

import slime_on_cpu
from async_contract import LOGPROB_GAP, AsyncContract, Scene
from async_servers import Server
from centering import Centering
from checkouts_slime_plugin import EvalDatasetConfig, check_reward_nonzero_std
from contract import SIZE
from focus_rollouts import CreditWarning, JobError, trainers
from focus_rollouts.plugins._slime.rounds import close_all
from plugged import MODEL, PluginTest
from slime.data import batch_builder
from slime.observability import logging_utils
from slime_on_cpu import parsed, placement_group, plugin, rollout, train
from slime_training import Actor, FullyAsync, SlimeTraining, get
from waiting import wait_until

RANKS = 2
RAY = types.SimpleNamespace(get=get, put=lambda value: value)


class TrainGroup:
    """Stands for slime's `RayTrainGroup` of the actor or the critic."""

    def __init__(self, test, role="actor", **_):
        self.test, self.role = test, role

    def create(self, rollout_manager):
        layout = {"dp_size": RANKS, "cp_size": 1, "vpp_size": 1, "microbatch_group_size_per_vp_stage": 1}
        get(rollout_manager.set_train_parallel_config.remote(layout))
        self.test.workers.begin_process(self.test.saved)
        return [self.test.saved]

    def async_train(self, number, data, external_data=None):
        self.test.while_training()
        # The work waits for the update. On a slow machine, all open groups would otherwise end before the pause.
        if self.role == "actor":
            self.test.work.append(functools.partial(self.test.workers.train, number, [box.inner for box in data]))
        else:
            self.test.work.append(functools.partial(self.test.workers.skip, number))

    def save_model(self, number, force_sync):
        self.test.saved = number + 1
        (self.test.dir / "latest_checkpointed_iteration.txt").write_text(str(number))

    def update_weights(self):
        while self.test.work:
            self.test.work.pop(0)()
        self.test.update_weights()

    def clear_memory(self):
        pass


class Slime(SlimeTraining, PluginTest):
    updates_in_a_step = 2
    open_groups = 6
    saved = 0  # the steps of the last checkpoint

    def flags(self, steps, more):
        scene = self.scene
        line = ["--use-dynamic-batch-size", "--use-rollout-logprobs" if scene.stored_are_old else "--use-tis"]
        line += [f"--rollout-batch-size={self.groups_in_a_step}"]
        held_out = str(self.dir / "held_out.jsonl")
        columns = {"input_key": "text", "metadata_key": "metadata"}
        how = {"n_samples_per_eval_prompt": 2, "temperature": 1.0, "top_p": 1, "max_response_len": 12}
        path = f"{plugin.__name__}.{self.function}"
        given = {
            "focus_job": self.job,
            "focus_set": self.job_settings(),
            "rollout_function_path": path,
            "eval_function_path": path,
            "custom_reward_post_process_path": f"{trainers.__name__}.slime_advantages",
            "hf_checkpoint": MODEL,
            "sglang_router_ip": "127.0.0.1",
            "sglang_router_port": self.router.server_port,
            "sglang_server_concurrency": self.open_groups * SIZE,
            "prompt_data": str(self.dir / "tasks.jsonl"),
            "eval_prompt_data": ["test", held_out],
            "skip_eval_before_train": True,
            "eval_interval": 1 if scene.validates else None,
            "save": str(self.dir),
            "load": str(self.dir),
            "ref_load": str(self.dir),
            "save_interval": 1,
            "num_rollout": steps,
            "n_samples_per_prompt": SIZE,
            "global_batch_size": self.groups_in_a_step * SIZE // self.updates_in_a_step,
            "rollout_max_response_len": 12,
            "actor_num_gpus_per_node": RANKS,
            "max_tokens_per_gpu": 256,
            "eps_clip_high": 0.2,
            "eps_clip_c": 3.0,
        }
        for changes in more:
            given |= changes
        args = parsed(*line, **given | columns)
        args.eval_datasets = [EvalDatasetConfig("test", held_out, **columns, **how)]
        return args

    def fit(self, steps, more):
        self.args, self.work = self.flags(steps, more), []
        with contextlib.ExitStack() as stack:
            for module, name, stand_in in self.stand_ins():
                stack.enter_context(mock.patch.object(module, name, stand_in))
            stack.enter_context(slime_on_cpu.megatron(RANKS))
            # slime imports Ray again where it saves a checkpoint.
            sys.modules["ray"] = RAY
            stack.callback(sys.modules.pop, "ray")
            # With a deployment, the manager starts no engines. That code would look for the host's address.
            deployment = types.SimpleNamespace(controller=None, servers={}, engine_lock=None)
            # Ray pickles the arguments.
            self.manager = Actor(rollout.RolloutManager(copy.deepcopy(self.args), None, deployment=deployment))
            stack.callback(close_all)
            stack.callback(self.manager.thread.shutdown)
            train.train(self.args, dict.fromkeys(["actor", "critic"]), self.manager, None, None)

    def stand_ins(self):
        """Yields all that is not slime's own."""
        for module in (train, placement_group, rollout, batch_builder):
            yield module, "ray", RAY
        for name in ("configure_logger", "init_tracking", "init_http_client"):
            yield rollout, name, mock.Mock()
        yield placement_group, "allocate_train_group", functools.partial(TrainGroup, self)
        yield logging_utils, "log", self.log

    def while_training(self):
        pass

    def log(self, args, metrics, step_key):
        if step_key == "rollout/step":
            self.logs.append(metrics)

    def backward(self, *arguments):
        slime_on_cpu.backward(self.args, *arguments)


class FullyAsyncTest(FullyAsync, Slime):
    usual = AsyncContract.usual
    rounds_ahead = 0
    function = "generate_rollout_fully_async"

    def without_the_pause(self):
        self.enterContext(mock.patch.object(rollout.RolloutManager, "pause_rollout_admission", lambda _: True))
        return super().without_the_pause()


class SynchronousTest(Slime):
    has_gradients = False
    seconds_per_token = 0

    def assert_versions(self, of_steps):
        self.assertEqual(self.versions_of_steps(), [{version} for version in of_steps])
        self.assertLess(self.largest_logprob_gap(), LOGPROB_GAP)

    def test_a_restart_and_evaluations(self):
        scene = Scene(steps=4, restart=True, validates=True)
        with warnings.catch_warnings(action="error", category=CreditWarning):
            self.train(scene, {"use_tis": False, "skip_eval_before_train": False})
        self.assert_versions([0, 1, 2, 3])
        self.assert_evaluations_are_right({0, 1, 2, 3})

    def test_rounds_in_which_only_the_critic_trains(self):
        critic = {"advantage_estimator": "ppo", "custom_advantage_function_path": f"{trainers.__name__}.slime_gae"}
        self.train(Scene(steps=4), critic | {"num_critic_only_steps": 2})
        self.assert_versions([2, 3])


class CenteringTest(Centering, Slime):
    function = "generate_rollout_fully_async"

    def test_top_logprobs_with_truncated_weights(self):
        self.train(Scene(steps=4), {"use_score_centering": True, "score_centering_top_k": 8})
        self.assert_centered(width=8, cap=2.0)

    def test_top_p_with_the_whole_mask(self):
        self.take_masks_from_top_ids()
        (self.dir / "focus.yaml").write_text("rollout_top_k: 16")
        flags = {"rollout_top_p": 0.9, "custom_config_path": str(self.dir / "focus.yaml"), "use_tis": False}
        self.train(Scene(steps=4), flags | {"use_score_centering": True})
        self.assert_centered(width=None, cap=None)


class StreamTest(Slime):
    function = "generate_rollout_fully_async"
    has_gradients = False
    replaces_at = None  # the label before which the engine is replaced

    def update_weights(self):
        if self.workers.label + 1 == self.replaces_at:
            self.engines = [self.new_engine()]
            self.router.urls = [self.engines[0].url]
        super().update_weights()

    def test_the_open_groups_begin_again_on_a_new_engine(self):
        self.replaces_at = 2
        self.train(Scene(steps=5))
        self.assert_right()
        self.assertEqual({run for names in self.trained() for run, _ in names}, {"train-1", "train-2"})

    def test_groups_play_while_slime_trains(self):
        def while_training():
            server = Server(self.server, self.dir)
            wait_until("the engine has a request", lambda: server.metric("num_requests_running"))

        self.while_training = while_training
        self.train(Scene(steps=1))
        self.assertEqual(set(self.requests_at_updates), {0})

    def test_no_group_plays_while_the_engines_are_offloaded(self):
        running = []
        self.while_training = lambda: running.append(Server(self.server, self.dir).metric("num_requests_running"))
        self.train(Scene(), {"colocate": True})
        self.assertEqual(running, [0, 0])

    def test_a_loss_without_a_correction_is_refused(self):
        with self.assertRaisesRegex(JobError, r"add --use-tis.*\[staleness-uncorrected\]"):
            self.train(Scene(stored_are_old=True), {"pg_loss_type": "reinforce"})

    def test_its_filter_replaces_groups(self):
        (self.dir / "even.py").write_text(SAME_FOR_EVEN_NUMBERS)
        path = f"{check_reward_nonzero_std.__module__}.check_reward_nonzero_std"
        self.train(Scene(), {"dynamic_sampling_filter_path": path, "focus_set": [f"reward={self.dir / 'even.py'}"]})
        spreads = {name: len({row["reward"] for row in rows}) > 1 for name, rows in self.groups.items()}
        self.assertEqual([spreads[name] for names in self.trained() for name in names], [True] * 8)
        self.assertIn(False, spreads.values())


SAME_FOR_EVEN_NUMBERS = """
import re, zlib

def reward(prompts, completions, **_):
    numbers = [int(re.search(r"\\d+", str(prompt))[0]) for prompt in prompts]
    return [number % 2 * zlib.crc32(str(one).encode()) / 2**32 for number, one in zip(numbers, completions)]
"""
