"""A context manager folds the history of programs that never compact."""

import contextlib
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
import unittest.mock
from concurrent.futures import ThreadPoolExecutor

import book
import token_script
from focus_rollouts import Job, JobError, Run
from waiting import wait_until

FOCUS, HERE = os.environ["FOCUS"], pathlib.Path(__file__).resolve().parent
ASK = "WRITE NOTES"
SUMMARIZE = {"kind": "summarize", "max_prompt_tokens": 3000, "instruction": ASK, "in_place": True}
COMMAND = {"kind": "program", "command": ["python", "book.py"]}
MANAGER = f"""
from focus_rollouts.context import PromptTokens
trigger = PromptTokens(3000)
async def compact(c):
    c.state["folds"] = c.state.get("folds", 0) + 1
    notes = await c.ask(c.messages + [{{"role": "user", "content": "{ASK}"}}])
    return c.seed + [{{"role": "user", "content": f"Fold {{c.state['folds']}}, turn {{c.turn}}: {{notes}}"}}] + c.last_turns(1)
"""
REWARD = """
from focus_rollouts import Episode
def score(episode: Episode):
    pages = sum(str(message.get("content")).startswith("Page") for message in episode.messages)
    return pages + 100 * len(episode.notes) + 1000 * (episode.answer == "In the shed.")
"""


def digest(run):
    return subprocess.check_output([FOCUS, "verify", run], text=True).partition("\ndigest")[2].split()[0]


class FoldsTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.chdir(self.dir))
        for name in ("book.py", "readers.py"):
            shutil.copy(HERE / name, self.dir)
        pathlib.Path("manager.py").write_text(MANAGER)
        pathlib.Path("score.py").write_text(REWARD)
        self.prompts = []
        self.before_notes = lambda: None
        self.policy = self.enterContext(token_script.policy(self.reply_to))

    def reply_to(self, prompt):
        self.prompts.append(prompt)
        if ASK in prompt:
            self.before_notes()
            return "No key so far."
        return "In the shed." if "shed" in prompt else '<tool_call>\n{"name": "read", "arguments": {}}\n</tool_call>'

    def job(self, ids=("a",), **keys):
        pathlib.Path("tasks.jsonl").write_text(
            "".join(json.dumps({"id": i, "prompt": "Find the key."}) + "\n" for i in ids)
        )
        job = {"tasks": "tasks.jsonl", "policy": self.policy, "reward": "score.py", "search": {"size": 1}}
        job["python"] = {"workers": 1, "interpreter": sys.executable}
        pathlib.Path("job.yaml").write_text(json.dumps(job | keys))
        return "job.yaml"

    def play(self, job, *flags, out="run"):
        done = subprocess.run([FOCUS, "run", job, "--out", out, *flags], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return list(Run(out).rows())

    def test_frameworks_in_their_default_settings_finish_with_trained_notes(self):
        clients = ("openai-agents", "langchain", "anthropic")
        rows = self.play(self.job(clients, player={"kind": "program", "path": "readers.py"}, context=SUMMARIZE))
        for client in clients:
            own = [row for row in rows if row["task_id"] == client]
            notes = [(row, turn) for row in own for turn in json.loads(row["info"])["turns"] if "fold" in turn]
            self.assertGreaterEqual(len(notes), 2, client)
            self.assertEqual({row["reward"] for row in own}, {1000 + 100 * len(notes) + book.PAGES}, client)
            self.assertTrue(all(row["valid"] and row["loss_mask"][turn["at"]] for row, turn in notes), client)

    def test_a_command_gets_the_rows_and_rewards_of_the_own_loop_under_a_manager_in_python(self):
        def without_tools(row):
            return token_script.tokens.decode(row["token_ids"]).partition("Find the key.")[2], row["reward"]

        manager = {"path": "manager.py", "no_step": True, "trigger": {"kind": "turns", "every": 3}}
        want = self.play(self.job(env={"path": "book.py", "name": "Book"}, context=manager), out="own")
        got = self.play(self.job(player=COMMAND, context=manager))
        self.assertEqual(list(map(without_tools, got)), list(map(without_tools, want)))
        self.assertIn("Fold 3, turn 9", without_tools(got[3])[0])

    def test_a_kill_during_a_fold_resumes_to_the_undisturbed_digest(self):
        job = self.job(player=COMMAND, context="manager.py", search={"size": 2}, run={"concurrency": 1})
        self.play(job, out="whole")
        self.check_kill_in_last_fold(job)

    def test_a_twin_folds_as_its_parent_did_also_after_a_kill(self):
        manager = {"path": "manager.py", "trigger": {"kind": "turns", "every": 3}}
        pairs = {"kind": "pairs", "roots": 2, "steps": 6}
        job = self.job(player=COMMAND, context=manager, search=pairs, run={"concurrency": 1})
        rollouts = {}
        for row in self.play(job, out="whole"):
            rollouts.setdefault(row["rollout_id"], []).append(list(row["token_ids"]))
        first, *others = rollouts.values()
        self.assertEqual(others, [first] * 3)
        self.assertIn("Fold 3, turn 9", token_script.tokens.decode(first[3]))
        folds = len(first) - 1
        self.assertEqual(sum(ASK in prompt for prompt in self.prompts), 4 * folds - 2, "a pair shares its first fold")
        self.check_kill_in_last_fold(job)

    def check_kill_in_last_fold(self, job):
        """The job has just been played into the folder `whole`."""
        folds = sum(ASK in prompt for prompt in self.prompts)
        self.prompts.clear()
        reached, killed = threading.Event(), threading.Event()

        def hang_in_last_fold():
            # By then the log has the other rollouts, and the earlier notes of this one.
            if sum(ASK in prompt for prompt in self.prompts) == folds:
                reached.set()
                killed.wait()

        self.before_notes = hang_in_last_fold
        with subprocess.Popen([FOCUS, "run", job, "--out", "run", "--quiet"]) as process:
            try:
                wait_until("the last fold has begun", reached.is_set)
            finally:
                process.kill()
                killed.set()
        self.assertEqual(self.play(job, "--resume")[-1]["reward"] % 100, book.PAGES)
        self.assertEqual(digest("run"), digest("whole"))
        episodes = [[(e.messages, e.notes) for e in Run(out).episodes()] for out in ("run", "whole")]
        self.assertEqual(*episodes)

    def test_rollouts_from_outside_and_on_a_worker_are_folded(self):
        path = self.job(player={"kind": "program"}, context="manager.py")
        with ThreadPoolExecutor(1) as threads, Job(path, out="outside") as job:
            batch = threads.submit(job.batch, 1)
            with job.open_rollout(timeout=60) as rollout:
                book.read_all(rollout.prompt, rollout.base_url, rollout.api_key)
                rollout.end()
            want = [(list(row["token_ids"]), row["reward"]) for row in batch.result().rows()]
        self.assertGreater(want[-1][1], 1100)
        if not os.environ.get("FOCUS_ALL_CASES"):
            return  # the stage `pairs` has folded programs on workers too

        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="a secret of this test"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        worker = self.enterContext(subprocess.Popen([FOCUS, "work", f"nats://{address}", "--dir", self.dir / "worker"]))
        self.addCleanup(worker.kill)
        with Job(self.job(player=COMMAND, context="manager.py"), out="run", listen=address) as job:
            self.assertEqual([(list(row["token_ids"]), row["reward"]) for row in job.batch(1).rows()], want)

    def test_rollouts_from_outside_cannot_have_twins(self):
        path = self.job(player={"kind": "program"}, search={"kind": "pairs", "steps": 2})
        self.assertRaisesRegex(JobError, "must be able to start the program again", Job, path, out="outside")

    def test_a_manager_that_writes_or_acts_is_refused_at_the_start(self):
        for line, refusal in {
            "c.write('Wait,')": "cannot write into them",
            "await c.ask(c.messages, tools=True)": "cannot call them",
        }.items():
            pathlib.Path("manager.py").write_text(f"async def compact(c):\n    {line}")
            command = [FOCUS, "run", self.job(player=COMMAND, context="manager.py"), "--out", "refused"]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            self.assertIn(refusal, done.stderr)
            self.assertFalse([prompt for prompt in self.prompts if "Find the key." in prompt])
