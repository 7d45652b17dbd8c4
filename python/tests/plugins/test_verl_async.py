"""What the plug-in refuses and reports under verl's asynchronous trainers. steps_verl_async.py has whole trainings."""

import inspect
import sys
import threading
import warnings
from unittest import mock

from focus_rollouts import Job, JobError
from focus_rollouts.plugins import _releases, _stream
from overrides import like, names_of
from plugged import BROKEN, FOLDS, TASKS
from test_verl_plugin import Carried, CheckpointEngineManager, VerlTrainerTest, get_trainer_cls
from theirs import load
from waiting import wait_until

COLOCATED = "trainer.v1.trainer_mode=colocate_async"
SEPARATE = [
    "trainer.v1.trainer_mode=separate_async",
    "actor_rollout_ref.actor.ppo_mini_batch_size=1",
    "actor_rollout_ref.rollout={nnodes: 1, checkpoint_engine: {backend: nccl}}",
]
BY_TOKEN = "algorithm.rollout_correction.rollout_is=token"
SWITCH = "trainer.v1.separate_async.hybrid_rollout.enable_switch=true"


class StreamTest(VerlTrainerTest):
    def stream(self, *flags, reads_logprobs=False):
        manager = self.trainer(server=self.serve(*flags)).agent_loop_manager
        self.keys = manager._keys("train")
        manager._player.reads_logprobs = reads_logprobs
        stream = _stream.Stream(manager._player, lambda: self.keys)
        self.addCleanup(stream.close)
        return stream

    def test_raw_logprobs_are_refused_if_the_loss_reads_them(self):
        self.stream("--logprobs-mode=raw").release(0)
        with self.assertRaisesRegex(JobError, "those of temperature 1"), warnings.catch_warnings(action="ignore"):
            self.stream("--logprobs-mode=raw", reads_logprobs=True).release(0)

    def test_other_servers_are_refused(self):
        stream = self.stream()
        stream.release(0)
        self.keys = self.keys | {"search.size": 3}
        with self.assertRaisesRegex(JobError, "have changed while groups play"):
            stream.release(1)

    def test_a_job_that_scores_nothing_ends_the_training(self):
        stream, groups = self.stream(), []
        stream.release(5)

        def play(task, is_scored):
            stream.submit([task], lambda _, group: groups.append(group) or is_scored)
            wait_until("the group has ended", lambda: not stream._threads)
            stream.check()

        with mock.patch.object(_stream, "MAX_UNSCORED", 2):
            for task, is_scored in (BROKEN, False), (TASKS[0], True), (BROKEN, False):
                play(task, is_scored)
            with self.assertRaisesRegex(JobError, "2 groups in a row lack rewards"):
                play(BROKEN, is_scored=False)
        self.assertEqual({group.versions for group in groups}, {(5, 5)})
        metrics = stream.step_metrics([groups[1].figures], [], [], 5)
        self.assertEqual(metrics["focus/groups"], 4, "the step has the failed groups too")
        self.assertEqual(metrics["focus/dropped/failed"], 3)

    def test_groups_that_fail_at_once_do_not_outvote_a_slow_one(self):
        stream, may_end = self.stream(), threading.Event()
        stream.release(0)
        with mock.patch.object(_stream, "MAX_UNSCORED", 2):
            stream.submit(TASKS, lambda index, _: index == 0 and may_end.wait())
            wait_until("all others have failed", lambda: len(stream._threads) == 1)
        may_end.set()
        stream.check()

    def test_the_whole_first_batch_decides_whether_a_column_exists(self):
        (self.dir / "reward.py").write_text("def score(response, bonus): return bonus or 0")
        stream, groups = self.stream(), []
        stream.release(0)
        play = Job.play
        without = threading.Event()

        def row_without_it_first(job, tasks, **more):
            if "bonus" in tasks[0]:
                without.wait()
            try:
                return play(job, tasks, **more)
            finally:
                without.set()

        with mock.patch.object(Job, "play", row_without_it_first):
            stream.submit([TASKS[0], TASKS[1] | {"bonus": 1}], lambda _, group: groups.append(group) or True)
            wait_until("the groups have ended", lambda: not stream._threads)
        stream.check()
        self.assertEqual([group.rows[0]["reward"] for group in groups], [0, 1])

    def test_open_groups_reach_no_queue_after_the_end(self):
        stream, told = self.stream(), threading.Event()
        stream.release(0)
        stream.submit(TASKS[:1], lambda *_: True)
        stream.hold(lambda: None)
        stream.submit(TASKS[:1], lambda *_: told.set())
        stream.close()
        self.assertFalse(told.is_set())

    def test_a_step_reports_each_evicted_group_once(self):
        asynchronous = sys.modules["focus_rollouts.plugins._verl.asynchronous"]  # imported with stand-ins for Ray
        trainer, stream = like(get_trainer_cls("separate_async"), global_steps=3), like(_stream.Stream)
        joined = asynchronous.Asynchronous(trainer, stream)
        with mock.patch.object(asynchronous, "_extra_fields", lambda keys: [{asynchronous.FIGURES: k} for k in keys]):
            trainer.replay_buffer._evict_terminal_groups(3, "train", ({"a", "b"}, {"b", "c"}, {"d"}, {}))
        joined.step_metrics()
        joined.step_metrics()
        calls = [mock.call([], ["a_0_0", "b_0_0"], ["c_0_0"], 2), mock.call([], [], [], 2)]
        self.assertEqual(stream.step_metrics.call_args_list, calls)

    def test_a_version_that_is_no_number_is_refused(self):
        self.assertEqual(_stream.versions_of([{"span_version": ["", "10", "9"]}]), (9, 10))
        with self.assertRaisesRegex(JobError, "nobody knows which weights"):
            _stream.versions_of([{"span_version": ["3", "unknown"]}])

    def test_a_checkpoint_without_advantages_is_refused(self):
        with self.assertRaisesRegex(ValueError, "delete the folder transfer_queue"):
            Carried.unpacked({})


class SettingsTest(VerlTrainerTest):
    def warned(self, *overrides, **more):
        with warnings.catch_warnings(record=True, action="always") as caught:
            self.trainer(*overrides, server="127.0.0.1:1", **more)
        return [str(one.message) for one in caught if "[loss-unweighted]" in str(one.message)]

    if _releases.is_at_least(_releases.VERL[0], (0, 10)):

        def test_a_loss_must_correct_single_tokens(self):
            by_sequence = "algorithm.rollout_correction.rollout_is=sequence"
            with self.assertRaisesRegex(
                JobError, r"as if the present ones had sampled them.*\[staleness-uncorrected\]"
            ):
                self.warned(COLOCATED)
            self.assertRegex(*self.warned(COLOCATED, by_sequence, set=FOLDS), "judges only that part")
            for overrides in [], [COLOCATED, BY_TOKEN], [COLOCATED, by_sequence]:
                self.assertEqual(self.warned(*overrides), [], overrides)

        def test_verl_has_what_the_stand_in_for_its_servers_has(self):
            self.assertLessEqual({"replicas", "wait_for_weight_update"}, set(names_of(CheckpointEngineManager)))
            # The replica's method is the last of this name.
            replica = load("verl/workers/rollout/vllm_rollout/vllm_async_server.py", "abort_all_requests")
            self.assertIn("abort_only", inspect.signature(replica.abort_all_requests).parameters)

        def test_refusals_hold_only_in_these_modes(self):
            start = ["tasks.start={own: true}"]
            self.warned(SWITCH, set=start)
            with self.assertRaisesRegex(ValueError, "servers would join, leave and sleep"):
                self.warned(*SEPARATE, SWITCH)
            with self.assertRaisesRegex(ValueError, "reverse curriculum"):
                self.warned(COLOCATED, set=start)

    else:

        def test_an_old_release_is_refused(self):
            with self.assertRaisesRegex(ValueError, "needs verl 0.10"):
                self.warned(COLOCATED)
