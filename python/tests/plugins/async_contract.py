"""The suite that each asynchronous mode of a trainer runs. It imports no trainer.

A mode joins with a subclass of `AsyncContract` and `PluginTest` that implements the methods which raise
NotImplementedError. The oracles are in off_policy.py, and the parts for a stand-in of the servers in async_servers.py.
"""

import collections
import dataclasses
import json
import os
import time
from unittest import mock

import contract
import off_policy
from async_servers import Server, WithoutDevelopmentRoutes
from focus_rollouts import JobError, Run, trainable
from focus_rollouts.plugins._stream import Stream
from plugged import BROKEN, FOLDS, TREE, mean_reward
from waiting import wait_until

SECONDS_PER_TOKEN = 0.05
LOGPROB_GAP, GRADIENT_ERROR = 2e-4, 1e-4
FAILING_REWARD = """
import zlib

def compute_score(data_source, solution_str):
    if data_source == "broken":
        raise ValueError("this task breaks the reward")
    return zlib.crc32(solution_str.encode()) % 16 / 16
"""


@dataclasses.dataclass(frozen=True, kw_only=True)
class Scene:
    job: tuple[str, ...] = (FOLDS[3],)
    stored_are_old: bool = False  # Otherwise the trainer recomputes the old logprobs, and weighs each token.
    steps: int = 2
    restart: bool = False  # A new trainer goes on from the checkpoint before the last step.
    validates: bool = False  # after each step
    fails: bool = False  # No rollout of the first task gets a reward.
    has_routes: bool = False  # The server has routes for aborts and pauses, as SGLang has.
    worker: bool = False

    def task(self, number):
        """Returns a task of the training. The first one has the number 1."""
        if self.fails and number == 1:
            return BROKEN
        return {
            "prompt": [{"role": "user", "content": f"Tell me about the number {number}."}],
            "data_source": "numbers",
        }


class Training:
    """Runs a scene and judges it. The trainer must keep its runs in `self.dir / "focus"`, and sample at temperature 1."""

    groups_in_a_step = 4
    updates_in_a_step = 1
    has_gradients = True  # False if the trainer's workers are stand-ins

    def fit(self, steps, more):
        """Trains `self.scene` with a new trainer until it has made `steps` steps. Appends the log of each to `self.logs`.

        The job gets `self.job_settings()` and the server at `self.shown`. The weights go to `self.server`.
        more: further settings for the trainer.
        """
        raise NotImplementedError

    def versions(self):
        """Returns the trainer's weights after each number of steps."""
        raise NotImplementedError

    def updates(self):
        """Returns a `contract.Update` for each step of the optimizer. Without `has_gradients`, its gradient is None."""
        raise NotImplementedError

    def weights_before_updates(self):
        """Returns the weights before each of `updates`. Only a trainer with `has_gradients` needs it."""
        raise NotImplementedError

    def oracles(self):
        return off_policy.Oracles(self.versions())

    def sizes_of_updates(self):
        """Returns how many groups each update must train. Most trainers replace a failed group."""
        return [self.groups_in_a_step // self.updates_in_a_step] * self.updates_in_a_step * self.scene.steps

    def loss(self):
        return off_policy.Loss(self.scene.stored_are_old)

    def assert_own_log(self, log, reward, staleness):
        """Compares the trainer's own metrics of a step with the mean reward and the largest staleness of its rows."""
        raise NotImplementedError

    def job_settings(self):
        (self.dir / "failing.py").write_text(FAILING_REWARD)
        reward = f"{{path: {self.dir / 'failing.py'}, on_error: skip}}" if self.scene.fails else []
        replaces = "warnings.env-reward-unused=ignore"
        return [f"env={contract.HERE / 'guessing.py'}", f"reward={reward}", replaces, *self.scene.job]

    def start_server(self):
        self.server = self.shown = self.serve(f"--per-token={SECONDS_PER_TOKEN}s")
        if not self.scene.has_routes:
            hiding = self.enterContext(WithoutDevelopmentRoutes(self.server))
            self.addCleanup(hiding.shutdown)
            self.shown = hiding.address

    def train(self, scene, *more):
        self.scene, self.logs = scene, []
        self.start_server()
        self.workers_address = self.worker()[1] if scene.worker else None
        for steps in range(scene.steps - scene.restart, scene.steps + 1):
            self.fit(steps, more)
        self.groups = collections.defaultdict(list)
        for run in sorted(self.dir.glob("focus/train-*")):
            for row in Run(run, verify=True).rows():
                self.groups[run.name, row["group_id"]].append(row)

    def wait_for_open_replies(self):
        """Call it before an update, when new groups have begun. Replies are then open on a machine of any speed."""
        server = Server(self.server, self.dir)
        wait_until("the server has a request", lambda: server.metric("num_requests_running"))
        time.sleep(3 * SECONDS_PER_TOKEN)  # The longest of these rollouts lasts about 70 tokens.

    def trained(self):
        """Returns the names of the groups in each update."""
        groups = {name: list(filter(trainable, rows)) for name, rows in self.groups.items()}
        scored = {name: rows for name, rows in groups.items() if rows}
        return [off_policy.groups_in(update, scored) for update in self.updates()]

    def rows_of(self, names):
        return [row for name in names for row in self.groups[name]]

    def largest_logprob_gap(self):
        rows = self.rows_of(name for names in self.trained() for name in names)
        return max(self.oracles().logprob_gaps(list(filter(trainable, rows))))

    def assert_right(self):
        of_updates = self.trained()
        names = [name for own in of_updates for name in own]
        self.assertEqual(list(map(len, of_updates)), self.sizes_of_updates())
        self.assertEqual(len(set(names)), len(names), "a group was trained twice")
        self.assertLess(self.largest_logprob_gap(), LOGPROB_GAP)
        self.assert_replies_cross_updates(self.rows_of(names))
        self.assertIn("fold", {row["kind"] for row in self.rows_of(names)})
        for update, own in zip(self.updates(), of_updates, strict=True):
            rows = filter(trainable, self.rows_of(own))
            self.assertCountEqual([one for one in update.sequences if any(one[1])], map(contract.key_of, rows))
        if self.has_gradients:
            self.assert_gradients(of_updates)
        self.assert_logs_describe(of_updates)

    def assert_replies_cross_updates(self, rows):
        self.assertGreater(off_policy.replies_across_updates(rows), 0)

    def assert_gradients(self, of_updates):
        oracles, before = self.oracles(), self.weights_before_updates()
        for number, update in enumerate(self.updates()):
            rows = list(filter(trainable, self.rows_of(of_updates[number])))
            want = oracles.gradient(rows, number // self.updates_in_a_step, before[number], self.loss())
            self.assertLess(float((update.gradient - want).norm() / want.norm()), GRADIENT_ERROR)

    def assert_logs_describe(self, of_updates):
        paths = sorted(self.dir.glob("focus/train-*/steps.jsonl"))
        lines = [json.loads(line) for path in paths for line in path.read_text().splitlines()]
        self.assertEqual([line["trainer_step"] for line in lines], list(range(1, self.scene.steps + 1)))
        self.assertEqual(len(self.logs), self.scene.steps)
        of_steps = [
            [name for own in of_updates[first : first + self.updates_in_a_step] for name in own]
            for first in range(0, len(of_updates), self.updates_in_a_step)
        ]
        failed = [log["focus/groups"] - len(names) for log, names in zip(self.logs, of_steps, strict=True)]
        self.assertEqual(sum(failed), int(self.scene.fails), "a failed group counts in exactly one step")
        self.assertEqual([log["focus/dropped/failed"] for log in self.logs], failed)
        for step, log in enumerate(self.logs):
            rows = self.rows_of(of_steps[step])
            rollouts = {(row["group_id"], row["rollout_id"]) for row in rows}
            staleness = step - min(int(version) for row in rows for version in row["span_version"] if version)
            self.assertEqual(log["focus/rollouts"], len(rollouts) + failed[step] * contract.SIZE)
            self.assertAlmostEqual(log["focus/reward/mean"], mean_reward(rows), places=5)
            self.assert_staleness(log["focus/staleness/max"], staleness, step, rows)
            self.assert_own_log(log, mean_reward(rows), staleness)

    def assert_staleness(self, logged, of_oldest_token, step, rows):
        self.assertEqual(logged, of_oldest_token)


class AsyncContract(Training):
    """Each method `check_NAME` is a test. Those that `usual` does not name run only with FOCUS_ALL_CASES=1."""

    usual = (
        "folds_and_a_validation",
        "a_tree_and_a_restart",
        "a_failed_group",
        "an_error",
        "no_pause",
        "an_early_release",
    )

    def __init_subclass__(cls):
        super().__init_subclass__()
        every = [name.removeprefix("check_") for name in vars(AsyncContract) if name.startswith("check_")]
        for name in every if os.environ.get("FOCUS_ALL_CASES") else cls.usual:
            setattr(cls, f"test_{name}", getattr(cls, f"check_{name}"))

    def scene_with(self, **facts):
        """Returns the scene of this mode. A mode may change facts that its trainer does not allow."""
        return Scene(**facts)

    def without_the_pause(self):
        """Returns a context in which the plug-in does not pause the job for an update."""
        return mock.patch.object(Stream, "hold", lambda *_: None)

    def releasing_early(self):
        """Returns a context in which the job gets a new version before the server has those weights."""
        raise NotImplementedError

    def assert_restarted(self):
        """Checks what the trainer promises about the groups that were open or untrained at its checkpoint."""
        raise NotImplementedError

    def assert_open_groups_can_begin_again(self):
        """Checks that an error has marked no group as done."""
        raise NotImplementedError

    def validated_versions(self):
        return {version for row in self.rows("val-1") for version in row["span_version"] if version}

    def check_folds_and_a_validation(self):
        self.train(self.scene_with(validates=True))
        self.assert_right()
        self.assertEqual(self.validated_versions(), {"1", "2"})

    def check_a_tree_and_a_restart(self):
        self.train(self.scene_with(job=(FOLDS[3], TREE), stored_are_old=True, steps=3, restart=True))
        self.assert_right()
        self.assert_restarted()

    def check_a_failed_group(self):
        self.train(self.scene_with(fails=True, stored_are_old=True))
        self.assert_right()
        self.assertEqual(sum(not any(map(trainable, rows)) for rows in self.groups.values()), 1)

    def check_an_error(self):
        with (
            mock.patch("focus_rollouts.job.Job.play", side_effect=JobError("the disk is full")),
            self.assertRaisesRegex(JobError, "the disk is full"),
        ):
            self.train(self.scene_with())
        self.assert_open_groups_can_begin_again()

    def check_no_pause(self):
        with self.without_the_pause():
            self.train(self.scene_with())
        self.assertGreater(self.largest_logprob_gap(), 10 * LOGPROB_GAP)

    def check_an_early_release(self):
        with self.releasing_early():
            self.train(self.scene_with(stored_are_old=True))
        self.assertGreater(self.largest_logprob_gap(), 10 * LOGPROB_GAP)
