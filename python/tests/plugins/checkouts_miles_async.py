"""miles' own train_async.py, with weights that change. It needs a clone, so CI does not run this; see .ci/README.md."""

import miles_on_cpu
import torch
from async_contract import LOGPROB_GAP, AsyncContract, Scene
from async_servers import made_up_weights
from checkouts_miles import MilesTest
from contract import SIZE
from focus_rollouts.plugins._miles.settings import FAILURE_FILTER
from miles.rollout.fully_async_data_buffer import DefaultDataBuffer
from miles.utils.types import Sample
from plugged import MODEL
from slime_training import LEARNING_RATE, PROMPTS, FullyAsync, OneStepOff, SlimeTraining
from test_miles import Caching
from transformers import AutoModelForCausalLM

RANKS = 2


class Miles(SlimeTraining, MilesTest):
    script = "train_async.py"
    function = "generate_rollout"
    updates_in_a_step = 2

    def start_server(self):
        super().start_server()
        model = AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.float32)
        model.load_state_dict(made_up_weights(0), strict=False)
        self.workers = miles_on_cpu.Workers(self.dir, model, self.update_weights, RANKS, LEARNING_RATE)

    def fit(self, steps, more):
        evaluation = ["--eval-interval=1", "--eval-prompt-data", "test", self.dir / "held_out.jsonl"]
        args = self.arguments(
            self.job_settings(),
            f"--num-rollout={steps}",
            f"--num-steps-per-rollout={self.updates_in_a_step}",
            f"--actor-num-gpus-per-node={RANKS}",
            f"--async-max-concurrent-samples={6 * SIZE}",
            "--use-rollout-logprobs" if self.scene.stored_are_old else "--use-tis",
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


class StalenessTest(Miles):
    function = "generate_rollout_fully_async"

    def staleness_of_steps(self):
        """Returns the largest staleness of each step by miles' own rule. The label of version 0 is 1."""
        found = []
        for step, versions in enumerate(self.versions_of_steps()):
            group = [Sample(weight_versions=[str(version + 1) for version in versions])]
            # The round of a step begins before the step before it has been sent to the engines.
            found.append(DefaultDataBuffer._staleness(group, max(step, 1)))
        return found

    def new_engine(self):
        return self.enterContext(Caching(self.serve(f"--per-token={self.seconds_per_token}s")))

    def test_its_recipe_for_agents_trains_stale_groups(self):
        recipe = ["--pause-generation-mode=in_place", f"--dynamic-sampling-filter-path={FAILURE_FILTER}"]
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
