"""Secrets of a `Job` are not on its command line, and the keys of focus do not reach a reward."""

import os
import pathlib
import subprocess
import tempfile
import unittest
import unittest.mock

from focus_rollouts import Job

REWARD = """
import os
class Score:
    def __init__(self, api_key):
        assert api_key == "SECRET_OF_THE_JUDGE"
    def __call__(self, response):
        return sum("SECRET_FOCUS" in value for value in os.environ.values())
"""


class SecretsTest(unittest.TestCase):
    def test_secrets_stay_in_the_program(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        keys = {name: f"SECRET_{name}" for name in ("FOCUS_JOB_KEY", "FOCUS_VIEW_KEY", "FOCUS_QUEUE_TOKEN")}
        self.enterContext(unittest.mock.patch.dict(os.environ, keys))
        (folder / "score.py").write_text(REWARD)
        (folder / "job.yaml").write_text(
            "{reward: score.py, policy: tinylm, search: {size: 2}, agent: {max_tokens: 4}}"
        )
        with Job(folder / "job.yaml", out=folder / "run", set={"reward.args.api_key": "SECRET_OF_THE_JUDGE"}) as job:
            self.assertEqual(job.key, "SECRET_FOCUS_JOB_KEY")
            self.assertEqual(job.play([{"prompt": "1+1"}]).table["reward"].to_pylist(), [0, 0])
            line = subprocess.check_output(["ps", "-ww", "-o", "args=", "-p", str(job.pid)], text=True)
        self.assertIn("job.yaml", line)
        self.assertNotIn("SECRET", line)
