"""The state of a credit in Python, and its advantages for single tokens."""

import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import unittest
import unittest.mock

from focus_rollouts import Job, JobError, info, play
from focus_rollouts._running import _program

ROWS = [{"prompt": f"Tell me about {n}."} for n in range(2)]
JOB = {
    "tasks": {"path": "tasks.jsonl", "epochs": 5},
    "reward": "reward.py",
    "credit": "spo.py",
    "policy": "tinylm",
    "sampling": {"temperature": 2},
    "search": {"size": 1},
    "agent": {"max_tokens": 4},
    "python": {"workers": 2},
}
SPO = """
def advantages(rollouts, state):
    baseline = state.get("baseline", 0.5)
    state["baseline"] = (baseline + rollouts[0].reward) / 2
    return [r.reward - baseline for r in rollouts]
"""


def interrupted(rollouts, state):
    """Is SPO, with a Ctrl-C in the third group of a task."""
    state["groups"] = state.get("groups", 0) + 1
    if state["groups"] == 3 and os.environ.pop("INTERRUPT", ""):
        signal.raise_signal(signal.SIGINT)
    baseline = state.get("baseline", 0.5)
    state["baseline"] = (baseline + rollouts[0].reward) / 2
    return [r.reward - baseline for r in rollouts]


class CreditTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        pathlib.Path("tasks.jsonl").write_text("\n".join(map(json.dumps, ROWS)))
        pathlib.Path("reward.py").write_text("def score(response):\n    return sum(response.encode()) % 16\n")
        pathlib.Path("spo.py").write_text(SPO)

    def assert_spo(self, rows, count):
        rows = sorted(rows, key=lambda row: info(row)["task"].get("draw", 0))
        self.assertEqual(len(rows), count)
        baselines = {}
        for row in rows:
            baseline = baselines.get(row["task_id"], 0.5)
            self.assertEqual(row["advantages"][-1], row["reward"] - baseline)
            baselines[row["task_id"]] = (baseline + row["reward"]) / 2
        self.assertEqual(len(baselines), len(ROWS))

    def test_a_resume_restores_the_state(self):
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        with unittest.mock.patch.dict(os.environ, INTERRUPT="1"), self.assertRaises(KeyboardInterrupt):
            play(JOB | {"credit": interrupted}, out="run", quiet=True)
        self.assert_spo(play(JOB | {"credit": interrupted}, out="run", quiet=True).rows(), 10)

    def test_a_checkpoint_has_the_state_of_the_delivered_groups(self):
        with Job(JOB, max_staleness=1) as job:
            released = job.state_dict()
            self.assertNotIn("credit_states", released)
            first = list(job.batch(3).rows())
            saved = json.loads(json.dumps(job.state_dict()))
            self.assert_spo([*first, *job.batch(3).rows()], 6)
            job.load_state_dict(released)
            self.assert_spo(job.batch(10).rows(), 10)
            with self.assertRaisesRegex(
                JobError, "the advantage estimator's state of .* pass what state_dict returned"
            ):
                job.load_state_dict(saved | {"credit_states": {"a": "[]"}})
        with Job(JOB, state=saved) as job:
            self.assert_spo([*first, *job.batch(7).rows()], 10)

    def test_the_state_reaches_a_worker_with_the_rows_of_a_trainer(self):
        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        worker = self.enterContext(subprocess.Popen([_program.find(None), "work", f"nats://{address}", "--dir", "w"]))
        self.addCleanup(worker.kill)
        with Job(JOB, listen=address) as job:
            self.assert_spo([*job.play(ROWS * 2, timeout=600).rows(), *job.play(ROWS[::-1]).rows()], 6)

    def test_terms_have_their_weights_for_tokens_and_their_own_states(self):
        def by_token(rollouts, state):
            state["n"] = state.get("n", 0) + 1
            return [
                [[state["n"] * (i - (t.tokens - 1) / 2) for i in range(t.tokens)] for t in r.turns] for r in rollouts
            ]

        terms = [{"weight": weight, "method": {"kind": "python", "path": by_token}} for weight in (3, -1)]
        credit = {"kind": "combine", "terms": terms, "drop_zero_spread": True}
        job = JOB | {"credit": credit, "search": {"size": 2}, "reward": lambda response: 1}
        rows = [row for row in play(job, quiet=True).rows() if sum(row["sampled_mask"]) == 4]
        self.assertTrue(rows)
        for row in rows:
            n = info(row)["task"].get("draw", 0) + 1
            self.assertEqual(list(row["advantages"][-4:]), [-3 * n, -n, n, 3 * n])

    def test_stale_groups_leave_no_state(self):
        def count(rollouts, state):
            state["n"] = state.get("n", 0) + 1
            return [state["n"]] * len(rollouts)

        counts, stale = {}, 0
        with Job(JOB | {"credit": count}, max_staleness=1) as job:
            for step in range(4):
                batch = job.batch(2)
                stale += batch.metrics["dropped/stale"]
                for row in batch.rows():
                    counts[row["task_id"]] = counts.get(row["task_id"], 0) + 1
                    self.assertEqual(row["advantages"][-1], counts[row["task_id"]])
                for version in (2 * step + 1, 2 * step + 2):
                    with job.paused(version=version):
                        pass
        self.assertGreater(stale, 0)

    def test_hinted_branches_change_neither_the_rewards_of_others_nor_the_state(self):
        async def search(t):
            for size, begin in ((2, ""), (1, "A"), (2, "A"), (4, "B")):
                await t.expand([t.root] * size, begin=begin)

        def size(completions):
            return [len(completions)] * len(completions)

        def total(rollouts, state):
            state["sum"] = state.get("sum", 0) + rollouts[0].reward
            return [state["sum"]] * len(rollouts)

        run = play(JOB | {"search": search, "reward": size, "credit": total}, set=["tasks.epochs=2"], quiet=True)
        got = {(info(row)["task"].get("draw", 0), row["reward"], row["advantages"][-1]) for row in run.rows()}
        self.assertEqual(got, {(draw, n, 2 * draw + n) for draw in (0, 1) for n in (2, 3, 4)})

    def test_a_lost_hint_and_an_unfinished_answer_warn_and_cost_no_reward(self):
        async def search(t):
            [path] = await t.expand([t.root])
            await t.expand(path[-1:], say=[{"role": "user", "content": "Try again."}])
            return t.root

        self.assert_spo(play(JOB | {"search": search}, out="run", quiet=True).rows(), 10)
        warned = pathlib.Path("run/warnings.json").read_text()
        self.assertRegex(warned, r"test_credit.py:\d+: t.expand gives no `begin` or `say` .* node.parent")
        self.assertIn("returned a node that is not `done`", warned)

    def test_refusals(self):
        for text, line in {
            "use texts as its keys": "state[1] = 2; return [0]",
            "must be JSON.*set": "state['a'] = {1}; return [0]",
            "may have 65536": "state['a'] = 'a' * 70000; return [0]",
            "None for a token": "return [[[[None] * rollouts[0].turns[0].tokens]]]",
            r"a list of 99 for the 1 segments .* which has \d tokens": "return [[[0] * 99]]",
        }.items():
            pathlib.Path("spo.py").write_text(f"def advantages(rollouts, state):\n    {line}\n")
            with self.subTest(text), self.assertRaisesRegex(JobError, text):
                play(JOB, set=["tasks.epochs=1", "python.workers=1"], quiet=True)
