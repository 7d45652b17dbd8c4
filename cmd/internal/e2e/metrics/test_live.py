"""What Prometheus, a probe and a log collector get from live processes. promtool and the trainer's batches are the oracles."""

import datetime
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

from focus_rollouts import Job, JobError
from waiting import wait_until

FOCUS = os.environ["FOCUS"]
REPOSITORY = pathlib.Path(__file__).resolve().parents[4]
MODEL = REPOSITORY / "policy/tinylm/model"
ALERTS = (REPOSITORY / "examples/cluster/alerts.yaml").read_text()
SMALL: dict[str, Any] = {
    "tasks": "tasks.jsonl",
    "reward": {"path": "score.py", "on_error": "skip"},
    "policy": "tinylm",
    "search": {"size": 2},
    "agent": {"max_tokens": 4},
    "python": {"workers": 1},
}
REWARD = """
import os, sys, time
print("printed at the import", file=sys.stderr)
def score(prompt, response):
    print("printed by the reward", file=sys.stderr)
    if "task 2." in str(prompt):
        raise ValueError(str(prompt))
    while os.path.exists("hold"):
        time.sleep(0.05)
    return len(response) % 2 - 0.75
"""
SLOW_EXIT = """
import atexit
@atexit.register
def linger():
    while os.path.exists("hold"):
        time.sleep(0.05)
    open("exited", "w").close()
"""
NO_PROXY = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as free:
        return f"127.0.0.1:{free.getsockname()[1]}"


def get(url: str, **headers: str) -> tuple[int, str]:
    """Returns the status 0 if nothing listens."""
    try:
        with NO_PROXY.open(urllib.request.Request(url, headers=headers)) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode()
    except OSError:
        return 0, ""


def from_pod(address: str, path: str) -> tuple[int, str]:
    return get(f"http://{address}{path}", Host="10-1-2-3.default.pod.cluster.local:9464")


def value(text: str, name: str, label: str = "") -> float:
    """Adds up the series of a metric that have a label."""
    lines = re.findall(rf"^focus_{name}\{{(.*)\}} (\S+)$", text, re.MULTILINE)
    return sum(float(number) for labels, number in lines if label in labels)


class LiveTest(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.dir)
        self.enterContext(mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="SECRET_TOKEN", FOCUS_PYTHON=sys.executable))
        rows = [json.dumps({"prompt": f"The PRIVATE task {i}."}) + "\n" for i in range(40)]
        (self.dir / "tasks.jsonl").write_text("".join(rows))
        (self.dir / "score.py").write_text(REWARD)

    def job_file(self, **keys: object) -> str:
        (self.dir / "job.yaml").write_text(json.dumps(SMALL | keys))
        return "job.yaml"

    def start(self, name: str, *command: str) -> subprocess.Popen[bytes]:
        with open(f"{name}.out", "w") as out, open(f"{name}.err", "w") as err:
            process = subprocess.Popen(command, stdout=out, stderr=err)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def printed(self, file: str, pattern: str) -> str:
        path = self.dir / file
        wait_until(f"{file} has {pattern}", lambda: re.search(pattern, path.read_text()))
        return str(re.findall(pattern, path.read_text())[0])

    def log(self, name: str) -> list[dict[str, str]]:
        lines = [json.loads(line) for line in (self.dir / f"{name}.err").read_text().splitlines()]
        for line in lines:
            self.assertIsNotNone(datetime.datetime.fromisoformat(line["time"]).tzinfo)
            self.assertIn(line["level"], ("INFO", "WARN", "ERROR"))
            self.assertTrue(line["msg"])
        return lines

    def scrape_when(self, address: str, name: str, label: str = "", least: float = 1) -> str:
        """Returns the first scrape in which a metric has reached a value, and checks it."""
        text = ""

        def has_reached() -> bool:
            nonlocal text
            text = from_pod(address, "/metrics")[1]
            return value(text, name, label) >= least

        wait_until(f"{name} {label} is {least} at {address}", has_reached)
        checked = subprocess.run(
            ["promtool", "check", "metrics"], input=text, capture_output=True, text=True, check=False
        )
        self.assertEqual((checked.returncode, checked.stdout + checked.stderr), (0, ""))
        self.assertNotRegex(text, "PRIVATE|SECRET")
        return text

    def test_a_training_and_a_run_serve_all_that_the_alerts_name(self) -> None:
        address = free_address()
        with Job(self.job_file(run={"metrics": address}), out="training", max_staleness=1) as job:
            steps = []
            for step in range(3):
                steps.append(job.batch(groups=4).metrics)
                job.update_weights(MODEL, step + 1)
            job.evaluate(count=1, rollouts=1)  # it must not want the port too
            self.scrape_when(address, "reward_negative_total")
            training = self.scrape_when(address, "warnings")
        self.assertEqual(from_pod(address, "/healthz")[0], 0)
        self.assertEqual(value(training, "steps_total"), 3)
        self.assertEqual(value(training, "weight_updates"), 3)
        self.assertEqual(value(training, "group_staleness_count"), 12)
        self.assertEqual(value(training, "group_staleness_sum"), sum(4 * step["staleness/mean"] for step in steps))
        self.assertEqual(value(training, "groups_dropped_total", '"failed"'), 1)
        self.assertEqual(sum(step["dropped/failed"] for step in steps), 1)
        self.assertGreater(value(training, "rollout_seconds_total", '"server"'), 0)

        self.start(
            "run", FOCUS, "run", self.job_file(tasks={"path": "tasks.jsonl", "epochs": 9999}), "--metrics", address
        )
        served = training + self.scrape_when(address, "rollouts_finished")
        selectors = re.findall(r"\b(focus_\w+)(?:\{(.*?)\})?", ALERTS)
        self.assertGreater(len(selectors), 5)
        for name, matchers in selectors:
            if name in ("focus_workers", "focus_server_state"):
                continue  # the test with a worker has them
            self.assertRegex(served, rf"(?m)^{name}\{{")
            for label, wanted in re.findall(r'(\w+)!?="(.*?)"', matchers):
                if label == "code":
                    self.assertRegex(served, rf"(?m)^{name}\{{code=")
                    subprocess.run([FOCUS, "help", wanted], check=True, capture_output=True)
                elif wanted != "work":
                    self.assertRegex(served, rf'(?m)^{name}\{{.*{label}="{wanted}"')

    def test_a_worker_and_its_coordinator_are_healthy_while_they_wait(self) -> None:
        queue, server, at_head, at_worker = (free_address() for _ in range(4))
        url = f"nats://{queue}"
        worker = self.start("work", FOCUS, "work", url, "--dir=w", "--metrics", at_worker, "--log-format=json")
        self.scrape_when(at_worker, "state", "waiting_for_coordinator")
        self.assertEqual(from_pod(at_worker, "/healthz"), (200, "waiting_for_coordinator\n"))
        # This worker has no address, and must not take the coordinator's.
        plain = self.start("plain", FOCUS, "work", url, "--dir=p")

        serve = (FOCUS, "fake-server", "--addr", server, "--tokenizer", str(MODEL), "--reply=steady:3")
        fake = self.start("server", *serve)
        self.printed("server.out", "http")
        policy = {"kind": "server", "url": f"http://{server}", "tokenizer": str(MODEL)}
        file = self.job_file(policy=policy, run={"metrics": at_head})
        with ThreadPoolExecutor(1) as thread, Job(file, out="run", listen=queue) as job:
            self.scrape_when(at_head, "workers", '"up"', 2)
            job.batch(groups=1)
            self.assertIn('command="work"', self.scrape_when(at_worker, "state", "running"))
            fake.kill()
            fake.wait()
            batch = thread.submit(job.play, [{"prompt": f"PRIVATE {i}"} for i in range(32)])
            self.scrape_when(at_head, "outage_seconds")
            self.scrape_when(at_head, "server_state", f'server="http://{server}"')
            self.assertEqual(from_pod(at_head, "/healthz"), (200, "running\n"))
            self.assertEqual(from_pod(at_worker, "/healthz")[0], 200)
            self.start("server", *serve)
            batch.result()
            wait_until("the outage is over", lambda: not value(from_pod(at_head, "/metrics")[1], "outage_seconds"))
        self.assertEqual((worker.wait(), plain.wait()), (0, 0))
        self.assertIn("from the model", self.log("work")[-1]["msg"])
        self.assertNotIn("metrics are at", (self.dir / "plain.err").read_text())

    def test_a_job_is_healthy_while_it_starts_and_not_after_it_has_failed(self) -> None:
        (self.dir / "slow.py").write_text(REWARD + "while os.path.exists('hold'): time.sleep(0.05)\n1 / 0\n")
        (self.dir / "hold").touch()
        file = self.job_file(reward="slow.py", run={"log_format": "json"})
        job = self.start("job", FOCUS, "job", file, "--metrics=127.0.0.1:0", f"--parent={os.getpid()}")
        address = self.printed("job.err", r"metrics are at http://(\S+)/metrics")
        self.scrape_when(address, "state", "starting")
        self.assertEqual(from_pod(address, "/healthz"), (200, "starting\n"))
        (self.dir / "hold").unlink()
        self.scrape_when(address, "state", "failed")
        self.assertEqual(from_pod(address, "/healthz"), (503, "failed\n"))
        job.terminate()
        self.assertNotEqual(job.wait(), 0)
        self.assertEqual(self.log("job")[-1]["level"], "ERROR")
        self.assertIn("ZeroDivisionError", self.log("job")[-1]["msg"])

    def test_a_run_logs_its_progress_and_its_stop(self) -> None:
        (self.dir / "hold").touch()
        run = self.start("run", FOCUS, "run", self.job_file(run={"drain": "1ms"}), "--log-format=json")
        self.printed("run.err", "in flight")
        run.terminate()
        self.printed("run.err", "stopping")
        (self.dir / "hold").unlink()
        run.wait()
        self.assertGreater(len(self.log("run")), 1)
        self.assertIn("printed at the import", (self.dir / "runs/run/python.log").read_text())

    def test_each_line_from_python_is_json(self) -> None:
        script = """
import datetime, focus_rollouts as focus
focus.play("job.yaml")
with focus.Job("job.yaml", out="training") as job:
    job.play([{"prompt": "a", "day": datetime.date.today(), "both": {1, 2}}])
    job.evaluate(count=4, rollouts=1)
try:
    focus.play("job.yaml", set={"nonsense": 1})
except focus.JobError:
    pass
"""
        self.job_file(run={"log_format": "json"})
        status = self.start("python", sys.executable, "-c", script).wait()
        self.assertEqual(status, 0, (self.dir / "python.err").read_text())
        lines = self.log("python")
        codes = {line.get("code") for line in lines if line["level"] == "WARN"}
        self.assertLessEqual({"task-values", "reward-broke"}, codes)
        self.assertEqual(lines[-1]["level"], "ERROR")
        self.assertIn("nonsense", lines[-1]["msg"])

    def test_the_job_of_a_killed_trainer_frees_its_port_before_it_has_closed(self) -> None:
        (self.dir / "score.py").write_text(REWARD + SLOW_EXIT)
        address = free_address()
        self.job_file(run={"metrics": address})
        script = "import focus_rollouts as f, time; job = f.Job('job.yaml'); print('up', flush=True); time.sleep(9999)"
        trainer = self.start("trainer", sys.executable, "-c", script)
        self.printed("trainer.out", "up")
        (self.dir / "hold").touch()
        trainer.kill()
        wait_until("the port is free", lambda: from_pod(address, "/healthz")[0] == 0)
        (self.dir / "hold").unlink()
        wait_until("the reward's process has ended by itself", (self.dir / "exited").exists)

    def test_a_taken_port_refuses_the_job(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as taken, self.assertRaisesRegex(JobError, "run.metrics"):
            Job(self.job_file(run={"metrics": f"127.0.0.1:{taken.getsockname()[1]}"}), out="run")

    def test_a_key_from_a_variable_is_printed_only_for_a_parent(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, FOCUS_JOB_KEY="SECRET_OF_JOB", FOCUS_VIEW_KEY="SECRET_OF_VIEW"))
        self.start("job", FOCUS, "job", self.job_file(), "--out=training")
        address = json.loads(self.printed("job.out", r".*\n"))
        self.assertEqual(address["key"], "$FOCUS_JOB_KEY")
        self.assertEqual(get(address["url"] + "/v1/job", Authorization="Bearer SECRET_OF_JOB")[0], 200)
        self.assertEqual(get(address["url"] + "/v1/job", Authorization="Bearer $FOCUS_JOB_KEY")[0], 401)

        self.start("view", FOCUS, "view", "training", "--addr=127.0.0.1:0")
        self.start("run", FOCUS, "run", "job.yaml", "--view=127.0.0.1:0")
        page = self.printed("view.err", r"(http\S+)\?key=\$FOCUS_VIEW_KEY ")
        self.printed("run.err", r"\?key=\$FOCUS_VIEW_KEY\n")
        self.assertEqual(get(page + "metrics", Authorization="Bearer SECRET_OF_VIEW")[0], 200)
        script = "import focus_rollouts as f; assert f.Run('training').view(wait=False).endswith('SECRET_OF_VIEW')"
        self.assertEqual(self.start("python", sys.executable, "-c", script).wait(), 0)
        for file in [*self.dir.glob("*.out"), *self.dir.glob("*.err")]:
            self.assertNotIn("SECRET", file.read_text())

        self.start("child", FOCUS, "view", "training", "--addr=127.0.0.1:0", f"--parent={os.getpid()}")
        self.assertEqual(self.printed("child.err", r"key=(\S+) "), "SECRET_OF_VIEW")
        with Job("job.yaml", out="other") as job:
            self.assertEqual(job.key, "SECRET_OF_JOB")
