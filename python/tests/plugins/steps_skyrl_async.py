"""SkyRL's fully asynchronous trainer: its loop, buffer, checkpoints, pause and FSDP workers on two ranks, with a learning rate.

Ray, the data loader and the transport of the weights are stand-ins.
"""

import asyncio
import collections
import contextlib
import copy
import dataclasses
import itertools
import os
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import async_contract
import centered
import contract
import numpy
import off_policy
import routed
from async_contract import SECONDS_PER_TOKEN, AsyncContract, Scene
from focus_rollouts import arrays
from plugged import MODEL, without
from skyrl_ranks import ON_THE_CPU, Ranks
from skyrl_servers import Sender, untied_model
from test_skyrl_async import ASYNCHRONOUS, GEOMETRIC, GROUPS, REINFORCE, Prompts, loading
from test_skyrl_plugin import SCALED, SkyRLTrainerTest
from transformers import AutoTokenizer

with without("ray"):
    from skyrl.backends.skyrl_train.inference_servers.utils import SKYRL_LORA_ADAPTER_NAME
    from skyrl.backends.skyrl_train.workers.worker_dispatch import WorkerDispatch

GEOMETRIC_BAND = 0.99, 1.01  # SkyRL's default


class Crash(Exception):
    pass


@dataclasses.dataclass(frozen=True)
class RolloutIS(off_policy.Loss):
    """SkyRL's `rollout_is`. Unless `stored_are_old`, it has the geometric mask, which reads recomputed logprobs."""

    masked: list[bool] = dataclasses.field(default_factory=list)

    def gains(self, now, at_start, stored, advantages):
        ratio = (now - stored).exp()
        low, high = GEOMETRIC_BAND
        self.masked.append(not self.stored_are_old and not low <= (at_start - stored).mean().exp() <= high)
        return ratio * advantages * ((ratio - 1).abs() < self.clip) * (not self.masked[-1])


class Dispatch(Ranks):
    """The ranks outlive a restart of the trainer, so they need no checkpoint."""

    def __init__(self, *args):
        super().__init__(*args)
        self.before_updates = []

    def optim_step(self, model):
        self.before_updates.append(self.weights())
        super().optim_step(model)

    def get_timing_metrics(self):
        return {}

    def get_node_ids(self):
        return []

    def save_checkpoint(self, *_, **__):
        pass

    load_checkpoint = finalize_pending_saves = init_weight_sync_state = save_checkpoint


class Training(async_contract.Training, SkyRLTrainerTest):
    ranks = None
    served_name = None
    is_lockstep = True  # Each batch begins just before the update of the step before it, on a machine of any speed.

    def start_server(self):
        self.model = untied_model(self.dir / "model")
        name = self.served_name or self.model
        self.server = self.shown = self.serve(
            f"--per-token={SECONDS_PER_TOKEN}s", f"--model={self.model}", f"--name={name}"
        )

    def tasks(self):
        return [self.scene.task(number) for number in range(1, GROUPS * self.scene.steps + 1)]

    def fit(self, steps, more):
        settings = [
            *ON_THE_CPU,
            *ASYNCHRONOUS,
            *([] if self.scene.stored_are_old else [GEOMETRIC]),
            *([f"focus.workers.listen={self.workers_address}"] if self.workers_address else []),
            f"trainer.policy.model.path={self.model}",
            "trainer.policy.optimizer_config.lr=1e-4",
            SCALED,
            "trainer.algorithm.loss_reduction=token_mean",
            f"trainer.ckpt_path={self.dir / 'checkpoints'}",
            f"trainer.ckpt_interval={1 if self.scene.restart else -1}",
            f"trainer.eval_interval={1 if self.scene.validates else -1}",
            *more,
        ]
        with loading(self.tasks()):
            trainer = self.trainer(*settings, set=self.job_settings(), server=self.shown)
        self.last = trainer
        trainer.eval_dataloader = list(Prompts(contract.TASKS[:1]))
        self.connect(trainer)
        if self.is_lockstep:
            self.keep_in_lockstep(trainer)

        def log(metrics, step, **_):
            if step:  # the first evaluation has the step 0
                self.logs.append(metrics)
            if step == steps < self.scene.steps:
                raise Crash

        async def train():
            # One call that waited in this pool would keep the weights from being sent.
            asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
            await trainer.train()

        trainer.tracker = mock.Mock(log=log)
        with contextlib.suppress(Crash):
            asyncio.run(train())

    def connect(self, trainer):
        if not self.ranks:
            self.ranks = Dispatch(self.config_of_ranks(trainer), self.dir)
            self.addCleanup(self.ranks.close)
            self.sender = Sender(
                self.server, self.dir, self.model, lambda: (len(self.ranks.updates), self.ranks.weights())
            )
        real = WorkerDispatch(trainer.cfg, self.sender, inference_engine_client=self.sender)
        self.ranks.save_weights_for_sampler = real.save_weights_for_sampler
        trainer.dispatch = self.ranks

    def config_of_ranks(self, trainer):
        return trainer.cfg.trainer

    def keep_in_lockstep(self, trainer):
        generate, train = trainer.generator.generate, trainer._run_training
        first = len(self.logs) + 1
        may_begin = collections.defaultdict(asyncio.Event)
        may_begin[first].set()

        async def generate_later(batch):
            if batch["batch_metadata"].training_phase == "train":
                await may_begin[int(batch["trajectory_ids"][0].instance_id) // GROUPS + 1].wait()
            return await generate(batch)

        async def train_and_begin_replies(batch):
            status = await train(batch)
            if trainer.global_step < self.scene.steps:
                may_begin[trainer.global_step + 1].set()
                await asyncio.to_thread(self.wait_for_open_replies)
            return status

        trainer.generator.generate, trainer._run_training = generate_later, train_and_begin_replies

    def versions(self):
        return self.sender.versions

    def updates(self):
        return self.ranks.updates

    def weights_before_updates(self):
        return self.ranks.before_updates

    def oracles(self):
        return off_policy.Oracles(self.versions(), self.model)

    def loss(self):
        return self.__dict__.setdefault("own_loss", RolloutIS(self.scene.stored_are_old))

    def sizes_of_updates(self):
        return [GROUPS - self.scene.fails] + [GROUPS] * (self.scene.steps - 1)

    def assert_own_log(self, log, reward, staleness):
        self.assertAlmostEqual(log["reward/avg_raw_reward"], reward, places=5)
        # SkyRL counts from the time at which a group may begin. Its first token can come later.
        self.assertLessEqual(staleness, log["async/staleness_max"])

    def trained_numbers(self):
        """Returns for each update the numbers of its tasks."""
        decode = AutoTokenizer.from_pretrained(MODEL).decode
        prompts = [[decode(self.groups[name][0]["token_ids"]) for name in own] for own in self.trained()]
        return [sorted(int(text.split("number ")[1].split(".")[0]) for text in own) for own in prompts]


class FullyAsyncTest(Training, AsyncContract):
    def scene_with(self, **facts):
        return Scene(has_routes=True, **facts)  # SkyRL starts vLLM in its mode for development.

    @contextlib.contextmanager
    def without_the_pause(self):
        """`focus serve` lets a kept request finish, so only the next requests of its rollout get the new weights."""
        resume = Sender.resume_generation

        async def resume_slowly(sender):
            await resume(sender)
            if self.last.global_step == 1:
                await asyncio.to_thread(self.wait_for_open_replies)

        with super().without_the_pause(), mock.patch.object(Sender, "resume_generation", resume_slowly):
            yield

    def releasing_early(self):
        send = Sender.send
        return mock.patch.object(Sender, "send", lambda sender, version: send(sender, max(version - 1, 0)))

    def validated_versions(self):
        versions = {version for row in self.rows("eval-1") for version in row["span_version"] if version}
        self.assertIn("0", versions, "SkyRL evaluates before it trains")
        return versions - {"0"}

    def check_folds_and_a_validation(self):
        super().check_folds_and_a_validation()
        self.assertEqual([run.name for run in self.dir.glob("focus/train-*")], ["train-1"], "the job has restarted")
        self.assertEqual(set(self.loss().masked), {False, True}, "the geometric mask must decide something")

    def assert_restarted(self):
        self.assertEqual(self.trained_numbers(), [[1, 2, 3, 4], [5, 6, 7, 8], [9, 10, 11, 12]])
        self.assertEqual({run for run, _ in self.trained()[-1]}, {"train-2"})

    def assert_open_groups_can_begin_again(self):
        self.assertEqual(self.last.async_train_dataloader.get_consumed_uids_list(), [])

    if os.environ.get("FOCUS_ALL_CASES"):

        def test_with_a_worker(self):
            self.train(self.scene_with(worker=True))
            self.assert_right()

        def test_an_adapter_which_skyrl_swaps_without_a_pause(self):
            """The ranks train and send all weights. The plug-in and SkyRL's sending take the path for LoRA."""

            def without_lora(trainer):
                config = copy.deepcopy(trainer.cfg.trainer)
                config.policy.model.lora.rank = 0
                return config

            self.served_name, self.config_of_ranks = SKYRL_LORA_ADAPTER_NAME, without_lora
            with mock.patch.object(Sender, "pause_generation", side_effect=AssertionError):
                self.train(self.scene_with(), "trainer.policy.model.lora.rank=4")
            self.assert_right()

        def test_four_steps_ahead_in_two_epochs(self):
            self.is_lockstep = False
            self.tasks = lambda: [self.scene.task(number) for number in range(1, 3 * GROUPS + 1)]
            self.assert_replies_cross_updates = lambda _: None  # that depends on the machine here
            self.train(
                self.scene_with(steps=6),
                "trainer.epochs=2",
                "trainer.fully_async.max_staleness_steps=4",
            )
            self.assert_right()
            numbers = self.trained_numbers()
            for epoch in numbers[:3], numbers[3:]:
                self.assertCountEqual(itertools.chain(*epoch), range(1, 3 * GROUPS + 1))


class CenteringTest(Training):
    """Only the fake server has sampling masks. It has no weights, so its distribution is always far from the trainer's."""

    def start_server(self):
        self.model = untied_model(self.dir / "model")
        flags = "--top-logprobs", "--interruptible", "--slots=999", f"--per-token={SECONDS_PER_TOKEN}s"
        url = self.enterContext(routed.server(*routed.VLLM, *flags, f"--model={self.model}"))
        self.server = self.shown = url.removeprefix("http://")
        self.enterContext(mock.patch.object(Sender, "post"))

    def oracles(self):
        return centered.WithinFakeMasks(self.versions(), self.model)

    def largest_logprob_gap(self):
        """Returns how far the top logprobs of the sampled tokens are from the logprobs of the rows."""
        gaps = []
        for row in self.rows_of(self.groups):
            at, top = centered.trained(row).numpy(), arrays(row)
            is_sampled = top["top_ids"][at] == numpy.take(row["token_ids"], at)[:, None]
            gaps.extend(abs(top["top_logprobs"][at][is_sampled] - numpy.take(row["logprobs"], at)))
        return max(gaps)

    def test_folds_and_replies_that_span_an_update(self):
        self.train(
            Scene(has_routes=True, stored_are_old=True),
            REINFORCE,
            "trainer.algorithm.enable_sample_support_replay=true",  # SkyRL then centers the scores by default
            "generator.inference_engine.enable_return_sample_support_set=true",
            "generator.sampling_params.top_k=4",
        )
        self.assert_right()
        centered.assert_centering_counts(self)
