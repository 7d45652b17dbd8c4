"""Programs play the embedded model, through the built program and `Job`."""

import contextlib
import json
import os
import pathlib
import runpy
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
import unittest.mock
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from focus_rollouts import Job, JobError, Run, pack
from waiting import wait_until

FOCUS, HERE = os.environ["FOCUS"], pathlib.Path(__file__).resolve().parent
QUICKSTART = HERE.parents[3] / "examples/quickstart.yaml"
ASK = """
import json, os, urllib.request
def ask(text, url=os.environ.get("OPENAI_BASE_URL"), key=os.environ.get("OPENAI_API_KEY"), more=()):
    body = json.dumps({"messages": [{"role": "user", "content": text}, *more]}).encode()
    request = urllib.request.Request(url + "/chat/completions", body, {"Authorization": "Bearer " + key})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
        return json.load(answer)["choices"][0]["message"]["content"]
"""
# It leaves a process in a session of its own, and notes the ids of both.
SPAWN = """
import os, subprocess, sys, time
from ask import ask
left = subprocess.Popen(["sleep", "600"], start_new_session=True)
prompt = sys.stdin.read()
ask(prompt)
with open(os.environ["NOTES"], "a") as notes:
    print(prompt, os.getpid(), left.pid, os.getcwd(), file=notes)
"""


class ProgramsTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.chdir(self.dir))
        self.notes = self.dir / "notes"
        self.notes.touch()
        self.enterContext(
            unittest.mock.patch.dict(os.environ, NOTES=str(self.notes), MARKER="secret", FOCUS_PYTHON=sys.executable)
        )
        (self.dir / "ask.py").write_text(ASK)

    def job(self, code="", prompts=("a",), way="command", player=(), **keys):
        (self.dir / "agent.py").write_text(code)
        (self.dir / "score.py").write_text("def score(response):\n    return 1 + len(response)")
        (self.dir / "tasks.jsonl").write_text(
            "".join(json.dumps({"id": p, "prompt": p, "answer": "hidden", "level": 3}) + "\n" for p in prompts)
        )
        own = {
            "command": {"command": ["python", "agent.py"], "variables": ["NOTES"]},
            "path": {"path": "agent.py"},
            "outside": {},
        }[way]
        job = {
            "tasks": "tasks.jsonl",
            "policy": "tinylm",
            "search": {"size": 1},
            "agent": {"max_tokens": 96},
            "python": {"workers": 1},
        }
        job |= (
            {"player": {"kind": "program", **own, **dict(player)}}
            | ({"reward": "score.py"} if way == "command" else {})
            | keys
        )
        (self.dir / "job.yaml").write_text(json.dumps(job))
        return self.dir / "job.yaml"

    def play(self, job, *flags, out="run"):
        done = subprocess.run(
            [FOCUS, "run", job, "--out", self.dir / out, *flags], capture_output=True, text=True, check=False
        )
        self.output = done.stdout + done.stderr
        self.assertEqual(done.returncode, 0, self.output)
        return {row["task_id"]: row for group in Run(self.dir / out).groups() for row in group}

    def noted(self):
        return [line.split() for line in self.notes.read_text().splitlines()]

    def nothing_is_left(self):
        return not any(
            os.path.exists(path)
            for _, own, left, folder in self.noted()
            for path in (f"/proc/{own}", f"/proc/{left}", folder)
        )

    def test_real_clients_give_the_ids_of_our_own_loop(self):
        keys = ["--set", "tasks.count=2", "--set", "search.size=1", "--set", "sampling.temperature=0"]
        own = self.play(QUICKSTART, *keys, out="own")
        tasks = [
            json.loads(line)
            for line in subprocess.check_output([FOCUS, "tasks", QUICKSTART, "--jsonl"]).splitlines()[:2]
        ]
        job = self.job(way="path", player={"path": str(HERE / "clients.py")}, sampling={"temperature": 0})
        clients = ("openai", "anthropic", "tool-runner", "openai-agents", "langchain")
        (self.dir / "tasks.jsonl").write_text(
            "".join(json.dumps(t | {"id": f"{t['id']} {c}", "client": c}) + "\n" for t in tasks for c in clients)
        )
        rows = self.play(job)
        self.assertEqual(len(rows), 2 * len(clients))
        for name, row in rows.items():
            for column in "token_ids", "loss_mask", "logprobs", "reward", "stop_reason":
                self.assertEqual(row[column], own[name.split()[0]][column], f"{column} of {name}")

    def test_a_command_gets_its_task_and_nothing_else(self):
        code = """
import json, os, sys
from ask import ask
row = json.load(open(sys.argv[2]))
assert row == {"id": "a b", "prompt": "a b", "level": 3, "messages": [{"role": "user", "content": "a b"}]}, row
assert sys.argv[1:] == ["--task=a b", os.environ["FOCUS_TASK"]] and not sys.stdin.read()
assert "MARKER" not in os.environ and not os.listdir()
open(os.environ["NOTES"], "w").write(str(len(ask("first", more=[{"role": "assistant", "content": "x"}, {"role": "user", "content": "2 3"}]) or "")))
"""
        row = self.play(
            self.job(code, ["a b"], player={"command": ["python", "agent.py", "--task={prompt}", "{task}"]})
        )["a b"]
        self.assertEqual(row["reward"], 1 + int(self.notes.read_text()))

    def test_ends_of_a_command(self):
        code = (
            SPAWN
            + """
if prompt == "fails":
    sys.exit("no luck with " + os.environ["OPENAI_API_KEY"])
if prompt == "late":
    time.sleep(600)
if prompt == "killed":
    os.kill(os.getpid(), 9)
while prompt == "endless":
    ask(os.urandom(2).hex())
"""
        )
        job = self.job(
            code,
            ["fails", "killed", "endless"],
            agent={"max_steps": 3, "max_tokens": 200},
            run={"retries": -1},
        )
        rows = self.play(job)
        rows |= self.play(self.job(code, ["late"], player={"timeout": "3s"}), out="late")
        self.assertEqual(
            {name: (row["stop_reason"], row["reward"] is not None) for name, row in rows.items()},
            {
                "fails": ("program_failed", True),
                "late": ("time_limit", True),
                "killed": ("failed", False),
                "endless": ("max_steps", True),
            },
        )
        self.assertIn("exit code 1: no luck with ***", str(rows["fails"]["info"]))
        self.assertTrue(self.nothing_is_left())

    def test_a_program_that_never_asks_stops_the_job(self):
        done = subprocess.run(
            [FOCUS, "run", self.job("import no_such_package", "abcdefgh"), "--out", self.dir / "run"],
            capture_output=True,
            text=True,
            check=False,
        )
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("before its first request: exit code 1: ModuleNotFoundError", done.stderr)

    def test_a_kill_leaves_no_process_and_repeats_no_finished_rollout(self):
        code = (
            SPAWN
            + "while len(open(os.environ['NOTES']).readlines()) == 3 and os.path.exists(os.environ['NOTES'] + '.wait'):\n    time.sleep(0.05)"
        )
        job, wait = self.job(code, search={"size": 4}, run={"concurrency": 1}), self.dir / "notes.wait"
        wait.touch()
        with subprocess.Popen([FOCUS, "run", job, "--out", self.dir / "run", "--quiet"]) as process:
            try:
                wait_until("the third rollout plays", lambda: len(self.noted()) == 3)
            finally:
                process.kill()
        wait_until("no process or folder is left", self.nothing_is_left)
        wait.unlink()
        self.play(job, "--resume")
        self.assertEqual(len(self.noted()), 5)
        self.play(job, out="whole")
        resumed, whole = (
            subprocess.check_output([FOCUS, "verify", self.dir / out], text=True).partition("\ndigest")[2].split()[0]
            for out in ("run", "whole")
        )
        self.assertEqual(resumed, whole)

    def test_ends_of_a_function(self):
        code = """
import asyncio
from ask import ask
async def play(row, base_url, api_key):
    await asyncio.to_thread(ask, "2 3", base_url, api_key)
    await asyncio.sleep(600 if row["id"] == "late" else 0)
    return {"good": len(row["answer"]), "none": None, "text": "five"}[row["id"]]
"""
        run = {"retries": -1, "give_up_after": -1}
        rows = self.play(self.job(code, ["good", "raises"], "path", run=run))
        rows |= self.play(self.job(code, ["late"], "path", {"timeout": "2s"}, run=run), out="late")
        self.assertEqual({name: row["reward"] for name, row in rows.items()}, {"good": 6, "raises": 0, "late": 0})
        self.assertEqual([rows[name]["stop_reason"] for name in ("raises", "late")], ["program_failed", "time_limit"])
        self.assertIn("raise player.timeout", self.output)
        for name in "none", "text":
            command = [FOCUS, "run", self.job(code, [name], "path", run=run), "--out", self.dir / name]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 5, done.stderr)
            self.assertIn("the agent program gave no score", done.stderr)

    def test_one_worker_plays_a_thousand_rollouts_at_once(self):
        code = """
import asyncio
from ask import ask
begun = []
async def play(base_url, api_key):
    begun.append(1)
    while len(begun) < 1000:
        await asyncio.sleep(0.5)
    await asyncio.to_thread(ask, "2 3", base_url, api_key)
    return 1
"""
        self.play(self.job(code, way="path", search={"size": 1000}, run={"concurrency": 1000}, agent={"max_tokens": 1}))
        self.assertEqual([row["reward"] for group in Run(self.dir / "run").groups() for row in group], [1] * 1000)

    def test_rollouts_are_opened_from_outside_and_a_pause_is_not_their_time(self):
        sys.path.insert(0, str(self.dir))
        self.addCleanup(sys.path.pop, 0)
        from ask import ask

        path = self.job(way="outside", player={"timeout": "3s"}, search={"size": 2}, run={"concurrency": 1})
        with ThreadPoolExecutor(1) as threads, Job(path, out=self.dir / "run") as job:
            batch = threads.submit(job.batch, 1)
            for reward in 0.25, 0.75:
                with job.open_rollout(timeout=60) as rollout:
                    if reward == 0.75:
                        job.pause()
                        threading.Timer(4, job.resume).start()
                    ask(rollout.prompt, rollout.base_url, rollout.api_key)
                    rollout.end(reward)
            self.assertRaisesRegex(JobError, "is over", rollout.end, 1)
            rows = list(batch.result().rows())
        self.assertEqual(sorted(row["reward"] for row in rows), [0.25, 0.75])
        self.assertEqual(len(list(pack(rows, max_tokens=4096))), 1)

    def test_an_exception_from_outside_follows_the_rules_of_a_function(self):
        class SearchIsDown(ConnectionError):
            pass

        def throw(error):
            raise error

        def unreachable(_):
            with socket.socket() as closed:
                closed.bind(("127.0.0.1", 0))
                urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                    f"http://127.0.0.1:{closed.getsockname()[1]}"
                )

        def lacking(_):
            import no_such_package  # noqa: F401

        quoted = f"failed:\nTraceback (most recent call last):\n  File \"{__file__}\", line 1, in f\n    import x\nModuleNotFoundError: No module named 'x'"
        # A rollout that is not scored gets 1 in its next try.
        cases = {
            "a connection error": (unreachable, 1),
            "a subclass in a group": (lambda _: throw(ExceptionGroup("tools", [SearchIsDown()])), 1),
            "retry": (lambda rollout: rollout.end(0.25, retry=True), 1),
            "the words of an outage": (lambda _: throw(ValueError("connection refused")), 0),
            "a quoted traceback": (lambda _: throw(RuntimeError(quoted)), 0),
            "an import of the model's code": (lambda _: exec("import no_such_package"), 0),  # noqa: S102
            "an output that is no JSON": (lambda rollout: rollout.end(0.5, output={(1, 2): 3}), 0.5),
            "a dict": (lambda rollout: rollout.end({"score": 0.75, "output": "Rome"}), 0.75),
        }
        ask = runpy.run_path("ask.py")["ask"]

        def play(end):
            rollout = job.open_rollout(timeout=60)
            ask(rollout.prompt, rollout.base_url, rollout.api_key)
            with contextlib.suppress(Exception), rollout:
                end(rollout)

        with (
            ThreadPoolExecutor(1) as threads,
            Job(
                self.job(way="outside", agent={"max_tokens": 1}, run={"give_up_after": -1}), out=self.dir / "run"
            ) as job,
        ):
            for name, (end, want) in cases.items():
                group = threads.submit(job.play, [{"prompt": name}])
                play(end)
                if want == 1:
                    play(lambda rollout: rollout.end(1))
                self.assertEqual([row["reward"] for row in group.result().rows()], [want], name)
            group = threads.submit(job.play, [{"prompt": "a missing package"}])
            play(lacking)
            self.assertRaisesRegex(JobError, "Install the package", group.result)
        for value in "0.5", float("nan"):
            file = self.job(way="outside", agent={"max_tokens": 1})
            with ThreadPoolExecutor(1) as threads, Job(file, out=self.dir / f"run-{value}") as job:
                group = threads.submit(job.play, [{"prompt": "no score"}])
                play(lambda rollout, value=value: rollout.end(value))
                self.assertRaisesRegex(JobError, "the agent program gave no score", group.result)

    def test_a_reward_reads_a_pydantic_model_of_a_function_and_from_outside(self):
        code = """
import pydantic
from ask import ask
class City(pydantic.BaseModel):
    name: str
async def play(prompt, base_url, api_key):
    ask(prompt, base_url, api_key)
    return City(name="Rome")
"""
        (self.dir / "city.py").write_text(
            "import json\ndef score(response, output):\n    return len(json.loads(output)['name'])"
        )
        self.assertEqual(self.play(self.job(code, way="path", reward="city.py"))["a"]["reward"], 4)

        sys.path.insert(0, str(self.dir))
        self.addCleanup(sys.path.pop, 0)
        agent = {}
        exec(code, agent)  # noqa: S102 (the same agent)
        with (
            ThreadPoolExecutor(1) as threads,
            Job(self.job(way="outside", reward="city.py"), out=self.dir / "outside") as job,
        ):
            batch = threads.submit(job.batch, 1)
            with job.open_rollout(timeout=60) as rollout:
                agent["ask"](rollout.prompt, rollout.base_url, rollout.api_key)
                rollout.end(agent["City"](name="Paris"))
            self.assertEqual([row["reward"] for row in batch.result().rows()], [5])

    def test_a_mixture_on_a_worker_and_its_evaluation(self):
        mix = [{"name": "ours", "player": "agent"}, {"name": "theirs"}]
        path = self.job("from ask import ask\nask('2 3')", mix=mix, search={"size": 2})
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        with Job(path, out=self.dir / "run", listen=address) as job:
            worker = self.enterContext(
                subprocess.Popen([FOCUS, "work", f"nats://{address}", "--dir", self.dir / "worker"], cwd="/")
            )
            self.addCleanup(worker.kill)
            rows = list(job.batch(2, timeout=120).rows())
        self.assertEqual(
            sorted((row["source"], row["reward"] >= 1) for row in rows), [("ours", True)] * 2 + [("theirs", True)] * 2
        )
        report = json.loads(subprocess.check_output([FOCUS, "eval", path, "--json", "--quiet"]))
        self.assertEqual(report["results"][0]["success"]["value"], 1)
