"""What rewards learn of a training, and what its user learns of them."""

import os
import pathlib
import socket
import subprocess
import tempfile
import unittest
from unittest import mock

import runs
from focus_rollouts import Job
from focus_rollouts._running import _program

MODEL = runs.REPOSITORY / "policy/tinylm/model"
ROWS = [{"prompt": "2+2"}]
FILES = {
    "job.yaml": "{reward: score.py, policy: tinylm, search: {size: 2}, agent: {max_tokens: 2}, python: {workers: 1}}",
    "score.py": "def progress(completions, trainer_state, **_): return [trainer_state.global_step / trainer_state.max_steps] * len(completions)",
}


def progress(job):
    return job.play(ROWS).metrics["reward/mean"]


class TrainerStateTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in FILES.items():
            (self.dir / name).write_text(text)

    def job(self, **more):
        return Job(self.dir / "job.yaml", out=self.dir / "run", **{"max_steps": 8} | more)

    def test_the_step_follows_the_weights_also_after_a_resume(self):
        with self.job() as job:
            self.assertEqual(progress(job), 0)
            job.update_weights(MODEL, 2)
            self.assertEqual(progress(job), 2 / 8)
            state = job.state_dict()
            with job.paused(version="step-5"):
                pass
            self.assertEqual(progress(job), 5 / 8)
        with self.job(state=state) as job:
            self.assertEqual(progress(job), 2 / 8)

    def test_the_arguments_of_the_reward_come_first(self):
        with self.job(version=2, set={"reward.args": {"trainer_state": {"max_steps": 4}}}) as job:
            self.assertEqual(progress(job), 2 / 4)
        with self.assertRaisesRegex(ValueError, "max_steps: 0 is less than 1"):
            self.job(max_steps=0)

    def test_a_worker_has_the_step_and_the_owner_shows_the_text(self):
        self.enterContext(mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        worker = self.enterContext(
            subprocess.Popen([_program.find(None), "work", f"nats://{address}", "--dir", self.dir / "worker"])
        )
        self.addCleanup(worker.kill)
        log, start = self.enterContext((self.dir / "log").open("w")), subprocess.Popen
        with (
            mock.patch("subprocess.Popen", lambda *args, **more: start(*args, stderr=log, **more)),
            self.job(version=1, listen=address) as job,
        ):
            self.assertEqual([progress(job) for _ in range(8)], [1 / 8] * 8)
            job.update_weights(MODEL, 3)
            self.assertEqual(progress(job), 3 / 8)
            self.assertEqual(job.evaluate(ROWS, rollouts=1)["mean_reward"], 3 / 8)
        self.assertEqual(
            (self.dir / "log").read_text().count("reward progress gave 0.125 to each of the first 16 rollouts"), 1
        )
