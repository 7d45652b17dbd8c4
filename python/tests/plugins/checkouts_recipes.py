"""The published recipes, with the parsers of slime and miles. It needs clones, so CI does not run this; see .ci/README.md."""

import argparse
import unittest
from unittest import mock

from checkouts_slime_plugin import get_slime_extra_args_provider
from focus_rollouts.plugins._miles import settings as miles
from focus_rollouts.plugins._slime import settings as slime
from miles_on_cpu import arguments
from recipes import Verdicts
from test_slime_recipes import DEFAULTS, field, with_plug_in


def words(flags):
    """Returns the command line for these flags."""
    line = []
    for flag, value in flags.items():
        line.append(flag)
        if value is not True:
            line += map(str, value if isinstance(value, list) else [value])
    return line


class WithParser(Verdicts):
    rules = None

    def add_flags(self, parser):
        raise NotImplementedError

    def parse(self, flags):
        """Returns the arguments, and the flags that the trainer's parser does not know."""
        line = words(flags)
        with mock.patch("sys.argv", ["train.py", *line]):
            parser = self.add_flags(argparse.ArgumentParser(allow_abbrev=False))
        args, rest = parser.parse_known_args(line)
        return args, [word for word in rest if word.startswith("--")]

    def follow(self, recipe, settings):
        args, unknown = self.parse(with_plug_in(recipe, settings))
        args.eval_datasets = []  # The trainer adds this field after parsing.
        of_a_fork = {field(flag): settings[flag] for flag in unknown}
        return self.rules.follow(args, recipe.job_file(), self.rules.TABLE.flags_of(args) | of_a_fork)

    def test_the_parser_knows_each_flag_after_the_change(self):
        for recipe in self.recipes():
            with self.subTest(recipe.name):
                _, unknown = self.parse(with_plug_in(recipe, recipe.changed() | recipe.moved))
                self.assertEqual(unknown, [])

    def test_the_defaults_of_the_test_in_ci_are_the_parser_s(self):
        args, _ = self.parse({"--rollout-batch-size": 1})
        defaults = DEFAULTS[self.trainer]
        self.assertEqual({name: getattr(args, name) for name in defaults}, defaults)


class SlimeRecipesTest(WithParser, unittest.TestCase):
    trainer, rules = "slime", slime

    def add_flags(self, parser):
        return get_slime_extra_args_provider()(parser)


class MilesRecipesTest(WithParser, unittest.TestCase):
    trainer, rules = "miles", miles

    def add_flags(self, parser):
        return arguments.get_miles_extra_args_provider()(parser)
