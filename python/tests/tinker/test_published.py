"""The published recipes for Tinker. The plug-in reads no trainer's settings: its rules are those of a job's start.

So each setting becomes a key of the job or an argument of the loop, and the job starts on the small server.
"""

import contextlib
import math
import os
import pathlib
import subprocess
import tempfile
import unittest
import unittest.mock

import guard
from focus_rollouts import Job, JobError
from focus_rollouts.plugins.tinker import TinkerPolicy
from recipes import EXAMPLES, Verdicts
from small_server import SmallServer


def named(*names, meaning):
    return dict.fromkeys(names, meaning)


def only(allowed, keys=None):
    """Gives one value a meaning. The loop of `focus new tinker` has none for the others."""
    return lambda value: (keys or {}) if value == allowed else None


def sampling(prefix, place):
    return {f"{prefix}{name}": lambda value, name=name: {f"{place}.sampling.{name}": value} for name in SAMPLING}


STAND_INS = {
    "tasks": {"path": [{"prompt": "1+1", "answer": "2", "document": "1+1=2"}], "columns": {"prompt": "prompt"}},
    "reward": "exact",
}
SAMPLING = ("temperature", "top_p", "min_p")
# What each setting becomes: a key of the job or of its evaluations, or an argument of the loop.
MEANINGS = {
    **named("lora_rank", "model.lora_rank", meaning=lambda rank: {"loop.rank": rank}),
    **named("group_size", "training.group_size", meaning=lambda size: {"job.search.size": size}),
    **named("max_tokens", "generator.sampling_params.max_tokens", meaning=lambda most: {"job.agent.max_tokens": most}),
    # No rule depends on the number of groups in a step.
    **named("batch_size", "groups_per_batch", "rllm.async_training.mini_batch_size", meaning=lambda _: {}),
    **sampling("", "job"),
    **sampling("generator.sampling_params.", "job"),
    **sampling("sampling.train.", "job"),
    **sampling("generator.val_config.sampling_params.", "evaluation"),
    **sampling("sampling.val.", "evaluation"),
    "loss_fn": only("ppo"),
    "num_substeps": only(1),
    "kl_penalty_coef": only(0),
    "normalize_advantages": only(False, {"job.credit.kind": "drgrpo"}),
    "max_steps_off_policy": lambda steps: {"loop.staleness": steps or 0},
    "rllm.algorithm.adv_estimator": only("grpo"),
    "rllm.algorithm.norm_adv_by_std_in_grpo": lambda scales: {"job.credit.kind": "grpo" if scales else "drgrpo"},
    "rllm.compact_filtering.enable": only(True, {"job.credit.overlong": "mask"}),
    "rllm.async_training.enable": only(True),
    "rllm.async_training.staleness_threshold": lambda batches: {"loop.staleness": math.ceil(batches)},
    "rllm.async_training.partial_rollout": only(True),  # with staleness, a rollout goes on with the new weights
}


class PublishedTest(Verdicts, unittest.TestCase):
    trainer = "Tinker"

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        subprocess.run([os.environ["FOCUS"], "new", "quickstart"], cwd=cls.folder, check=True, capture_output=True)
        cls.server = cls.enterClassContext(SmallServer(str(cls.folder / "quickstart/tinylm")))
        cls.enterClassContext(unittest.mock.patch.dict(os.environ, guard.environment(cls.server.url)))
        cls.service = guard.service()

    def follow(self, recipe, settings):
        parts = {"job": {}, "evaluation": {}, "loop": {}}
        for name, value in settings.items():
            meaning = MEANINGS[name](value) if name in MEANINGS else None
            if meaning is None:
                return {f"{name} is {value!r}, which neither the job nor the loop can follow": True}
            for key, given in meaning.items():
                part, _, rest = key.partition(".")
                parts[part][rest] = given
        try:
            self.start(recipe, parts["job"], parts["evaluation"], **parts["loop"])
        except JobError as error:
            return {str(error): True}
        return {}

    def start(self, recipe, keys, evaluation, rank, staleness=0):
        trainer = self.service.create_lora_training_client(self.server.folder, rank).result()
        path = trainer.save_weights_for_sampler("step-0").result().path
        client = self.service.create_sampling_client(model_path=path).result()
        job = STAND_INS | recipe.job
        if "player" in job:  # a known agent starts only if it is installed, and has a sandbox
            job["player"] = {"kind": "program", "command": ["true"]}
        out = tempfile.mkdtemp(dir=self.folder)
        with contextlib.chdir(EXAMPLES), TinkerPolicy(client) as policy:
            for chosen in keys, keys | evaluation:
                Job(job, policy=policy, set=chosen, out=out, replace=True, max_staleness=staleness).close()

    def test_what_the_api_or_the_loop_lacks_is_refused(self):
        recipe = self.recipes()[0]
        for name, value in ("min_p", 0.1), ("kl_penalty_coef", 0.1), ("unknown", 1):
            with self.subTest(name):
                [problem] = self.problems(recipe, recipe.settings | {name: value})
                self.assertIn(name, problem)


if __name__ == "__main__":
    unittest.main()
