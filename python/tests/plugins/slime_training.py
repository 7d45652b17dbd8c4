"""Joins the training scripts of slime and miles with the contract of asynchronous trainers. It imports neither trainer.

Ray's actors become threads, and the GPU workers become `Workers`. The engine is `focus serve`.
"""

import collections
import json
import statistics
import threading
import time
import types
from concurrent.futures import Future, ThreadPoolExecutor
from unittest import mock

import contract
import off_policy
import torch
from async_contract import GRADIENT_ERROR, LOGPROB_GAP, SECONDS_PER_TOKEN, AsyncContract, Scene, Training
from async_servers import Server, made_up_weights
from focus_rollouts import JobError, trainable
from focus_rollouts.plugins._slime.versions import Versions
from focus_rollouts.plugins._stream import Stream
from plugged import FOLDS, MODEL, mean_reward
from slime_servers import Engine, Holding, Router
from transformers import AutoModelForCausalLM, AutoTokenizer
from waiting import wait_until

PROMPTS = 64
LEARNING_RATE = 0.02
# In a fully asynchronous training, the replies to the prompt with this text span the first update.
HELD = "the number 2."


class Actor:
    """Stands for the handle of a Ray actor, which runs one call after the other. A call returns a `Future`."""

    def __init__(self, target):
        self.target = target
        self.thread = ThreadPoolExecutor(1)

    def __getattr__(self, name):
        method = getattr(self.target, name)
        return types.SimpleNamespace(remote=lambda *args, **more: self.thread.submit(method, *args, **more))


def get(value):
    """Stands for `ray.get`."""
    return value.result() if isinstance(value, Future) else value


class Workers:
    """Stands for the actor's GPU workers, through all processes of a training.

    backward(model, old, data, rows, update): adds the gradient of one micro-batch, which has these rows of a rank's
    data. `old` is the model at the start of the step. Without it, each step makes up new weights.
    """

    def __init__(self, folder, backward=None):
        self.folder, self.backward = folder, backward
        self.weights = made_up_weights(0)
        self.versions = {0: self.weights}
        self.updates, self.before_updates = [], []
        self.raw_rewards = []  # as the trainer logs them for each step
        self.label = 0

    def begin_process(self, steps):
        """Loads the checkpoint after so many steps. The labels of the engines begin again."""
        self.weights, self.label = self.versions[steps], 0

    def skip(self, number):
        """Ends a round in which only the critic trains."""
        self.versions[number + 1] = self.weights

    def train(self, number, ranks):
        """ranks: the data of each rank, as the rollout manager has divided it."""
        self.raw_rewards.append(statistics.fmean(ranks[0]["raw_reward"]))
        old = self._model() if self.backward else None
        counts = ranks[0]["num_microbatches"]
        for update, count in enumerate(counts):
            first = sum(counts[:update])
            batches = [(own, rows) for own in ranks for rows in own["micro_batch_indices"][first : first + count]]
            keys = [contract.key(own["tokens"][i], own["loss_masks"][i]) for own, rows in batches for i in rows]
            self.before_updates.append(self.weights)
            gradient = self._step(old, batches, update) if self.backward else None
            self.updates.append(contract.Update(keys, gradient))
        if not self.backward:
            self.weights = made_up_weights(number + 1)
        self.versions[number + 1] = self.weights

    def next_label(self):
        """Returns the label for an update. slime counts the updates of a process."""
        return self.label + 1

    def send(self, engines):
        """Pauses the engines, loads the weights, labels them, and lets the engines go on."""
        self.label = self.next_label()
        for engine in engines:
            server = Server(engine.behind, self.folder)
            server.post("/pause?mode=abort")
            server.load(server.save(self.label, self.weights))
            engine.label(self.label)
            server.post("/resume")

    def _model(self):
        model = AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32)
        model.load_state_dict(self.weights, strict=False)
        return model

    def _step(self, old, batches, update):
        model = self._model()
        for own, rows in batches:
            self.backward(model, old, own, rows, update)
        divisor = len(batches)  # Megatron averages over the micro-batches and the ranks.
        moved = {name: (one - LEARNING_RATE * one.grad / divisor).detach() for name, one in model.named_parameters()}
        self.weights = {name: moved[name] for name in self.weights}
        return contract.take_gradient(model) / divisor


class SlimeTraining(Training):
    """A subclass implements `fit` with the trainer's own script, and calls `update_weights` where that does."""

    backward = None  # see `Workers`
    seconds_per_token = SECONDS_PER_TOKEN
    function = "generate_rollout"
    engine_class = Holding

    def start_server(self):
        self.engines = [self.new_engine()]
        self.server = self.engines[0].behind
        self.router = self.enterContext(Router([self.engines[0].url]))
        self.workers = Workers(self.dir, self.backward if self.has_gradients else None)
        self.requests_at_updates = []
        self.note_versions_at_submission()
        self.end_the_held_group_first()
        tasks = map(self.scene.task, range(1, PROMPTS + 1))
        rows = [{"text": task["prompt"], "metadata": {"data_source": task["data_source"]}} for task in tasks]
        (self.dir / "tasks.jsonl").write_text("\n".join(map(json.dumps, rows)))
        (self.dir / "held_out.jsonl").write_text(json.dumps(rows[-1]))

    def note_versions_at_submission(self):
        self.submitted_at = {}  # by the ids of the groups
        submit = Stream.submit

        def noting(stream, tasks, deliver):
            version = stream._version

            def delivering(index, group):
                self.submitted_at.update({row["group_id"]: version for row in group.rows})
                return deliver(index, group)

            submit(stream, tasks, delivering)

        self.enterContext(mock.patch.object(Stream, "submit", noting))

    def end_the_held_group_first(self):
        """Lets no new group begin after the update until the held one has ended, so that a round takes that one."""
        submit, release = Stream.submit, Stream.release
        has_ended = threading.Event()

        def watching(stream, tasks, deliver):
            def delivering(index, group):
                is_scored = deliver(index, group)
                if HELD in str(tasks[index]):
                    has_ended.set()
                return is_scored

            submit(stream, tasks, delivering)

        def waiting(stream, version):
            release(stream, version)
            if not any(engine.has_first_weights for engine in self.engines):
                wait_until("the held group has ended", has_ended.is_set)

        self.enterContext(mock.patch.multiple(Stream, submit=watching, release=waiting))

    def assert_staleness(self, logged, of_oldest_token, step, rows):
        """The metric counts from a group's beginning. A group can begin just before a pause, and have no token until its end."""
        of_submission = step - min(self.submitted_at[row["group_id"]] for row in rows)
        self.assertIn(logged, range(of_oldest_token, of_submission + 1))

    def new_engine(self):
        engine = self.enterContext(self.engine_class(self.serve(f"--per-token={self.seconds_per_token}s")))
        if self.function == "generate_rollout_fully_async":
            tokenizer = AutoTokenizer.from_pretrained(MODEL)
            engine.is_chosen = lambda ids: HELD in tokenizer.decode(ids)
        return engine

    def update_weights(self):
        running = sum(Server(engine.behind, self.dir).metric("num_requests_running") for engine in self.engines)
        running += sum(engine.held for engine in self.engines)
        self.requests_at_updates.append(running)
        self.workers.send(self.engines)
        if running:  # A job that is not paused goes on before the next round begins.
            time.sleep(6 * self.seconds_per_token)

    def versions(self):
        return self.workers.versions

    def updates(self):
        return self.workers.updates

    def weights_before_updates(self):
        return self.workers.before_updates

    def assert_right(self):
        super().assert_right()
        self.assertEqual(set(self.requests_at_updates), {0})
        prompts = self.trained_prompts()
        self.assertEqual(len(set(prompts)), len(prompts), "a prompt was trained twice")

    def trained_prompts(self):
        return [self.groups[name][0]["task_id"] for names in self.trained() for name in names]

    def versions_of_steps(self):
        """Returns the versions that have sampled the groups of each step."""
        of_steps = collections.defaultdict(set)
        for number, names in enumerate(self.trained()):
            versions = {int(one) for row in self.rows_of(names) for one in row["span_version"] if one}
            of_steps[number // self.updates_in_a_step] |= versions
        return list(of_steps.values())

    def evaluated_versions(self):
        return {int(version) for row in self.rows("eval-test-1") for version in row["span_version"] if version}

    def assert_evaluations_are_right(self, versions):
        self.assertEqual(self.evaluated_versions(), versions)
        rows = list(filter(trainable, self.rows("eval-test-1")))
        self.assertLess(max(off_policy.Oracles(self.versions()).logprob_gaps(rows)), LOGPROB_GAP)

    def assert_own_log(self, log, reward, staleness):
        self.assertAlmostEqual(self.workers.raw_rewards[self.logs.index(log)], reward, places=5)

    def assert_gradients(self, of_updates):
        """By default, the loss is the mean over the rollouts of the mean over their tokens."""
        oracles = off_policy.Oracles(self.versions())
        for number, (update, names) in enumerate(zip(self.updates(), of_updates, strict=True)):
            rows = list(filter(trainable, self.rows_of(names)))
            tokens = collections.Counter()
            for row in rows:
                tokens[row["rollout_id"]] += contract.weight([row])
            shared = [{**row, "weights": [w / tokens[row["rollout_id"]] for w in row["weights"]]} for row in rows]
            before = self.weights_before_updates()[number]
            want = oracles.gradient(shared, number // self.updates_in_a_step, before, self.loss())
            want *= len(tokens) / (contract.SIZE * self.groups_in_a_step / self.updates_in_a_step)
            self.assertLess(float((update.gradient - want).norm() / want.norm()), GRADIENT_ERROR)


class _Contract(SlimeTraining, AsyncContract):
    usual = ()
    rounds_ahead = 1  # how many steps the weights that sample a round are behind its number

    def scene_with(self, **facts):
        # The trainers take no trees. The third round is the first that newer weights sample.
        return Scene(**facts | {"job": (FOLDS[3],), "steps": 4})

    def releasing_early(self):
        self.has_gradients = False
        return mock.patch.object(Versions, "of_round", lambda _, number, label: number - self.rounds_ahead + 1)

    def without_the_pause(self):
        """The job must not see the labels either. It would notice the new one, and wait for a pause."""
        self.has_gradients = False
        self.enterContext(mock.patch.object(Engine, "hides_label", True))
        return super().without_the_pause()

    def check_folds_and_a_validation(self):
        self.train(self.scene_with(validates=True))
        self.assert_right()
        self.assert_evaluations_are_right({1, 2, 3, 4})

    def assert_restarted(self):
        """The first round of a process has the weights of its checkpoint, and takes only new prompts."""
        self.assertEqual(self.versions_of_steps()[-1], {self.scene.steps - 1})
        earlier = {rows[0]["task_id"] for (run, _), rows in self.groups.items() if run == "train-1"}
        self.assertFalse(earlier & set(self.trained_prompts()[-self.groups_in_a_step :]))

    def assert_open_groups_can_begin_again(self):
        self.assertEqual(list(self.dir.glob("rollout/*")), [], "the data source was saved")


class FullyAsync(_Contract):
    """The contract for `generate_rollout_fully_async`. A subclass sets `usual = AsyncContract.usual`."""


class OneStepOff(_Contract):
    """The contract for `generate_rollout` under miles' train_async.py. A subclass sets `usual = AsyncContract.usual`."""

    def assert_replies_cross_updates(self, rows):
        expected = [{0}, {0}, {1}, {3 if self.scene.restart else 2}]
        self.assertEqual(self.versions_of_steps(), expected)

    def assert_logs_describe(self, of_updates):
        self.assertEqual(len(self.logs), self.scene.steps)
        for step, (log, [version]) in enumerate(zip(self.logs, self.versions_of_steps(), strict=True)):
            of_step = of_updates[step * self.updates_in_a_step : (step + 1) * self.updates_in_a_step]
            reward = mean_reward(self.rows_of(name for names in of_step for name in names))
            self.assertAlmostEqual(log["focus/reward/mean"], reward, places=5)
            self.assertEqual(log["focus/staleness/max"], step - version)
            self.assert_own_log(log, reward, step - version)

    def check_a_failed_group(self):
        """Blank sequences take the place of the group."""
        self.train(self.scene_with(fails=True))
        self.assertEqual(len(self.trained_prompts()), self.groups_in_a_step * self.scene.steps - 1)
        self.assertLess(self.largest_logprob_gap(), LOGPROB_GAP)
        if self.has_gradients:
            self.assert_gradients(self.trained())

    def check_an_error(self):
        with (
            mock.patch("focus_rollouts.job.Job.play", side_effect=JobError("the disk is full")),
            self.assertRaisesRegex(JobError, "the disk is full"),
        ):
            self.train(self.scene_with())
        self.assert_open_groups_can_begin_again()

    # The script waits for the round before each update, so no request could be open without a pause either.
    check_no_pause = None
