"""miles' own train_async.py, with weights that change. It needs a clone, so CI does not run this; see .ci/README.md."""

from unittest import mock

import miles_on_cpu
import torch
from async_contract import LOGPROB_GAP, AsyncContract, Scene
from async_servers import made_up_weights
from centering import Centering
from checkouts_miles import MilesTest
from contract import SIZE
from focus_rollouts.plugins._miles.settings import FAILURE_FILTERS
from miles.rollout.filter_hub.common_filters import group_staleness
from miles.utils.types import Sample, WeightVersionSpan, WeightVersionsPerCall
from plugged import MODEL
from slime_servers import Holding
from slime_training import LEARNING_RATE, PROMPTS, FullyAsync, OneStepOff, SlimeTraining
from test_miles import Caching
from transformers import AutoModelForCausalLM

RANKS = 2


class Miles(SlimeTraining, MilesTest):
    script = "train_async.py"
    updates_in_a_step = 2
    open_groups = 5  # The groups that a round leaves open then fit into the next one.

    def start_server(self):
        super().start_server()
        model = AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32)
        model.load_state_dict(made_up_weights(0), strict=False)
        self.workers = miles_on_cpu.Workers(self.dir, model, self.update_weights, RANKS, LEARNING_RATE)

    def correction(self):
        return ["--use-rollout-logprobs" if self.scene.stored_are_old else "--use-tis"]

    def fit(self, steps, more):
        evaluation = ["--eval-interval=1", "--eval-prompt-data", "test", self.dir / "held_out.jsonl"]
        args = self.arguments(
            self.job_settings(),
            f"--num-rollout={steps}",
            f"--rollout-batch-size={self.groups_in_a_step}",
            f"--num-steps-per-rollout={self.updates_in_a_step}",
            f"--actor-num-gpus-per-node={RANKS}",
            f"--async-max-concurrent-samples={self.open_groups * SIZE}",
            "--no-rollout-shuffle",  # The scenes need their first tasks in the first round.
            *self.correction(),
            *["--use-dynamic-batch-size", "--max-tokens-per-gpu=256", "--eps-clip-c=3", "--save-interval=1"],
            *([*evaluation, "--n-samples-per-eval-prompt=2", "--skip-eval-before-train"] * self.scene.validates),
            *more,
            tasks=map(self.scene.task, range(1, PROMPTS + 1)),
            function=self.function,
        )
        logs = self.run_script(self.script, args, self.workers, self.router)
        self.logs += [log for log in logs if "rollout/step" in log]


class OneStepOffTest(OneStepOff, Miles):
    usual = AsyncContract.usual


class FullyAsyncTest(FullyAsync, Miles):
    usual = AsyncContract.usual
    function = "generate_rollout_fully_async"


class SynchronousTest(Miles):
    script = "train.py"

    def test_a_colocated_training_with_a_restart(self):
        self.train(Scene(steps=3, restart=True, validates=True), "--colocate")
        self.assertEqual(self.versions_of_steps(), [{0}, {1}, {2}])
        self.assertLess(self.largest_logprob_gap(), LOGPROB_GAP)
        self.assert_gradients(self.trained())
        self.assert_evaluations_are_right({1, 2})  # those of the first process

    def test_the_evaluation_after_a_restart_has_the_weights_of_the_checkpoint(self):
        evaluation = ["--eval-interval=1", "--eval-prompt-data", "test", self.dir / "held_out.jsonl"]
        self.train(Scene(restart=True), *evaluation)
        self.assertEqual({one for row in self.rows("eval-test-2") for one in row["span_version"] if one}, {"1", "2"})
        self.assertEqual(self.versions_of_steps(), [{0}, {1}])


class CenteringTest(Centering, Miles):
    function = "generate_rollout_fully_async"

    def correction(self):
        return ["--loss-type=score_centering"]

    def test_top_logprobs_with_truncated_weights(self):
        self.train(Scene(steps=4), "--rollout-top-logprobs-num=8", "--score-centering-is=tis")
        self.assert_centered(width=8, cap=2.0)

    def test_top_p_with_the_whole_mask(self):
        self.take_masks_from_top_ids()
        self.train(Scene(steps=4), "--rollout-top-p=0.9", "--rollout-top-k=16", "--rollout-top-logprobs-num=20")
        self.assert_centered(width=None, cap=None)


class VersionsTest(Miles):
    groups_in_a_step = 2
    seconds_per_token = 0

    def assert_versions(self, of_steps):
        self.assertEqual(self.versions_of_steps(), [{version} for version in of_steps])
        self.assertLess(self.largest_logprob_gap(), LOGPROB_GAP)

    def test_an_interval_with_evaluations(self):
        self.train(Scene(steps=6, validates=True), "--update-weights-interval=2")
        self.assert_versions([0, 0, 0, 2, 2, 4])
        self.assert_evaluations_are_right({0, 2, 4, 6})

    def test_a_restart_within_an_interval(self):
        fit, ends = self.fit, iter([1, 6])
        self.fit = lambda _, more: fit(next(ends), more)
        self.train(Scene(restart=True), "--update-weights-interval=2")
        self.assert_versions([0, 1, 1, 2, 2, 4])

    def test_rounds_in_which_only_the_critic_trains(self):
        self.train(Scene(steps=5), "--advantage-estimator=ppo", "--num-critic-only-steps=2")
        self.assert_versions([1, 2, 3])


class RepeatedLabelsTest(Miles):
    """In train.py without a correction, a version that is too low stops the training."""

    script = "train.py"
    seconds_per_token = 0
    groups_in_a_step = 2
    updates_in_a_step = 1
    overflows = ()
    assert_versions = VersionsTest.assert_versions

    def start_server(self):
        super().start_server()
        self.workers.overflows = self.overflows

    def correction(self):
        return []

    def test_rounds_in_which_only_the_critic_trains(self):
        scene = Scene(steps=5, restart=True, validates=True)
        self.train(scene, "--advantage-estimator=ppo", "--num-critic-only-steps=2")
        self.assert_versions([2, 3, 4])
        self.assert_evaluations_are_right({1, 2, 3, 4})  # those of the first process

    def test_skipped_steps(self):
        self.overflows = (0, 2)
        with mock.patch.dict(miles_on_cpu.OF_MEGATRON, check_for_nan_in_loss_and_grad=False):
            self.train(Scene(steps=4))
        self.assert_versions([0, 1, 2, 3])

    def test_a_disabled_optimizer(self):
        self.train(Scene(), "--debug-disable-optimizer")
        self.assert_versions([0, 1])


class CachingAndHolding(Caching, Holding):
    pass


class StalenessTest(Miles):
    function = "generate_rollout_fully_async"
    engine_class = CachingAndHolding
    groups_in_a_step = 2

    def staleness_of_steps(self):
        """Returns the largest staleness of each step by miles' own rule."""
        found, labels = [], self.workers.labels
        for step, versions in enumerate(self.versions_of_steps()):
            spans = [WeightVersionSpan(str(labels[version]), 0, 1) for version in versions]
            group = [Sample(weight_versions=[WeightVersionsPerCall(spans)])]
            # The round of a step begins before the step before it has been sent to the engines.
            found.append(group_staleness(group, labels[max(step - 1, 0)]))
        return found

    def test_its_recipe_for_agents_trains_stale_groups(self):
        recipe = ["--pause-generation-mode=in_place", f"--dynamic-sampling-filter-path={FAILURE_FILTERS[0]}"]
        self.train(Scene(steps=4), *recipe, "--over-sampling-batch-size=8", "--balance-data")
        self.assert_right()
        self.assertGreater(max(self.staleness_of_steps()), 0)
        self.assertEqual(self.engines[0].flushes, 3)  # once for each version that has sampled

    def test_groups_above_the_limit_are_dropped(self):
        self.train(Scene(steps=4), "--max-weight-staleness=0")
        self.assertEqual(self.staleness_of_steps(), [0] * 4)
        self.assertLess(self.largest_logprob_gap(), LOGPROB_GAP)
        prompts = [rows[0]["task_id"] for rows in self.groups.values()]
        self.assertEqual(len(set(prompts)), len(prompts))

    def test_their_prompts_can_be_tried_again(self):
        self.train(Scene(steps=4), "--max-weight-staleness=0", "--async-unused-samples-handler=retry")
        self.assertEqual(self.staleness_of_steps(), [0] * 4)
        trained = self.trained_prompts()
        self.assertEqual(len(set(trained)), len(trained))
        prompts = [rows[0]["task_id"] for rows in self.groups.values()]
        self.assertGreater(max(map(prompts.count, trained)), 1)
