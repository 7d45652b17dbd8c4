"""The published recipes for SkyRL, in its own config classes."""

import json
import unittest

from recipes import Verdicts
from test_skyrl_plugin import settings as rules


class SkyRLRecipesTest(Verdicts, unittest.TestCase):
    trainer = "SkyRL"

    def follow(self, recipe, settings):
        line = [f"{name}={json.dumps(value)}" for name, value in settings.items()]
        # The plug-in's entry point adds the first setting.
        config = rules.SkyRLTrainConfig.from_cli_overrides(["generator.step_wise_trajectories=true", *line])
        return rules.follow(config, recipe.job_file())
