"""The warnings of the package are Python warnings, and join those of a job."""

import json
import os
import pathlib
import sys
import tempfile
import types
import unittest
import warnings
from unittest import mock

from focus_rollouts import CreditWarning, Job, JobError
from focus_rollouts._protocol._warnings import record, warn
from focus_rollouts.plugins._jobfile import JobFile, Sampling
from focus_rollouts.plugins._player import Player

KEYS = {"policy": "tinylm", "env": "calculator", "tasks.count": 2, "agent.max_tokens": 1}


class WarningsTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.caught = self.enterContext(warnings.catch_warnings(record=True, action="ignore"))
        warnings.simplefilter("always", UserWarning)

    def shown(self):
        return [str(one.message) for one in self.caught]

    def player(self, rules):
        player = Player(JobFile(os.devnull, KEYS | {"warnings": rules}), self.dir)
        self.addCleanup(player.close)
        return player

    def start(self, player):
        """Starts the job with its stderr in a file."""
        with open(self.dir / "stderr", "w") as file, os.fdopen(os.dup(2), "w") as usual:
            os.dup2(file.fileno(), 2)
            try:
                return player.job("train", player.file.training(Sampling(1, 1, 1, 1, None)), 0)
            finally:
                os.dup2(usual.fileno(), 2)

    def test_a_warning_keeps_its_start_its_category_and_its_place(self):
        warn("credit-lost", "first\nsecond", CreditWarning, stacklevel=1)
        self.assertEqual(self.shown(), ["first [credit-lost]\nsecond"])
        self.assertEqual((self.caught[0].category, self.caught[0].filename), (CreditWarning, __file__))

    def test_the_run_keeps_what_only_python_shows(self):
        player = self.player({})
        player.warn("version-untested", "before the start")
        job = self.start(player)
        for _ in range(2):
            player.warn("version-untested", "after the start")
        listed = job.warnings()
        player.close()
        texts = ["before the start", "after the start"]
        self.assertEqual(self.shown(), [f"{text} [version-untested]" for text in texts])
        for kept in listed, json.loads((self.dir / "train-1/warnings.json").read_text()):
            self.assertEqual([one["text"] for one in kept if one["code"] == "version-untested"], texts)
        self.assertIn("[no-advantage]", (self.dir / "stderr").read_text())
        self.assertNotIn("version-untested", (self.dir / "stderr").read_text())

    def test_a_plug_in_obeys_the_rules_of_its_job(self):
        rules = {"version-untested": "ignore", "logprobs-differ": "error"}
        waiting, running = self.player(rules), self.player(rules)
        job = self.start(running)
        for player in waiting, running, running:
            player.warn("version-untested", "too new")
            with self.assertRaisesRegex(JobError, "warnings.logprobs-differ is error.*far apart"):
                player.warn("logprobs-differ", "far apart")
        self.assertEqual(self.shown(), [])
        self.assertEqual(rules.keys() & {one["code"] for one in job.warnings()}, {"logprobs-differ"})

    def test_a_job_obeys_its_rules(self):
        job = self.enterContext(Job(out=self.dir, set=KEYS | {"warnings.program-cache": "error"}))
        job.evaluate(count=1, rollouts=1)
        self.assertIn("[reply-cut]", str(self.shown()))
        for body, why in ({"code": "mine", "text": "x"}, 'code "mine"'), ({"code": "reply-cut"}, "text: is missing"):
            self.assertRaisesRegex(JobError, why, job._json, "POST /v1/warnings", body)
        with mock.patch.dict(sys.modules, dspy=types.ModuleType("dspy")):
            self.assertRaisesRegex(JobError, "program-cache is error.*DSPy", job.open_rollout)
        job.close()
        self.assertEqual(record(job, "program-cache", "the job is gone"), "show")
