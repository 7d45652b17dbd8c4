"""`Job` with workers, which have only what the owner sends them."""

import contextlib
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
import unittest.mock

import runs
from focus_rollouts import Job
from focus_rollouts._running import _program

FILES = {
    "job.yaml": "{reward: code/score.py, policy: tinylm, search: {size: 2}, agent: {max_tokens: 4}, python: {workers: 1}, run: {files: 'more/*'}}",
    "code/score.py": """
import pathlib
KEY_FILE = "api_key.txt"
def score(response, answer):
    from parts import bonus
    base = (pathlib.Path(__file__).parent / "data" / "base.txt").read_text()
    return int(base) + bonus.VALUE + int(open(f"more/{answer}.txt").read())
""",
    "code/parts/bonus.py": "VALUE = 20",
    "code/data/base.txt": "100",
    "more/x.txt": "3",
    "api_key.txt": "only the owner has this",
}

TRAINER = """
import asyncio, atexit, contextlib, os, signal, sys
from focus_rollouts import AsyncJob, Job, JobError

def start():
    return Job(env="calculator", tasks={"count": 1000}, policy="tinylm", search={"size": 2}, agent={"max_steps": 1, "max_tokens": 4}, listen=sys.argv[1], out=sys.argv[2])

async def in_loop():
    async with AsyncJob(start()) as job:
        await job.batch(1)
        raise MemoryError

async def closed_in_loop():
    job = AsyncJob(start())
    try:
        await job.batch(1)
        raise MemoryError
    finally:
        await job.close()
"""
# Each of these trainers gets a batch and ends with a code, but is not done.
FAILURES = {
    "an exception": "with start() as job: job.batch(1); raise MemoryError",
    "an exit with a code": "with start() as job: job.batch(1); sys.exit(1)",
    "an exception without a block": "job = start(); job.batch(1); raise MemoryError",
    "an exit without a block": "job = start(); job.batch(1); sys.exit(1)",
    "a close on the way out, as in the plug-ins": "with contextlib.closing(start()) as job: job.batch(1); raise MemoryError",
    "a close at the exit": "job = start(); atexit.register(job.close); job.batch(1); raise MemoryError",
    "an exception in a coroutine": "asyncio.run(in_loop())",
    "a close in a coroutine": "asyncio.run(closed_in_loop())",
    "a pre-emption": """
with start() as job:
    job.batch(1)
    os.kill(job.pid, signal.SIGTERM)
    with contextlib.suppress(JobError):
        while True:
            job.batch(1)
sys.exit(1)
""",
}
SUCCESSES = {
    "a close at the exit": "job = start(); atexit.register(job.close); job.batch(1)",
    "a fresh start in place of a resume": """
try:
    raise FileNotFoundError("no checkpoint")
except FileNotFoundError:
    with contextlib.closing(start()) as job:
        job.batch(1)
""",
}


class WorkersTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.address = f"127.0.0.1:{free.getsockname()[1]}"

    def worker(self, *flags):
        process = self.enterContext(
            subprocess.Popen(
                [_program.find(None), "work", f"nats://{self.address}", "--dir", self.dir / "worker", *flags], cwd="/"
            )
        )
        self.addCleanup(process.kill)
        return process

    def test_workers_end_only_with_a_training_that_is_done(self):
        worker = self.worker()

        def train(ending):
            command = [sys.executable, "-c", TRAINER + ending, self.address, self.dir / "run"]
            with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as trainer:
                while worker.poll() is None:
                    with contextlib.suppress(subprocess.TimeoutExpired):
                        errors = trainer.communicate(timeout=0.2)[1]
                        return trainer.returncode, errors
                trainer.kill()  # it would wait for ever
                return None, "the worker has ended"

        for name, ending in FAILURES.items():
            code, errors = train(ending)
            self.assertEqual((code, "MemoryError" in errors), (1, "MemoryError" in ending or "loop" in ending), name)
        train("with start() as job: job.batch(1); open(job._run.path / 'done', 'x').close(); sys.exit(0)")
        self.assertTrue((self.dir / "run/done").exists())
        self.assertEqual(worker.wait(), 0)

    def test_a_close_ends_the_workers_of_a_trainer_that_has_not_failed(self):
        for name, ending in SUCCESSES.items():
            with self.subTest(name):
                worker = self.worker("--wait=30s")
                subprocess.run([sys.executable, "-c", TRAINER + ending, self.address, self.dir / "run"], check=True)
                self.assertEqual(worker.wait(), 0)

    def test_a_trainer_that_has_died_after_its_last_step_ends_its_workers(self):
        worker = self.worker("--wait=30s")
        for ending in FAILURES["an exit with a code"], "with start(): pass":
            subprocess.run([sys.executable, "-c", TRAINER + ending, self.address, self.dir / "run"], check=False)
        self.assertEqual(worker.wait(), 0)

    def test_a_signal_is_no_success(self):
        command = [_program.find(None), "job", runs.REPOSITORY / "examples/train/job.yaml", "--out", self.dir / "run"]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            address = json.loads(process.stdout.readline())
            Job.connect(address["url"], address["key"])
            process.terminate()
        self.assertEqual(process.returncode, 130)

    def test_a_training_has_the_rows_of_one_machine(self):
        def train(job):
            rows = list(job.batch(2).rows())
            folder = shutil.copytree(runs.REPOSITORY / "policy/tinylm/model", self.dir / "step")
            weights = bytearray((folder / "model.safetensors").read_bytes())
            weights[-4096::4] = bytes(1024)
            (folder / "model.safetensors").write_bytes(weights)
            job.update_weights(folder, 1)
            shutil.rmtree(folder)
            return rows + list(job.batch(2).rows()), job.evaluate(count=2, rollouts=2)

        path, settings = runs.REPOSITORY / "examples/train/job.yaml", ["tasks.count=4", "search.size=2"]
        with Job(path, out=self.dir / "one", set=settings) as job:
            want = train(job)
        with Job(path, out=self.dir / "many", set=settings, listen=self.address) as job:
            worker = self.worker()
            self.assertEqual(train(job), want)
        self.assertEqual(worker.wait(), 0)

    def test_workers_play_an_evaluation_before_the_first_rows(self):
        (self.dir / "job.yaml").write_text(
            "{reward: score.py, policy: tinylm, search: {size: 2}, agent: {max_tokens: 8}, python: {workers: 1}}"
        )
        (self.dir / "score.py").write_text(
            "import os\ndef score(response): return sum(map(ord, response)) * (os.getenv('PLAYS') == 'yes') - ('FOCUS_QUEUE_TOKEN' in os.environ)"
        )
        folder = shutil.copytree(runs.REPOSITORY / "policy/tinylm/model", self.dir / "step")
        weights = (folder / "model.safetensors").read_bytes()
        (folder / "model.safetensors").write_bytes(weights[:-65536] + bytes(65536))

        def train(job):
            rows = [{"prompt": "1+1?"}]
            before = job.evaluate(rows, rollouts=2)
            job.update_weights(folder, 1)
            return before, job.evaluate(rows, rollouts=2), [row["reward"] for row in job.play(rows).rows()]

        with Job(self.dir / "job.yaml", out=self.dir / "many", listen=self.address) as job:
            os.environ["PLAYS"] = "yes"  # the owner does not have it
            self.worker()
            got = train(job)
        del os.environ["FOCUS_QUEUE_TOKEN"]
        with Job(self.dir / "job.yaml", out=self.dir / "one") as job:
            self.assertEqual(got, train(job))
        self.assertNotEqual(got[0], got[1])

    def test_workers_get_the_files_that_the_code_needs(self):
        for name, text in FILES.items():
            (self.dir / name).parent.mkdir(parents=True, exist_ok=True)
            (self.dir / name).write_text(text)
        with (
            contextlib.chdir(self.dir),
            Job("job.yaml", set={"reward": str(self.dir / "code/score.py")}, listen=self.address) as job,
        ):
            for _ in range(2):
                worker = self.worker()
                self.assertEqual(
                    [row["reward"] for row in job.play([{"prompt": "1+1?", "answer": "x"}]).rows()], [123, 123]
                )
                self.assertEqual({path.name for path in (self.dir / "worker").rglob("*.txt")}, {"base.txt", "x.txt"})
                worker.terminate()
                self.assertEqual(worker.wait(), 130)
                for folder in ("code", "more", "worker"):
                    shutil.rmtree(self.dir / folder, ignore_errors=True)
