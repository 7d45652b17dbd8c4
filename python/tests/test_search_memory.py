"""The parameters `state` and `shared` of a search in Python."""

import contextlib
import json
import os
import pathlib
import re
import socket
import subprocess
import tempfile
import unittest
import unittest.mock

from focus_rollouts import Job, JobError, Run, info, play
from focus_rollouts._running import _program
from focus_rollouts.plugins._starts import Starts

TASKS = 20
ROWS = [{"id": str(n), "prompt": f"Tell me about {n}."} for n in range(TASKS)]
JOB = {
    "tasks": {"path": "tasks.jsonl", "epochs": 4},
    "reward": "reward.py",
    "search": "own.py",
    "credit": "own.py",
    "policy": "tinylm",
    "sampling": {"temperature": 2},
    "agent": {"max_tokens": 4},
    "python": {"workers": 1},
    # Also in the check at the start, the estimator finds what the search has written.
    "warnings": {"rehearsal-failed": "error"},
}
# The size of a group depends on both memories, so the digest shows a wrong one.
OWN = """
import os, signal

planned_rollouts = 3

async def search(t, state, shared):
    if shared["groups"] == float(os.environ.get("KILL_AT", -1)):
        with open("pid") as file:
            os.kill(int(file.read()), signal.SIGKILL)
    shared.add("groups", 1)
    state["saw"] = [state.get("total", 0), shared["groups"], shared["trail"]]
    paths = await t.expand([t.root] * (2 + int(sum(state["saw"])) % 3))
    shared.add("trail", sum(path[-1].reward for path in paths), keep=0.5)

def advantages(rollouts, state):
    state["total"] = state["saw"][0] + sum(r.reward for r in rollouts)
    return [r.reward for r in rollouts]
"""


def groups_of(rows):
    """Returns the task, the sum of the rewards and what the search has seen, for each group in the order of the rows."""
    groups = {}
    for row in rows:
        group = groups.setdefault(row["tree_id"], {"task": int(row["task_id"]), "sum": 0, "size": 0})
        group["sum"] += row["reward"]
        group["size"] += 1
        group["epoch"] = info(row)["task"].get("draw", 0)
        if "credit_state" in info(row):
            group["saw"] = json.loads(info(row)["credit_state"])["0"]["saw"]
    return list(groups.values())


class SearchMemoryTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        pathlib.Path("tasks.jsonl").write_text("\n".join(map(json.dumps, ROWS)))
        pathlib.Path("reward.py").write_text("def score(response):\n    return sum(response.encode()) % 16\n")
        pathlib.Path("own.py").write_text(OWN)

    def assert_seen(self, groups, visible):
        """Computes from the rewards what each group must have seen. `visible(i)` counts the groups that group i sees."""
        for i, group in enumerate(groups):
            trail = 0
            for earlier in groups[: visible(i)]:
                trail = 0.5 * trail + earlier["sum"]
            total = sum(earlier["sum"] for earlier in groups[:i] if earlier["task"] == group["task"])
            self.assertEqual(group["saw"], [total, visible(i), trail], f"group {i}")
            self.assertEqual(group["size"], 2 + int(total + visible(i) + trail) % 3)

    def workers(self, count):
        """Starts workers, and returns the address at which they look for their job."""
        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        for n in range(count):
            command = [_program.find(None), "work", f"nats://{address}", "--dir", f"w{n}"]
            self.addCleanup(self.enterContext(subprocess.Popen(command, stderr=subprocess.DEVNULL)).kill)
        return address

    def digest(self, *flags):
        command = [_program.find(None), "run", "job.yaml", "--json", *flags]
        return json.loads(subprocess.check_output(command, stderr=subprocess.DEVNULL))["verified"]["digest"]

    def test_a_batch_job_has_one_digest_after_a_kill_and_on_workers(self):
        pathlib.Path("job.yaml").write_text(json.dumps(JOB))
        want = self.digest("--out", "plain", "--set", "run.concurrency=1")
        groups = sorted(groups_of(Run("plain").rows()), key=lambda group: (group["epoch"], group["task"]))
        self.assertEqual(len(groups), 4 * TASKS)
        self.assert_seen(groups, lambda i: max(0, i - 31))

        # The shell notes its process id, which focus then has.
        command = ["sh", "-c", 'echo $$ > pid; exec "$0" run job.yaml --out killed', _program.find(None)]
        killed = subprocess.run(command, env=os.environ | {"KILL_AT": "30"}, capture_output=True, check=False)
        self.assertEqual(killed.returncode, -9)
        self.assertEqual(self.digest("--out", "killed", "--resume"), want)
        self.assertEqual(self.digest("--out", "spread", "--listen", self.workers(2)), want)

    def test_a_training_goes_back_to_its_checkpoint(self):
        with Job(JOB, listen=self.workers(1)) as job:
            first = groups_of([*job.batch(15).rows(), *job.batch(15).rows()])
            saved = json.loads(json.dumps(job.state_dict()))
            self.assert_seen(first + groups_of(job.batch(15).rows()), lambda i: i // 15 * 15)
            job.load_state_dict(saved)
            self.assert_seen(first + groups_of(job.batch(15).rows()), lambda i: i // 15 * 15)
        with Job(JOB, state=saved) as job:
            self.assert_seen(first + groups_of(job.batch(15).rows()), lambda i: i // 15 * 15)

    def test_a_trainer_with_its_own_rows_keeps_the_memory_in_a_file(self):
        groups = []
        for version in range(2):
            with Job(JOB) as job:
                self.assertTrue(job.describe()["search_remembers"])
                file = Starts("out")
                file.restore(job, 2 * version)
                for step in range(2):
                    groups += groups_of(job.play([ROWS[3], ROWS[1], ROWS[3]]).rows())
                    file.save(job.state_dict(), 2 * version + step)
        self.assert_seen(groups, lambda i: i // 3 * 3)

    def test_a_parameter_with_a_value_stays_an_option(self):
        async def search(t, state, shared=2):
            await t.expand([t.root] * (state + shared))

        job = JOB | {"search": {"path": search, "args": {"state": 1}}, "credit": "rloo", "tasks": "tasks.jsonl"}
        rows = list(play(job, quiet=True).rows())
        self.assertEqual(len(rows), 3 * TASKS)
        self.assertFalse(any(info(row).keys() & {"credit_state", "shared_additions"} for row in rows))

    def test_a_search_that_its_budget_ends_shares_its_state_with_the_first_term_that_has_one(self):
        class Endless:
            async def search(self, t, shared, state):
                assert dict(shared) == {} and "n" not in shared and shared.get("n") == 0.0
                while True:
                    state["rounds"] = state.get("rounds", 0) + 1
                    shared.add("n", state["rounds"])
                    await t.expand([t.root])

        def rounds(rollouts, state):
            return [state.get("rounds", 100)] * len(rollouts)

        def zeros(rollouts):
            return [0] * len(rollouts)

        terms = [{"method": {"kind": "python", "path": one}} for one in (zeros, rounds, rounds)]
        job = JOB | {
            "search": {"path": Endless(), "budget": {"leaves": 2}},
            "credit": {"kind": "combine", "terms": terms},
            "tasks": {"path": "tasks.jsonl", "count": 1, "epochs": 2},
        }
        rows = list(play(job, quiet=True).rows())
        self.assertEqual([row["advantages"][-1] for row in rows], [103, 103, 106, 106])
        self.assertEqual([one["amount"] for one in info(rows[2])["shared_additions"]], [4, 5, 6])

    def test_a_group_whose_estimator_fails_writes_nothing(self):
        async def search(t, state, shared):
            state["n"] = state.get("n", 0) + 1
            shared.add("n", 1)
            await t.expand([t.root] * 2)

        def advantages(rollouts):
            return [1 / (rollouts[0].row["prompt"] != ROWS[1]["prompt"])] * len(rollouts)

        with Job(JOB | {"search": search, "credit": advantages}, warnings={"credit-broke": "show"}) as job:
            job.play(ROWS[:3])
            state = job.state_dict()
        self.assertEqual((state["shared"], sorted(state["credit_states"])), ({"n": 2}, ["0", "2"]))

    def test_a_wrong_use_is_refused_at_the_start(self):
        pathlib.Path("job.yaml").write_text(json.dumps(JOB | {"credit": "rloo"}))
        for line, text in {
            "shared.add('n', float('nan'))": "amount is nan, and must be a finite number",
            "shared.add('n', '1')": "amount is '1', and must be a number",
            "shared.add('n', 1, keep=2)": "keep is 2.0, and must be from 0 to 1",
            "shared.add('é' * 65, 1)": "a text of at most 128 bytes",
            "shared[3]": "`shared` has texts as names",
            "shared['n'] += 1": "`shared` is read-only",
            "[shared.add(str(n), 1) for n in range(1025)]": "'1024' is a new name, and there are already 1024",
            "[shared.add('n', 1) for n in range(4097)]": "may add 4096 times",
            "state['root'] = t.root": "`state` must be JSON",
        }.items():
            code = f"async def search(t, state, shared):\n    {line}\n    await t.expand([t.root])\n"
            pathlib.Path("own.py").write_text(code)
            with self.subTest(line), self.assertRaisesRegex(JobError, f"(?s)check at the start.*{re.escape(text)}"):
                play("job.yaml", quiet=True)
