"""A training whose server restarts. The right rows are those of a training on a server that never does."""

import concurrent.futures
import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import unittest
import unittest.mock

import runs
from focus_rollouts import Job, JobError
from focus_rollouts._running import _program
from waiting import wait_until

MODEL = runs.REPOSITORY / "policy/tinylm/model"


def free_address():
    with socket.create_server(("127.0.0.1", 0)) as free:
        return f"127.0.0.1:{free.getsockname()[1]}"


def sampled(batch):
    """Returns the versions of a batch, and the logprobs of its rows."""
    rows = list(batch.rows())
    spans = [span for row in rows for span in zip(row["span_kind"], row["span_version"], strict=True)]
    return {version for kind, version in spans if kind == "generated"}, [list(row["logprobs"]) for row in rows]


class RestartedServersTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.address = "127.0.0.1:0"
        self.folder = shutil.copytree(MODEL, self.dir / "step")
        self.train(4096)
        self.serve()

    def train(self, changed):
        weights = bytearray((MODEL / "model.safetensors").read_bytes())
        weights[-65536 : -65536 + changed] = bytes(changed)
        (self.folder / "model.safetensors").write_bytes(weights)

    def start(self, *args, **options):
        process = self.enterContext(subprocess.Popen([_program.find(None), *args], **options))
        self.addCleanup(process.kill)
        return process

    def serve(self):
        log = self.dir / "server.log"
        with open(log, "w") as out:
            self.server = self.start("serve", "--allow-weights", "--addr", self.address, stdout=out, stderr=out)
        pattern = re.compile(r"http://(127.0.0.1:\d+)\D")
        wait_until("the server listens", lambda: pattern.search(log.read_text()) or self.server.poll() is not None)
        self.address = pattern.search(log.read_text())[1]

    def kill(self):
        self.server.kill()
        self.server.wait()

    def restart(self):
        self.kill()
        self.serve()

    def job(self, name, outage_wait="10m", **options):
        keys = {
            "env": "calculator",
            "tasks": {"count": 8},
            "search": {"size": 2},
            "agent": {"max_steps": 1, "max_tokens": 4},
            "run": {"outage_wait": outage_wait},
            "policy": {"kind": "vllm", "url": f"http://{self.address}", "tokenizer": str(MODEL)},
        }
        return Job(keys, out=self.dir / name, **options)

    def calm(self, groups_before=0):
        """Returns the first batch with the trained weights, and leaves a server that has its first ones."""
        with self.job("calm") as job:
            if groups_before:
                job.batch(groups_before)
            job.update_weights(self.folder, 1)
            want = sampled(job.batch(2))
        self.restart()
        return want

    def test_the_server_gets_the_last_weights_again(self):
        want = self.calm()
        with self.job("untrained") as job:
            self.assertNotEqual(sampled(job.batch(2))[1], want[1])
        with self.job("run") as job:
            job.update_weights(self.folder, 1)
            self.restart()
            self.assertEqual(sampled(job.batch(2)), want)

    def test_a_second_job_evaluates_the_same_weights(self):
        want = self.calm()
        with self.job("run", outage_wait="1m") as job:
            job.update_weights(self.folder, 1)
            with self.job("held-out") as second:
                second.update_weights(self.folder, 1)
                second.evaluate(count=2, rollouts=1)
            self.assertEqual(sampled(job.batch(2)), want)

    def test_a_worker_goes_on_with_it(self):
        want = self.calm(groups_before=2)
        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        queue = free_address()
        with self.job("run", listen=queue) as job:
            self.start("work", f"nats://{queue}", "--dir", self.dir / "worker")
            job.batch(2)  # so the worker has joined
            job.update_weights(self.folder, 1)
            self.restart()
            self.assertEqual(sampled(job.batch(2)), want)

    def test_an_update_waits_for_the_server(self):
        want = self.calm()
        with self.job("run") as job, concurrent.futures.ThreadPoolExecutor() as threads:
            self.kill()
            update = threads.submit(job.update_weights, self.folder, 1)
            training = self.dir / "run/training.json"
            wait_until("the update has begun", lambda: '"weights_moved":true' in training.read_text())
            self.serve()
            update.result()
            self.assertEqual(sampled(job.batch(2)), want)

    def test_focus_and_the_server_restart_together(self):
        with self.job("run") as job:
            job.update_weights(self.folder, 1)
            state = job.state_dict()
        self.restart()
        with self.job("run") as job:
            job.load_state_dict(state)
            self.assertEqual(sampled(job.batch(2))[0], {"1"})
        self.train(8192)
        self.restart()
        with self.job("run") as job, self.assertRaisesRegex(JobError, "its files have changed"):
            job.load_state_dict(state)
            job.batch(2)

    def test_a_folder_that_has_the_next_step_ends_the_job(self):
        fails = self.assertRaisesRegex(JobError, "(?s)did not come back.*start the trainer again")
        with fails, self.job("run", outage_wait="5s") as job:
            job.update_weights(self.folder, 1)
            self.train(8192)
            self.restart()
            wait_until("the job has seen it", lambda: "have changed" in str(job.warnings()))
            job.batch(2)


if __name__ == "__main__":
    unittest.main()
