"""An old training: the size of its folder, what its restart reads, and shards that somebody has deleted."""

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
import warnings

import shown
from focus_rollouts import Job, Run, RunError, pictures
from focus_rollouts._running import _program

CAMERA = """
import os
from PIL import Image

class Camera:
    def reset(self):
        return ["You see:", Image.frombytes("RGB", (200, 200), os.urandom(3 * 200 * 200))]

    def step(self, reply: str):
        return "Done.", len(reply) % 2, True
"""
MIB = 2**20


def size_of(folder):
    return sum(file.stat().st_size for file in folder.rglob("*") if file.is_file())


def focus(*arguments):
    return subprocess.run([_program.find(None), *arguments], capture_output=True, text=True, check=False)


class Age(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.out = self.dir / "run"
        self.enterContext(warnings.catch_warnings(action="ignore"))
        model = shown.tokenizer(self.dir)
        self.keys = {
            "tasks": {"path": [{"prompt": f"{i} + 1?", "answer": i + 1} for i in range(400)]},
            "reward": "number",
            "search": {"size": 2},
            "policy": {"kind": "server", "url": self.enterContext(shown.server(model)), "tokenizer": str(model)},
        }

    def assert_verified(self):
        verified = focus("verify", self.out)
        self.assertEqual(verified.returncode, 0, verified.stdout + verified.stderr)

    def train_with_images(self, steps, state=None, **more):
        """A batch has about 0.5 MiB. The trainer reads the images of each batch only four steps later."""
        (self.dir / "camera.py").write_text(CAMERA)
        keys = {name: value for name, value in self.keys.items() if name != "reward"}
        keys |= {"env": str(self.dir / "camera.py"), "python": {"workers": 1, "interpreter": sys.executable}}
        with Job(keys, out=self.out, output={"max_mib": 6}, max_staleness=2, state=state, **more) as job:
            unread = []
            for step in steps:
                with job.paused(version=step):
                    pass
                unread.append(job.batch(groups=2, timeout=600))
                if len(unread) > 4:
                    self.assertEqual([len(pictures(row)) for row in unread.pop(0).rows()], [1] * 4)
            state = job.state_dict()
        self.assert_verified()
        self.assertLessEqual(size_of(self.out), 6 * MIB)
        return state

    def test_the_limit_covers_images_also_after_a_restart(self):
        self.train_with_images(range(21, 26), self.train_with_images(range(1, 21)))
        self.assertGreater(size_of(self.out), 3 * MIB)

    def test_the_limit_covers_the_images_of_workers(self):
        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        command = [_program.find(None), "work", f"nats://{address}", "--dir", self.dir / "worker"]
        self.addCleanup(self.enterContext(subprocess.Popen(command)).kill)
        self.train_with_images(range(1, 21), listen=address)

    def test_a_batch_keeps_its_images_when_its_shards_are_gone(self):
        del self.keys["tasks"]
        rows = [{"prompt": "How many?", "answer": 1, "image": shown.noise(seed, 300, 300)} for seed in range(12)]
        with Job(self.keys, out=self.out, output={"max_mib": 1}) as job:
            batch = job.play(rows, timeout=600)
            self.assertGreater(Run(self.out).manifest()["deleted_shards"], 0)
            got = [shown.pixels(pictures(group[0])) for group in batch]
        self.assertEqual(got, [shown.pixels([row["image"]]) for row in rows])

    def test_a_restart_reads_no_old_rows(self):
        self.keys["tasks"] = {
            "path": [{"prompt": f"{i}? " + "1 + " * 2000, "answer": 1} for i in range(8)],
            "epochs": 99,
        }

        def restart_after(steps, state):
            with Job(self.keys, out=self.out, state=state, output={"shard_mib": 1}) as job:
                job.batch(groups=1, timeout=600)
                read = int(re.search(r"rchar: (\d+)", pathlib.Path(f"/proc/{job.pid}/io").read_text())[1])
                for _ in range(steps):
                    job.batch(groups=8, timeout=600)
                return read, job.state_dict()

        _, state = restart_after(1, None)
        young, state = restart_after(10, state)
        old, _ = restart_after(0, state)
        self.assertGreater(size_of(self.out / "shards"), 2 * young, "or the test could not fail")
        self.assertLessEqual(old, 1.5 * young)

    def test_a_training_goes_on_without_a_deleted_shard(self):
        state, tasks = None, []

        def train():
            nonlocal state
            with Job(self.keys, out=self.out, state=state) as job:
                tasks.append(job.batch(groups=1, timeout=600)[0][0]["task_id"])
                state = job.state_dict()
                return job.warnings()

        for _ in range(3):
            train()
        (self.out / "shards/samples-000001.arrows").unlink()
        verified = focus("verify", self.out)
        self.assertEqual(verified.returncode, 4)
        self.assertRegex(verified.stdout, "samples-000001.arrows: .*missing.*A training takes a deleted shard out")
        with self.assertRaisesRegex(RunError, "samples-000001.arrows is missing.*A training takes"):
            list(Run(self.out).groups())

        self.assertIn("shards-missing", [warning["code"] for warning in train()])
        self.assertEqual(len(set(tasks)), 4)
        self.assert_verified()
        kept = [tasks[0], *tasks[2:]]
        self.assertEqual([group[0]["task_id"] for group in Run(self.out).groups()], kept)
        self.assertEqual(
            [json.loads(line)["task_id"] for line in focus("tail", self.out, "--json").stdout.splitlines()], kept
        )
        self.assertEqual(focus("inspect", self.out).returncode, 0)
