"""The published recipes for slime and miles, without those trainers. checkouts_recipes.py uses their own parsers."""

import unittest

from focus_rollouts.plugins._miles import settings as miles
from focus_rollouts.plugins._slime import settings as slime
from focus_rollouts.plugins._slime.critic import GAE
from focus_rollouts.plugins._slime.rules import HOOK
from recipes import Verdicts
from slime_flags import miles_args, slime_args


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
        args = {"slime": slime_args, "miles": miles_args}[self.trainer]()
        vars(args).update(flags)  # checkouts_recipes.py checks that the trainer has these flags.
        return self.rules.follow(args, recipe.job_file(), dict.fromkeys(flags))


class SlimeRecipesTest(WithoutTrainer, unittest.TestCase):
    trainer, rules = "slime", slime


class MilesRecipesTest(WithoutTrainer, unittest.TestCase):
    trainer, rules = "miles", miles
