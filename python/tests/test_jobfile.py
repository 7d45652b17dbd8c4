"""A plug-in learns its job from the program."""

import os
import pathlib
import pickle
import tempfile
import unittest

from focus_rollouts import Job, JobError
from focus_rollouts._running import _program
from focus_rollouts._settings._keys import Keys
from focus_rollouts.plugins._jobfile import JobFile, Sampling

HOW = Sampling(32, 9, 1, 1, None)


class JobFileTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_groups_get_the_estimator_of_the_trainer_unless_the_job_or_its_search_names_one(self):
        for settings, kind in [
            ([], "grpo"),
            (["credit.overlong=mask"], "grpo"),
            (["search=rewind"], "grpo"),
            (["credit=rloo"], None),
            (["credit=mine.py"], None),
            (["search=pairs"], None),
        ]:
            self.assertEqual(JobFile(os.devnull, settings).training(HOW).get("credit.kind"), kind, settings)

    def write(self, name, text):
        (self.dir / name).write_text(text)
        (self.dir / name).chmod(0o700)
        return self.dir / name

    def test_a_job_may_lack_what_the_trainer_adds(self):
        credit = "credit={kind: combine, overlong: soft, terms: [{method: mistake}]}"
        file = JobFile(os.devnull, ["policy=server", "search.pilot=16", "sampling=", credit])
        self.assertEqual((file.tree, file.learns_from_equal_rewards), (False, True))
        self.assertEqual(pickle.loads(pickle.dumps(file)).training(HOW)["search.size"], 32)

    def test_a_file_without_keys_is_refused_as_the_job_would_be(self):
        for text, why in ("", "is empty"), ("- a", "not a job file"), ("seed: 1\nseed: 2", "seed"), ("a: [", "line"):
            with self.subTest(text), self.assertRaisesRegex(JobError, f"(?s)job.yaml.*{why}"):
                JobFile(self.write("job.yaml", text))

    def test_a_limit_in_quotes_is_refused_by_its_name(self):
        keys = JobFile(os.devnull, ["agent.max_tokens='8'"]).training(HOW)
        with self.assertRaisesRegex(JobError, "agent.max_tokens.*not a whole number"):
            Job(out=self.dir, set=keys)

    def test_no_python_runs(self):
        code = self.write("mine.py", f"open({str(self.dir / 'ran')!r}, 'w')")
        for value in code, lambda: (self.dir / "ran").touch():
            file = JobFile(Keys(dict.fromkeys(("env", "reward", "context", "search", "credit", "value"), value)))
            self.assertTrue(file.tree and file.compacts and file.credits_in_python)
        self.assertFalse((self.dir / "ran").exists())

    def test_the_keys_of_the_policy_come_back_as_written(self):
        policy = "policy={kind: server, date: 2026-01-02, chat_template_kwargs: {b: 'no', c: 9007199254740993}}"
        served = JobFile(os.devnull, [policy]).served(["127.0.0.1:1"], "model", None)["policy"]
        self.assertEqual(served["date"], "2026-01-02")
        self.assertEqual(served["chat_template_kwargs"], {"b": "no", "c": 9007199254740993})

    def test_a_switch_of_a_template_does_not_come_back_as_a_text(self):
        with self.assertRaisesRegex(JobError, "write true or false"):
            JobFile(os.devnull, ["policy.chat_template_kwargs.brief=no"])

    def test_a_setting_reaches_the_aliases_of_its_key(self):
        job = self.write("job.yaml", "mix: [{agent: &a {max_response_tokens: 50}}, {agent: *a}]")
        keys = JobFile(job, ["mix.0.agent.max_response_tokens=7"]).response_limit(100)
        self.assertEqual(keys["mix.1.agent.max_response_tokens"], 7)

    def test_a_continued_reply_keeps_the_limit_for_each_part(self):
        keys = JobFile(os.devnull, ["context.continuation=true", "parser=token_chunk"]).training(HOW)
        self.assertEqual([key for key in keys if key.startswith("agent.")], ["agent.max_tokens"])

    def test_a_service_that_no_source_uses_does_not_limit_the_batch(self):
        for mix, whole in ("[{env: notes}]", True), ("[{env: notes}, {}]", False):
            self.assertEqual("run.concurrency" in JobFile(os.devnull, ["env=mcp", f"mix={mix}"]).training(HOW), whole)

    def test_the_own_build_answers_and_has_no_setting_on_its_command_line(self):
        own = self.write("own", f'#!/bin/sh\necho "$@" >"$0.args"\nexec "{_program.find(None)}" "$@"\n')
        self.assertTrue(JobFile(os.devnull, ["env.args.password=hunter2"], own).has("env.args.password"))
        self.assertNotIn("hunter2", (self.dir / "own.args").read_text())

    def test_floats_stay_floats(self):
        file = JobFile(os.devnull, ["policy.chat_template_kwargs.all=[1.0, 1, 0.5, .inf, -.inf]"])
        self.assertEqual(repr(file.section("policy")["chat_template_kwargs"]["all"]), "[1.0, 1, 0.5, inf, -inf]")
