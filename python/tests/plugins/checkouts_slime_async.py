"""slime's own train_async.py and train.py, with its rollout manager, data source, schedule and loss.

It needs a clone, so CI does not run this; see .ci/README.md.
"""

import contextlib
import copy
import functools
import types
import warnings
from unittest import mock

import torch
from async_contract import LOGPROB_GAP, AsyncContract, Scene
from checkouts_slime_plugin import EvalDatasetConfig, Flags, check_reward_nonzero_std, parsed, plugin
from contract import SIZE
from focus_rollouts import CreditWarning, JobError, trainers
from focus_rollouts.plugins._slime.rounds import started
from plugged import MODEL, PluginTest, without
from slime_training import Actor, FullyAsync, OneStepOff, SlimeTraining, get
from theirs import load

with without("ray", "httpx", "wandb", "sglang", "sglang_router", "requests", "urllib3"):
    import train
    import train_async
    from slime.observability import logging_utils
    from slime.ray import placement_group, rollout
    from slime.utils import ppo_utils

RANKS = 2
RAY = types.SimpleNamespace(get=get, put=lambda value: value)


@functools.cache
def loss_function():
    """Returns slime's loss. In place of logits, it takes what Megatron would compute from them."""
    mpu = mock.Mock(get_context_parallel_world_size=lambda: 1, get_data_parallel_world_size=lambda **_: RANKS)
    return load(
        "slime/backends/megatron_utils/loss.py",
        "loss_function",
        "policy_loss_function",
        "vanilla_tis_function",
        **vars(load("slime/backends/megatron_utils/cp_utils.py", "get_sum_of_sample_mean", mpu=mpu)),
        mpu=mpu,
        compute_policy_loss=ppo_utils.compute_policy_loss,
        get_log_probs_and_entropy=lambda logits, **_: (None, vars(logits)),
        get_rollout_top_p_logprob_kwargs=lambda *_: {},
        _maybe_capture_log_probs=lambda *_: None,
    ).loss_function


def response_logprobs(model, batch):
    return [
        model(ids[None]).logits[0, :-1].log_softmax(-1).gather(1, ids[1:, None])[-length:, 0]
        for ids, length in zip(batch["tokens"], batch["response_lengths"])
    ]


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
        if self.role == "actor":
            self.test.workers.train(number, [box.inner for box in data])
        else:
            self.test.workers.skip(number)

    def save_model(self, number, force_sync):
        self.test.saved = number + 1

    def update_weights(self):
        self.test.update_weights()

    def clear_memory(self):
        pass


class Slime(SlimeTraining, PluginTest):
    script = train_async
    function = "generate_rollout"
    updates_in_a_step = 2
    saved = 0  # the steps of the last checkpoint

    def flags(self, steps, more):
        scene = self.scene
        line = ["--use-dynamic-batch-size", "--use-rollout-logprobs" if scene.stored_are_old else "--use-tis"]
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
            "sglang_server_concurrency": 6 * SIZE,
            "prompt_data": str(self.dir / "tasks.jsonl"),
            "eval_datasets": [EvalDatasetConfig("test", held_out, **columns, **how)],
            "eval_interval": 1 if scene.validates else None,
            "save": str(self.dir),
            "load": str(self.dir),
            "save_interval": 1,
            "num_rollout": steps,
            "rollout_batch_size": self.groups_in_a_step,
            "n_samples_per_prompt": SIZE,
            "global_batch_size": self.groups_in_a_step * SIZE // self.updates_in_a_step,
            "rollout_max_response_len": 12,
            "actor_num_gpus_per_node": RANKS,
            "max_tokens_per_gpu": 256,
            "eps_clip_high": 0.2,
            "eps_clip_c": 3.0,
        }
        args = Arguments(**parsed(*line) | given | columns)
        for changes in more:
            vars(args).update(changes)
        return args

    def fit(self, steps, more):
        self.args = self.flags(steps, more)
        with contextlib.ExitStack() as stack:
            for module, name, stand_in in self.stand_ins(stack):
                stack.enter_context(mock.patch.object(module, name, stand_in))
            stack.enter_context(torch.compiler.set_stance("force_eager"))
            self.script.train(self.args)

    def stand_ins(self, stack):
        """Yields all that is not slime's own. Its code that starts engines would look for the host's address."""
        real = rollout.RolloutManager

        def start_manager(args, group):
            manager = Actor(real(copy.deepcopy(args), group))  # Ray pickles the arguments
            stack.callback(self.end_process, manager)
            return manager

        for module in (self.script, placement_group, rollout):
            yield module, "ray", RAY
        for module in (self.script, rollout):
            yield module, "configure_logger", mock.Mock()
            yield module, "init_tracking", mock.Mock()
        yield self.script, "create_placement_groups", lambda _: dict.fromkeys(["actor", "critic", "rollout"])
        yield placement_group, "allocate_train_group", functools.partial(TrainGroup, self)
        yield rollout, "RolloutManager", mock.Mock(**{"options.return_value.remote": start_manager})
        yield rollout, "start_rollout_servers", lambda *_: ({}, [])
        yield rollout, "init_http_client", mock.Mock()
        yield rollout, "Lock", mock.Mock()
        yield logging_utils, "log", self.log

    def end_process(self, manager):
        manager.thread.shutdown()
        if rounds := started.pop(id(manager.target.args), None):
            rounds.player.close()

    def log(self, args, metrics, step_key):
        if step_key == "rollout/step":
            self.logs.append(metrics)

    def backward(self, model, old, data, rows, update):
        names = "tokens response_lengths total_lengths rewards loss_masks rollout_mask_sums rollout_log_probs"
        batch = {name: [data[name][i] for i in rows] for name in names.split()}
        logprobs = response_logprobs(model, batch)
        with torch.no_grad():
            recomputed = response_logprobs(old, batch)
        advantages = ppo_utils.get_grpo_returns(batch["rewards"], recomputed)
        batch.update(advantages=advantages, log_probs=recomputed, unconcat_tokens=None)
        logits = Flags(log_probs=logprobs, entropy=recomputed)  # the entropy has the coefficient 0
        count, size = data["num_microbatches"][update], data["global_batch_sizes"][update]
        loss_function()(self.args, batch, count, size, logits)[0].backward()


class Arguments(types.SimpleNamespace):
    """Has None for each flag of Megatron and SGLang."""

    def __getattr__(self, name):
        if name.startswith("__"):
            raise AttributeError(name)


class OneStepOffTest(OneStepOff, Slime):
    usual = AsyncContract.usual


class FullyAsyncTest(FullyAsync, Slime):
    usual = AsyncContract.usual
    function = "generate_rollout_fully_async"


class VersionsTest(Slime):
    has_gradients = False
    seconds_per_token = 0

    def assert_versions(self, of_steps):
        self.assertEqual(self.versions_of_steps(), [{version} for version in of_steps])
        self.assertLess(self.largest_logprob_gap(), LOGPROB_GAP)

    def test_an_interval_with_evaluations(self):
        self.train(Scene(steps=6, validates=True), {"update_weights_interval": 2})
        self.assert_versions([0, 0, 0, 2, 2, 4])
        self.assert_evaluations_are_right({0, 2, 4, 6})

    def test_a_restart_within_an_interval(self):
        fit, ends = self.fit, iter([1, 6])
        self.fit = lambda _, more: fit(next(ends), more)
        self.train(Scene(restart=True), {"update_weights_interval": 2})
        self.assert_versions([0, 1, 1, 2, 2, 4])

    def test_the_synchronous_script_ignores_the_interval(self):
        self.script = train
        with warnings.catch_warnings(action="error", category=CreditWarning):
            self.train(Scene(steps=4, restart=True, validates=True), {"update_weights_interval": 2, "use_tis": False})
        self.assert_versions([0, 1, 2, 3])
        self.assert_evaluations_are_right({0, 1, 2, 3})

    def test_rounds_in_which_only_the_critic_trains(self):
        self.train(Scene(steps=5), {"use_critic": True, "num_critic_only_steps": 2})
        self.assert_versions([1, 2, 3])

    def test_a_loss_without_a_correction_is_refused(self):
        with self.assertRaisesRegex(JobError, r"add --use-tis.*\[staleness-uncorrected\]"):
            self.train(Scene(), {"use_tis": False})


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
