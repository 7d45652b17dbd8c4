"""The recipe that `focus new tinker` writes. The small server knows which sequences each checkpoint was trained on."""

import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest

import crashing
import guard
from small_server import SmallServer

STEPS, GROUPS = 3, 2
# The rollouts of each group differ in their rewards, so each task has a gradient.
REWARD = "import random\n\ndef score(response):\n    return random.random()\n"
# The server computes in numpy. Four steps have room for a fold and a turn after it.
SMALL = ["--set", "search.size=2", "--set", "agent.max_steps=4"]
SCORED = "reward=[score.py, {kind: env, weight: 0}]"


class RecipeTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "quickstart", "tinker":
            subprocess.run([os.environ["FOCUS"], "new", name], cwd=self.folder, check=True, capture_output=True)
        self.notes = self.folder / "notes.jsonl"
        self.server = SmallServer(str(self.folder / "quickstart/tinylm"))
        self.enterContext(self.server)

    def train(self, crash, *flags):
        """Returns what the recipe has printed."""
        command = [sys.executable, crashing.__file__, self.notes, crash, "tinker/train.py", self.server.folder]
        command += ["--groups", str(GROUPS), "--eval-tasks", "1", *SMALL, *flags]
        environment = os.environ | guard.environment(self.server.url)
        if "--skyrl" in flags:
            environment["PYTHONPATH"] = os.environ["FOCUS_TINKER_FOR_SKYRL"] + os.pathsep + os.environ["PYTHONPATH"]
        done = subprocess.run(command, cwd=self.folder, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0 if crash == "never" else -signal.SIGKILL, done.stderr)
        return done.stdout

    def final_training(self):
        saved = json.loads((self.folder / "runs/tinker/checkpoint.json").read_text())
        return self.server.states[saved["weights"]]

    def batch_with(self, sequences):
        """Returns the rows of the batch that has given the server these sequences."""
        batches = [note["rows"] for note in crashing.read(self.notes, "batch")]
        return next(rows for rows in reversed(batches) if [row["token_ids"] for row in rows] == sequences)

    def test_the_loop_fits_on_a_screen(self):
        self.assertLessEqual(len((self.folder / "tinker/train.py").read_text().splitlines()), 100)

    def test_each_task_is_trained_once_despite_crashes(self):
        (self.folder / "score.py").write_text(REWARD)
        flags = ["--steps", str(STEPS), "--set", f"tasks.count={STEPS * GROUPS}", "--set", SCORED]
        self.train("optim_step:1", *flags)  # before the first checkpoint
        self.train("save_state:2", *flags)  # the service has step 2, and the job's state is that of step 1
        printed = self.train("never", *flags)

        self.assertRegex(printed, r"^step 2 .*\nstep 3 .* staleness 1\nstep 3  held out .*\n\d+ tokens read")
        batches = [self.batch_with(sequences) for sequences in self.final_training().steps]
        self.assertEqual(len(batches), STEPS)
        tasks = [task for rows in batches for task in {row["task_id"] for row in rows}]
        self.assertEqual(len(tasks), STEPS * GROUPS)
        self.assertEqual(len(set(tasks)), STEPS * GROUPS)
        self.assertIn("fold", {row["kind"] for rows in batches for row in rows})

    def test_the_gradient_of_a_dead_process_is_not_trained_on_skyrls_server(self):
        self.server.divides, self.server.is_hosted = True, False
        (self.folder / "score.py").write_text(REWARD)
        flags = ["--skyrl", "--steps", "2", "--set", SCORED, "--set", "agent.max_steps=1"]
        # The second process begins a new training, and the third one loads step 1.
        for crash in "forward_backward:1", "forward_backward:2", "never":
            self.train(crash, *flags)
            self.server.expire_sessions()
        batches = [[row["token_ids"] for row in note["rows"]] for note in crashing.read(self.notes, "batch")]
        self.assertEqual(self.final_training().steps, [batches[1], batches[3]])

    def test_the_newest_sdk_is_told_which_one_reaches_skyrls_server(self):
        self.server.is_hosted = False
        command = [sys.executable, "tinker/train.py", self.server.folder, "--skyrl"]
        environment = os.environ | guard.environment(self.server.url)
        done = subprocess.run(command, cwd=self.folder, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"cannot use this server .*pip install tinker==0.43.0\n$")

    def test_the_printed_tokens_include_the_rollouts_that_have_run_ahead(self):
        # So many groups may run ahead, one after another, that some are still open after the last evaluation.
        flags = ["--steps", "1", "--groups", "1", "--staleness", "50", "--set", "run.concurrency=4"]
        printed = self.train("never", *flags, "--set", "agent.max_steps=1", "--set", "credit.drop_zero_spread=false")
        read = sum(len(one.prompt) for one in self.server.record)
        sampled = sum(len(one.tokens) for one in self.server.record)
        self.assertIn(f"\n{read} tokens read, {sampled} sampled", printed)

    def test_a_batch_without_a_gradient_moves_no_weights(self):
        (self.folder / "score.py").write_text("def score(response):\n    return 1\n")
        printed = self.train("never", "--steps", "1", "--staleness", "0", "--set", SCORED)
        self.assertIn("step 1  reward 1.00", printed)
        self.assertEqual(self.final_training().steps, [])


if __name__ == "__main__":
    unittest.main()
