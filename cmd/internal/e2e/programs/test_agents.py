"""Agents with their own scores, and the main conversation, through the built program and `Job`."""

import contextlib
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
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from focus_rollouts import Job, JobError, Run, filled, info, trainers
from focus_rollouts.plugins._samples import agents_differ, scored
from waiting import wait_until

FOCUS, EXAMPLES = os.environ["FOCUS"], pathlib.Path(__file__).resolve().parents[4] / "examples/programs"
PLAYERS = """
import asyncio, json, os, urllib.request
def ask(url, key, agent, text):
    body = json.dumps({"messages": [{"role": "user", "content": text}]}).encode()
    request = urllib.request.Request(url + "/chat/completions", body, {"Authorization": "Bearer " + key, "X-Focus-Agent": agent})
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()
async def play(base_url, api_key):
    await asyncio.to_thread(ask, base_url, api_key, "solver", "2 3")
    await asyncio.to_thread(ask, base_url, api_key, "judge", "2 3 is the task. Grade the reply.")
    return {"agents": {"solver": 10, "judge": 20}, "output": "Rome"}
"""
LENGTH = "def score(response, output):\n    return len(output)"


class AgentsTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.chdir(self.dir))
        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_PYTHON=sys.executable))

    def job(self, score="", **keys):
        (self.dir / "players.py").write_text(PLAYERS)
        (self.dir / "score.py").write_text(score)
        (self.dir / "tasks.jsonl").write_text('{"prompt": "2 3", "answer": "5"}')
        job = {
            "tasks": "tasks.jsonl",
            "policy": "tinylm",
            "search": {"size": 2},
            "agent": {"max_tokens": 8},
            "python": {"workers": 1},
        }
        (self.dir / "job.yaml").write_text(
            json.dumps(job | {"player": {"kind": "program", "path": "players.py"}} | keys)
        )
        return "job.yaml"

    def focus(self, *arguments):
        done = subprocess.run([FOCUS, *arguments], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_the_advantages_of_the_game_equal_the_formula(self):
        output = self.focus(
            "run", EXAMPLES / "rally.yaml", "--out", "run", "--set", "search.size=24", "--set", "python.workers=1"
        )
        self.assertIn('"o": mean reward', output)
        self.assertNotIn("the main one", output)
        groups, trained, lengths = list(Run("run").groups()), set(), set()
        for group in groups:
            # The game is played again from the messages: who misses first loses.
            moves = {}
            for row in group:
                *_, asked, said = json.loads(row["messages"])
                ball, step, target = map(int, asked["content"].split())
                right = [f"{ball}+{step}", f"{step}+{ball}"] if target > ball else [f"{ball}-{step}"]
                moves.setdefault(row["rollout_id"], []).append((row["agent"], said["content"].strip() in right))
            rewards = {"x": {}, "o": {}}
            for rollout, strokes in moves.items():
                lengths.add(len(strokes))
                losers = [agent for agent, hit in strokes if not hit]
                for agent, _ in strokes:
                    rewards[agent][rollout] = float(agent not in losers) if losers else 0.5
            for row in group:
                own, all_ = rewards[row["agent"]][row["rollout_id"]], list(rewards[row["agent"]].values())
                want = own - (sum(all_) - own) / (len(all_) - 1) if len(all_) > 1 else 0
                self.assertEqual((row["reward"], info(row)["agent"]), (own, row["agent"]))
                for advantage, weight, mask in zip(row["advantages"], row["weights"], row["loss_mask"], strict=True):
                    self.assertAlmostEqual(advantage * weight, want * mask, places=5)
                trained |= {row["agent"]} if want else set()
        self.assertEqual(trained, {"x", "o"})
        self.assertLessEqual({1, 2, 3}, lengths, "a game without o, and one with two rows of x")

        group = max(groups, key=len)
        self.assertRegex(self.focus("inspect", "run", group[0]["rollout_id"]), r'agent "x"\n    reward [01]')
        self.focus("verify", "run")
        for convert in (
            trainers.trl,
            trainers.skyrl,
            lambda rows: trainers.verl_session(rows, 0, 0),
            lambda rows: trainers.slime(rows[0]),
            lambda rows: filled(rows, 24),
        ):
            with unittest.mock.patch.dict(sys.modules, {"skyrl.train.generators.base": unittest.mock.Mock()}):
                self.assertRaisesRegex(ValueError, "their own scores", convert, group)
        rollouts = scored(group)
        self.assertEqual(
            [s.advantages.tolist() for rows in rollouts for s in rows],
            [row["advantages"][row["prompt_len"] :] for row in group],
        )
        self.assertEqual(
            [rows[0].reward for rows in rollouts], [info(row)["rollout_reward"] for row in group if row["is_last_row"]]
        )
        self.assertTrue(agents_differ(rollouts))
        self.assertFalse(agents_differ(rollouts[:1] * 2))

    def test_a_reward_reads_and_scores_each_agent(self):
        score = 'def score(agents):\n    return {"agents": {name: len(messages[0]["content"]) for name, messages in agents.items()}, "seen": len(agents)}'
        job = self.job(score, reward=["env", {"path": "score.py", "weight": 0.5}])
        self.assertEqual(
            len(re.findall("warning: .*could be the main one. The program", self.focus("run", job, "--out", "run"))), 1
        )
        rows = list(Run("run").rows())
        self.assertEqual(
            [(row["agent"], row["reward"]) for row in rows], [("judge", 20 + 33 / 2), ("solver", 10 + 3 / 2)] * 2
        )
        self.assertEqual(info(rows[0])["rewards"][1]["extra"], {"seen": 2})

    def worker(self):
        """Starts a worker, and returns the address at which it looks for its job."""
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        self.enterContext(unittest.mock.patch.dict(os.environ, FOCUS_QUEUE_TOKEN="token-of-the-test"))
        worker = self.enterContext(subprocess.Popen([FOCUS, "work", f"nats://{address}", "--dir", "worker"]))
        self.addCleanup(worker.kill)
        return address

    def test_a_worker_reports_the_agents_the_output_and_an_uncertain_main_conversation(self):
        with Job(self.job(LENGTH, reward=["env", "score.py"]), out="run", listen=self.worker()) as job:
            batch = job.batch(1, timeout=120)
        self.assertEqual(
            [
                batch.metrics[name]
                for name in ("agents/solver/reward", "agents/judge/reward", "reward/mean", "main/uncertain")
            ],
            [14, 24, 19, 2],
        )
        self.assertEqual([info(row)["volatile"]["output"] for row in batch.rows() if row["is_last_row"]], ["Rome"] * 2)

    def test_refusals_on_a_worker_stop_the_job(self):
        path = self.job(search={"size": 1})
        (self.dir / "players.py").write_text(PLAYERS.replace('{"messages":', '{"trace_id": 1, "messages":'))
        (self.dir / "tasks.jsonl").write_text("".join(f'{{"prompt": "{i}"}}\n' for i in range(100)))
        with (
            self.assertRaisesRegex(JobError, "focus refused a request.*trace_id"),
            Job(path, out="run", listen=self.worker()) as job,
        ):
            job.batch(1, timeout=120)

    def test_a_resume_after_a_kill_has_the_output_and_the_scores_of_the_log(self):
        path = self.job(LENGTH, reward=["env", "score.py"], run={"concurrency": 1}, search={"size": 3})
        # The third rollout waits for the kill. After it, the program has other results.
        count = "    open('plays', 'a').write('.')\n    await asyncio.sleep(600 * (os.path.getsize('plays') == 3))\n"
        later = "    if os.path.getsize('plays') > 3:\n        return {'agents': {'solver': 1, 'judge': 23}, 'output': 'Paris'}\n"
        plays = self.dir / "plays"
        plays.touch()
        (self.dir / "players.py").write_text(
            PLAYERS.replace("    return {", (count + later).replace("'plays'", repr(str(plays))) + "    return {")
        )
        with subprocess.Popen([FOCUS, "run", path, "--out", "run", "--quiet"]) as process:
            wait_until("the third rollout plays", lambda: plays.stat().st_size >= 3 or process.poll() is not None)
            process.kill()
        self.focus("run", path, "--out", "run", "--resume")
        self.assertEqual(plays.read_text(), "....")
        found = sorted((row["agent"], row["reward"], round(row["advantages"][-1], 2)) for row in Run("run").rows())
        self.assertEqual(
            found, [("judge", 24, -2)] * 2 + [("judge", 28, 4), ("solver", 6, -8)] + [("solver", 14, 4)] * 2
        )

    def test_a_rollout_from_outside_scores_its_agents(self):
        player = {"kind": "program", "main": "x", "models": {"x": "policy", "o": "policy"}}
        path = self.job(player=player, run={"retries": 0})

        def play(out, *ends):
            with Job(path, out=out) as job, ThreadPoolExecutor(1) as threads:
                batch = threads.submit(job.batch, 1, timeout=120)
                for end in ends:
                    with job.open_rollout(timeout=60) as rollout:
                        url = rollout.base_url + "/chat/completions"
                        for name in "xo":
                            body = json.dumps({"model": name, "messages": rollout.messages}).encode()
                            request = urllib.request.Request(url, body, {"Authorization": "Bearer " + rollout.api_key})
                            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()
                        rollout.end(**end)
                return batch.result()

        both = {"agents": {"x": 1, "o": 0}}
        batch = play("run", both, {"reward": {"reward": 3, "agents": {"x": 2}}})
        self.assertEqual(
            sorted((row["agent"], row["reward"]) for row in batch.rows()), [("o", 0), ("o", 3), ("x", 1), ("x", 2)]
        )
        self.assertEqual(batch.metrics["main/uncertain"], 0)
        self.assertRaisesRegex(JobError, 'the agent "o" has no score', play, "other", both, {"agents": {"x": 1}})
