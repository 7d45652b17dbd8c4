"""Ctrl-Z suspends the user's process with its objects, but not focus."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

# The reward acts as one whose own time limit has run out while it was suspended.
SCRIPT = """
import os, subprocess, sys
from focus_rollouts import play

calls = 0

def score(response):
    global calls
    calls += 1
    if calls > 1:
        return 1
    me = os.getpid()
    subprocess.run(f"kill -STOP {me}; sleep 3; kill -CONT {me}", shell=True, check=True)
    return 0

run = play(tasks=[{"prompt": "4-2+5"}], policy="tinylm", reward=score, search={"size": 1}, agent={"max_tokens": 4}, out=sys.argv[1])
print([episode.reward for episode in run.episodes()])
"""


class SuspendedTest(unittest.TestCase):
    def test_a_reward_that_was_suspended_is_called_again(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "script.py").write_text(SCRIPT)
        command = [sys.executable, folder / "script.py", folder / "run"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertEqual(done.stdout, "[1.0]\n", done.stderr)
