"""The tables of adapters. Their modules are imported by name, so no other check sees a wrong line."""

import pathlib
import subprocess
import sys
import unittest
from unittest import mock

from focus_worker.adapters.environments.base import Environment
from focus_worker.adapters.rewards.base import Convention
from focus_worker.environments import loading
from focus_worker.rewards import conventions
from focus_worker.runtime.calls import Unsupported
from played import Played, sample

IMPORTED = """
import sys
import focus_worker.operations
focus_worker.rewards.conventions.adapter_of("verl")
print(*sys.modules)
"""


class Tables(unittest.TestCase):
    def test_each_line_names_an_adapter(self):
        for table, base in ((conventions, Convention), (loading, Environment)):
            for name in table.ADAPTERS:
                self.assertTrue(issubclass(table.adapter_of(name), base), name)

    def test_each_recognized_convention_has_an_adapter(self):
        self.assertLessEqual(set(conventions.SIGNATURES.values()), conventions.ADAPTERS.keys())

    def test_a_worker_imports_only_the_adapter_that_it_uses(self):
        modules = {
            f"focus_worker.adapters.{folder}.{adapter.partition('.')[0]}"
            for folder, table in (("rewards", conventions), ("environments", loading))
            for adapter in table.ADAPTERS.values()
        }
        root = pathlib.Path(__file__).parents[2]
        imported = subprocess.check_output([sys.executable, "-B", "-c", IMPORTED], cwd=root, text=True).split()
        self.assertEqual(modules.intersection(imported), {"focus_worker.adapters.rewards.verl"})


class BuiltIn(Played):
    def test_the_reward_math_is_found_by_the_path_that_messages_show(self):
        self.enterContext(mock.patch.dict(sys.modules, math_verify=None))
        with self.assertRaisesRegex(Unsupported, "needs the package math-verify"):
            self.ask("load", kind="reward", path="focus_worker.math_reward", name="compute_score", convention="plain")


class Rewards(Played):
    def test_easyr1_scores_overall_and_none_of_its_parts(self):
        source = "def score(reward_input):\n    return {'format': 1.0, 'score': 0.5, 'overall': 0.25}\n"
        self.assertEqual(self.scores(source, [sample("4")]), [0.25])

    def test_a_function_for_texts_gets_only_the_last_of_several_replies(self):
        source = "def score(completions: list[str], **_):\n    return [float(c.strip() == '4') for c in completions]\n"
        turns = [("assistant", "5"), ("user", "No."), ("assistant", "4")]
        completion = [{"role": role, "content": text} for role, text in turns]
        played = {**sample("4", chat=True), "single": False, "completion": completion, "text": "5No.4"}
        self.assertEqual(self.scores(source, [played]), [1.0])
