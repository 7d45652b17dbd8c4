"""`Job` with workers, which have only what the owner sends them."""

import contextlib
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import unittest
import unittest.mock

import runs
from focus_rollouts import Job, _program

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


class WorkersTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.address = f"127.0.0.1:{free.getsockname()[1]}"

    def worker(self):
        process = self.enterContext(
            subprocess.Popen(
                [_program.find(None), "work", f"nats://{self.address}", "--dir", self.dir / "worker"], cwd="/"
            )
        )
        self.addCleanup(process.kill)
        return process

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
