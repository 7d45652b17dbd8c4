"""Plays jobs with a model that says what its prompt tells it to. $FOCUS is the program."""

import base64
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import threading
import unittest

import pyarrow as pa
from waiting import wait_until

ROOT = pathlib.Path(__file__).resolve().parents[5]
sys.path.insert(0, str(ROOT / "cmd/internal/e2e/containers"))
import model

KEY = "k3Y9aQ7mZ2xW8vB5nC1dF6gH"
OPTION = "s3cr3tOpt10nV4lu3abcdefg"


def scripted(*replies):
    """Returns a prompt to which the model gives these replies, and then ends."""
    return "SCRIPT " + base64.b64encode(json.dumps(replies).encode()).decode() + " END"


def commands(*lines):
    return scripted(*(f"```bash\n{line}\n```" for line in lines))


def reply_to(prompt):
    found = re.search(r"SCRIPT (\S+) END", prompt)
    replies = [*(json.loads(base64.b64decode(found[1])) if found else []), "Done."]
    return "STEP\n" + replies[min(prompt.count("STEP\n"), len(replies) - 1)]


class JobTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.provider = self.home / "provider"
        self.provider.mkdir()
        (self.provider / "log").touch()
        model.write_tokenizer(self.home)
        model.reply_to = self.reply_to
        # The model gives no reply until this many sandboxes have been alive at once.
        self.gather = 0
        model.Model.request_queue_size = 256
        server = model.Model(("127.0.0.1", 0), model.Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        url = f"http://127.0.0.1:{server.server_port}"
        self.policy = {"kind": "vllm", "url": url, "tokenizer": str(self.home), "template": "chatml"}
        self.env = {**os.environ, "PROVIDER_API_KEY": KEY, "PYTHONPATH": str(ROOT / "internal/sandbox/testdata/rented")}
        self.env["PYTHONDONTWRITEBYTECODE"] = "1"

    def reply_to(self, prompt, seed):
        if self.gather and "SCRIPT" in prompt:
            wait_until("all sandboxes run", lambda: not self.gather or f"alive {self.gather}" in self.log(), pause=0.5)
            self.gather = 0
        return reply_to(prompt)

    def rows(self, name, rows):
        (self.home / name).write_text("".join(json.dumps(row) + "\n" for row in rows))
        return name

    def folders(self, name, tasks):
        for task, files in tasks.items():
            for file, text in files.items():
                path = self.home / name / task / file
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(text)
        return name

    def rented(self, job, **options):
        """Returns the job with the provider of the tests."""
        harbor = {"type": "provider:Provider", "args": {"folder": str(self.provider), "api_key": OPTION, **options}}
        return {
            "warnings": {"sandbox-online": "ignore"},
            **job,
            "sandbox": {**job.get("sandbox", {}), "harbor": harbor},
            "python": {**job.get("python", {}), "interpreter": os.environ["FOCUS_HARBOR_PYTHON"]},
        }

    def start(self, name, job, *flags):
        job = {
            "policy": self.policy,
            "search": {"kind": "group", "size": 1},
            "python": {"interpreter": "/usr/bin/python3"},
            **job,
        }
        job["sandbox"] = {"dir": str(self.home / "sandboxes"), **job.get("sandbox", {})}
        (self.home / f"{name}.yaml").write_text(json.dumps(job))
        command = [os.environ["FOCUS"], "run", f"{name}.yaml", "--out", name, *flags]
        with open(self.home / f"{name}.printed", "w") as printed:
            process = subprocess.Popen(
                command, cwd=self.home, env=self.env, stdout=printed, stderr=printed, start_new_session=True
            )
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process

    def printed(self, name):
        return (self.home / f"{name}.printed").read_text()

    def play(self, name, job, *flags, code=0):
        """Plays a job, and returns its rows. No sandbox may be left, and no key be written."""
        self.assertEqual(self.start(name, job, *flags).wait(600), code, self.printed(name))
        self.assertEqual(self.alive(), [], self.printed(name))
        for file in [
            self.home / f"{name}.printed",
            *(self.home / name).rglob("*"),
            *(self.home / "sandboxes/harbor").rglob("*"),
        ]:
            if file.is_file():
                self.assertNotRegex(file.read_bytes(), f"{KEY}|{OPTION}".encode(), file)
        rows = [
            row
            for shard in (self.home / name).glob("shards/samples-*")
            for row in pa.ipc.open_stream(shard).read_all().to_pylist()
        ]
        self.assertNotRegex(repr(rows), f"{KEY}|{OPTION}")
        return rows

    def bridge_of(self, process):
        children = [
            pid
            for file in pathlib.Path(f"/proc/{process.pid}/task").glob("*/children")
            for pid in file.read_text().split()
        ]
        return next(int(pid) for pid in children if "bridge.py" in pathlib.Path(f"/proc/{pid}/cmdline").read_text())

    def kill_with_bridge(self, process):
        process.send_signal(signal.SIGSTOP)  # or it would start a new bridge
        os.killpg(self.bridge_of(process), signal.SIGKILL)
        process.kill()
        process.wait()

    def alive(self):
        return sorted(folder.name for folder in self.provider.glob("focus-*"))

    def log(self):
        return (self.provider / "log").read_text().splitlines()

    def assert_rewards(self, rows, count):
        """The id of each task ends with its reward."""
        self.assertEqual(len(rows), count)
        for row in rows:
            self.assertEqual(
                row["reward"], float(row["task_id"].rsplit("-", 1)[1]), (row["task_id"], row["info"], observations(row))
            )


def observations(row):
    return [m["content"] for m in json.loads(row["messages"]) if m["role"] == "user"][1:]


def by_task(rows):
    return {row["task_id"]: (row["reward"], observations(row)) for row in rows}
