"""What users try first in Python works, or its error says what to write."""

import contextlib
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import typing
import unittest

from focus_rollouts import Job, JobError, keys, play
from focus_rollouts._running import _program
from focus_rollouts.context import PromptTokens

JOB = {"tasks": ["3 5\n8"], "policy": "tinylm", "search": {"size": 1}, "agent": {"max_tokens": 4}}


def cost(response):
    return -1


class Guesses(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))

    def test_the_error_says_what_to_write(self):
        cases = [
            ({"context": {"kind": "summarize", "max_tokens": 300}}, "trigger: {kind: prompt_tokens, max: "),
            ({"context": {"kind": "summarize", "trigger": 300}}, "{kind: prompt_tokens, max: 300}"),
            ({"context": {"kind": "summarize", "trigger": {"kind": "turns", "count": 3}}}, "of turns are: every"),
            ({"reward": [cost, (cost, 0.05)]}, '{"path": cost, "weight": 0.05}'),
            ({"mix": [{"name": "a", "reward": [(2, "exact")]}]}, '{"kind": "exact", "weight": 2}'),
            ({"reward": {cost: 0.05}}, '[{"path": cost, "weight": 0.05}]'),
            ({"reward": [{"func": cost, "weight": 0.05}]}, '{"path": cost, …}'),
            ({"policy": {"kind": "scripted", "replies": ["8"]}}, "the key path takes scripted replies"),
            ({"search": {"kind": "tree-grpo", "size": 8}}, "rounds, solved_above, trees"),
            ({"resume": True}, "the same call with the same out="),
            ({"max_steps": 3}, 'agent={"max_steps": '),
        ]
        for guess, advice in cases:
            with self.subTest(guess), self.assertRaisesRegex((JobError, TypeError), re.escape(advice)):
                play(JOB, **{"reward": cost} | guess)

    def test_the_advised_forms_work(self):
        pathlib.Path("replies.yaml").write_text('[{prompt: "2 + 2", turns: [["4", "5"]]}]')
        run = play(
            JOB,
            tasks=["2 + 2"],
            policy={"kind": "scripted", "path": "replies.yaml"},
            reward=[{"path": cost, "weight": 0.25}],
            context={"kind": "summarize", "trigger": PromptTokens(300)},
            quiet=True,
        )
        self.assertEqual([row["reward"] for row in run.rows()], [-0.25])

    def test_a_model_in_place_of_its_folder(self):
        with Job(JOB, reward=cost) as job, self.assertRaisesRegex(TypeError, "save_pretrained"):
            job.update_weights(object(), 1)


class Types(unittest.TestCase):
    def test_they_have_the_keys_of_the_program(self):
        schema = json.loads(subprocess.check_output([_program.find(None), "schema"]))
        self.assertEqual(typing.get_type_hints(keys.JobKeys).keys(), {"tools", *schema["properties"]})

    def test_the_package_has_type_hints_without_loading_them(self):
        script = "import sys, typing, focus_rollouts as f; typing.get_type_hints(f.play); print(*sys.modules)"
        modules = subprocess.check_output([sys.executable, "-c", script], text=True).split()
        self.assertIn("focus_rollouts", modules)
        self.assertNotIn("focus_rollouts.keys", modules)
