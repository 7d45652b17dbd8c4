"""An owner that can make no sandbox has the rows and the refusals of one machine, which is the oracle here."""

import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import unittest
import unittest.mock

from focus_rollouts import Job, JobError

FOCUS = os.environ["FOCUS"]
REPOSITORY = pathlib.Path(__file__).resolve().parents[4]
# Every kind of sandbox begins with a folder in sandbox.dir, and nobody can make this one.
NO_SANDBOX = "sandbox.dir=/dev/null/sandboxes"
SMALL = {
    "policy": "tinylm",
    "search": {"kind": "group", "size": 2},
    "agent": {"max_steps": 1, "max_tokens": 4},
    "python": {"workers": 1},
}

TERMINAL = [
    {"prompt": "Create a.", "test": "test -e a", "solution": "touch a"},
    {"prompt": "Do nothing.", "test": "true"},
]
CODE = {"text": "Double a number.", "test_list": ["assert double(2) == 4"], "code": "def double(x): return 2 * x"}
BROKEN_CODE = CODE | {"code": "import no_such_package\n" + CODE["code"]}
FILES = {
    "score.py": """
from focus_sandbox import Sandbox
def score(response):
    with Sandbox() as box:
        return float(box.run("wc -c", input=response).output)
""",
    "game.py": """
from focus_sandbox import Sandbox
class Game:
    def __init__(self):
        self.box = Sandbox()
        self.box.write("/app/word", "seven")
    def reset(self, seed):
        return self.box.run("cat /app/word").output
    def step(self, reply):
        return "", float(self.box.run("wc -c", input=reply).output), True
    def close(self):
        self.box.close()
""",
    "broken.py": """
from focus_sandbox import Sandbox
class Broken:
    def reset(self, **row):
        with Sandbox() as box:
            return row[box.run("printf missing").output]
    def get_reward(self):
        return 1
""",
    "agent.py": """
import json, os, urllib.request
body = json.dumps({"model": "m", "messages": [{"role": "user", "content": "Hello."}]}).encode()
headers = {"Authorization": "Bearer " + os.environ["OPENAI_API_KEY"], "Content-Type": "application/json"}
urllib.request.urlopen(urllib.request.Request(os.environ["OPENAI_BASE_URL"] + "/chat/completions", body, headers))
""",
}


class OwnerTest(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.top.chmod(0o755)  # a sandbox reads the program as another user
        self.dir = self.top / "job"
        self.dir.mkdir()
        self.enterContext(
            unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test", FOCUS_PYTHON=sys.executable)
        )
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.address = f"127.0.0.1:{free.getsockname()[1]}"
        for name, text in FILES.items():
            (self.dir / name).write_text(text)

    def rows(self, name, rows):
        (self.dir / name).write_text("".join(json.dumps(row) + "\n" for row in rows))
        return name

    def job(self, **keys):
        (self.dir / "job.yaml").write_text(json.dumps(SMALL | keys))
        return self.dir / "job.yaml"

    def start(self, *words):
        process = self.enterContext(
            subprocess.Popen([FOCUS, *words], cwd=self.dir, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        )
        self.addCleanup(process.kill)
        return process

    def worker(self, name="fit", where=None):
        return self.start(
            "work",
            f"nats://{self.address}",
            "--dir",
            self.top / name,
            "--name",
            name,
            "--set",
            where or f"sandbox.dir={self.top}/boxes",
        )

    def owner(self, *flags):
        return self.start(
            "run",
            "job.yaml",
            "--json",
            "--out",
            self.top / "many",
            "--listen",
            self.address,
            "--set",
            NO_SANDBOX,
            *flags,
        )

    def alone(self):
        return self.start(
            "run", "job.yaml", "--json", "--out", self.top / "one", "--set", f"sandbox.dir={self.dir}/boxes"
        )

    def ended(self, process, code):
        """Returns the digest and what the process has said."""
        out, said = process.communicate(timeout=300)
        self.assertEqual(process.returncode, code, said)
        return json.loads(out)["verified"].get("digest") if out else None, said

    def test_a_mixture_of_all_that_needs_a_sandbox(self):
        terminal = self.rows("terminal.jsonl", TERMINAL)
        self.job(
            mix=[
                {"name": "terminal", "tasks": terminal, "env": "terminal"},
                {
                    "name": "program",
                    "tasks": terminal,
                    "env": "terminal",
                    "player": {"kind": "program", "command": ["python", "agent.py"]},
                },
                {
                    "name": "code",
                    "tasks": {"path": self.rows("code.jsonl", [CODE, BROKEN_CODE]), "skip_bad_rows": True},
                    "reward": "tests",
                },
                {"name": "reward", "tasks": self.rows("plain.jsonl", [{"prompt": "1+1?"}]), "reward": "score.py"},
                {"name": "game", "tasks": {"count": 1}, "env": "game.py"},
            ]
        )
        want, _ = self.ended(self.alone(), 0)  # it leaves a sandbox.dir in the working folder
        owner = self.owner()
        _, cures = self.ended(self.worker("unfit", NO_SANDBOX), 2)
        self.assertIn("Name another one in sandbox.dir", cures)
        worker = self.worker()
        got, said = self.ended(owner, 0)
        self.assertEqual(got, want)
        self.assertRegex(said, "worker unfit takes no tasks: .*Name another one in sandbox.dir")
        self.assertIn("no reference solution", said)
        self.assertEqual(said.count("on a worker: sandbox: "), 1, said)
        self.assertNotIn("LOCK", said)
        self.assertEqual((self.top / "many/skipped.jsonl").read_text(), (self.top / "one/skipped.jsonl").read_text())
        self.ended(worker, 0)

    def test_a_worker_whose_python_gets_no_sandbox_costs_no_task(self):
        self.job(tasks=self.rows("plain.jsonl", [{"prompt": "1+1?"}]), reward="score.py")
        want, _ = self.ended(self.alone(), 0)
        owner = self.owner()
        self.ended(self.worker("unfit", NO_SANDBOX), 2)
        self.worker()
        got, said = self.ended(owner, 0)
        self.assertEqual(got, want)
        self.assertRegex(said, "worker unfit takes no tasks: .*Name another one in sandbox.dir")

    def assert_refused(self, text):
        self.assertIn(text, self.ended(self.alone(), 2)[1])
        self.worker()
        self.assertIn(text, self.ended(self.owner(), 2)[1])
        self.assertEqual(list((self.top / "many").rglob("*.arrow*")), [])

    def test_a_row_whose_tests_cannot_run_is_refused(self):
        self.job(tasks=self.rows("code.jsonl", [CODE, BROKEN_CODE]), reward="tests")
        self.assert_refused("no_such_package")

    def test_a_reset_that_raises_is_refused(self):
        self.job(tasks=self.rows("plain.jsonl", [{"prompt": "1+1?"}]), env="broken.py")
        self.assert_refused("KeyError: 'missing'")

    def test_the_rows_of_a_trainer_and_its_evaluation(self):
        self.worker()
        with Job(self.job(reward="tests"), out=self.top / "many", listen=self.address, set=[NO_SANDBOX]) as job:
            with self.assertRaisesRegex(JobError, "no_such_package"):
                job.play([CODE, BROKEN_CODE])
            self.assertEqual([row["reward"] for row in job.play([CODE]).rows()], [0, 0])
            self.assertEqual(job.evaluate([CODE], rollouts=2)["rollouts_scored"], 2)
            with self.assertRaisesRegex(JobError, "no_such_package"):
                job.evaluate([BROKEN_CODE])

    def test_the_example_continues_after_crashes(self):
        server = self.start("serve", "--addr=127.0.0.1:0")
        url = re.search(r"http://[\d.:]+", server.stderr.readline())[0]
        worker = self.worker()
        checkpoints = self.top / "many-checkpoints"
        policy = f"policy={{kind: server, url: '{url}'}}"
        flags = ["--listen", self.address, "--out", self.top / "many", "--set", NO_SANDBOX, "--set", policy]

        def train():
            command = [sys.executable, "examples/cluster/train.py", *flags]
            done = subprocess.run(command, cwd=REPOSITORY, text=True, stdout=subprocess.PIPE, check=False, timeout=300)
            return done.returncode, [line.split()[0] for line in done.stdout.splitlines()]

        (checkpoints / "draft.json").mkdir(parents=True)  # the server gets the weights of a step that is not saved
        self.assertEqual(train(), (1, ["1"]))
        (checkpoints / "draft.json").rmdir()
        (checkpoints / "step-2").touch()  # it is no folder, so the trainer fails after its first checkpoint
        self.assertEqual(train(), (1, ["1"]))
        (checkpoints / "step-2").unlink()
        self.assertIsNone(worker.poll())
        self.assertEqual(train(), (0, ["2"]))
        self.assertEqual(sorted(path.name for path in checkpoints.iterdir()), ["latest.json", "step-2"])
        self.ended(worker, 0)

    def test_the_example(self):
        worker = self.worker()
        flags = ["--listen", self.address, "--out", self.top / "many", "--set", NO_SANDBOX]
        printed = subprocess.run(
            [sys.executable, "examples/cluster/train.py", *flags],
            cwd=REPOSITORY,
            text=True,
            stdout=subprocess.PIPE,
            check=True,
            timeout=300,
        ).stdout
        self.assertEqual([line.split()[:2] for line in printed.splitlines()], [["1", "6"], ["2", "6"]])
        self.ended(worker, 0)
