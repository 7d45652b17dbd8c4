"""The published recipes, with the parsers of slime and miles. It needs clones, so CI does not run this; see .ci/README.md."""

import argparse
import unittest
from unittest import mock

import miles_on_cpu
import slime_on_cpu
from focus_rollouts.plugins._miles import settings as miles
from focus_rollouts.plugins._slime import settings as slime
from recipes import Verdicts
from slime_flags import miles_args, slime_args
from test_slime_recipes import field, with_plug_in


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
        own = {name: one for name, one in vars(args).items() if not name.startswith(("sglang_", "focus_"))}
        for name in ("entry", "trainer_id", "trainer_model_id", "megatron_config", "custom_config_path"):
            own.pop(name, None)  # The rollout function of miles does not get these.
        own |= {field(flag): settings[flag] for flag in unknown}  # the flags of a fork
        # The stand-in has the fields that the trainer adds after parsing.
        whole = {"slime": slime_args, "miles": miles_args}[self.trainer]()
        vars(whole).update({name: one for name, one in own.items() if one is not None})
        return self.rules.follow(whole, recipe.job_file(), dict.fromkeys(own))

    def test_the_parser_knows_each_flag_after_the_change(self):
        for recipe in self.recipes():
            with self.subTest(recipe.name):
                _, unknown = self.parse(with_plug_in(recipe, recipe.changed() | recipe.moved))
                self.assertEqual(unknown, [])


class SlimeRecipesTest(WithParser, unittest.TestCase):
    trainer, rules = "slime", slime

    def add_flags(self, parser):
        return slime_on_cpu.arguments.get_slime_extra_args_provider()(parser)


class MilesRecipesTest(WithParser, unittest.TestCase):
    trainer, rules = "miles", miles

    def add_flags(self, parser):
        return miles_on_cpu.arguments.get_miles_extra_args_provider()(parser)
