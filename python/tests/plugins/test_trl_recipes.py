"""The published recipes for TRL, in its own config class."""

import tempfile
import unittest

from focus_rollouts.plugins._trl import settings as rules
from recipes import Verdicts
from trl import GRPOConfig


class TRLRecipesTest(Verdicts, unittest.TestCase):
    trainer = "TRL"

    def follow(self, recipe, settings):
        args = GRPOConfig(self.enterContext(tempfile.TemporaryDirectory()), use_cpu=True, bf16=False, **settings)
        script = {"reward_funcs": None, "tools": None, "environment_factory": object}
        return rules.follow(args, script, recipe.job_file())
