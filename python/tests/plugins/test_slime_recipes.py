"""The published recipes for slime and miles, without those trainers. checkouts_recipes.py uses their own parsers."""

import argparse
import unittest

from focus_rollouts.plugins._miles import settings as miles
from focus_rollouts.plugins._slime import settings as slime
from focus_rollouts.plugins._slime.critic import GAE
from focus_rollouts.plugins._slime.rules import HOOK
from recipes import Verdicts

_SHARED = {
    "lambd": 1.0,
    "grpo_std_normalization": True,
    "rollout_temperature": 1.0,
    "rollout_top_p": 1.0,
    "rollout_top_k": -1,
}
# The defaults of the trainers' parsers. The other flags that the rules read are off by default.
DEFAULTS = {"slime": _SHARED, "miles": _SHARED | {"train_backend": "megatron"}}


class Flags(argparse.Namespace):
    def __getattr__(self, name):
        return None


def field(flag):
    return flag.removeprefix("--").replace("-", "_")


def with_plug_in(recipe, settings):
    """Returns the flags with those that a user of the plug-in adds."""
    function = "generate_rollout_fully_async" if recipe.asynchronous else "generate_rollout"
    added = {
        "--rollout-function-path": f"focus_rollouts.plugins.{recipe.trainer}.{function}",
        "--custom-reward-post-process-path": HOOK,
    }
    if recipe.trainer == "slime" and settings["--advantage-estimator"] == "ppo":
        added["--custom-advantage-function-path"] = GAE
    return added | settings


class WithoutTrainer(Verdicts):
    rules = None

    def follow(self, recipe, settings):
        flags = {field(flag): value for flag, value in with_plug_in(recipe, settings).items()}
        return self.rules.follow(Flags(**DEFAULTS[self.trainer] | flags), recipe.job_file(), flags)


class SlimeRecipesTest(WithoutTrainer, unittest.TestCase):
    trainer, rules = "slime", slime


class MilesRecipesTest(WithoutTrainer, unittest.TestCase):
    trainer, rules = "miles", miles
