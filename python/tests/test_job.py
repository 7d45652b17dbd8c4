"""`Job` with the embedded model."""

import asyncio
import json
import os
import pathlib
import pickle
import signal
import subprocess
import tempfile
import unittest
import unittest.mock

import pandas as pd
import runs
from focus_rollouts import AsyncJob, Job, JobError, NoTasksLeft, Run
from focus_rollouts._running import _program

MODEL = runs.REPOSITORY / "policy/tinylm/model"
SHORT = runs.REPOSITORY / "examples/train/job.yaml"


def tasks(batch):
    return [group[0]["task_id"] for group in batch]


def versions(batch):
    return {int(v) for row in batch.rows() for v in row["span_version"] if v}


class JobTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def job(self, *settings, path=SHORT, **more):
        return self.enterContext(
            Job(path, out=self.dir / "run", set=["tasks.count=12", "search.size=4", *settings], **more)
        )

    def test_the_state_outlives_sigterm(self):
        job = self.job()
        job.batch(groups=1)
        os.kill(job.pid, signal.SIGTERM)
        with self.assertRaisesRegex(JobError, "has ended"):
            job.batch(groups=11)
        os.kill(job.pid, signal.SIGTERM)
        state = job.state_dict()
        self.assertEqual(state["position"] - len(state["pending"]), 1)
        process = job._end.peek()[2][0]
        job.close()
        self.assertEqual(process.returncode, 0)

    def test_warnings_are_listed_with_their_codes(self):
        job = self.job("sampling.top_k=1")
        self.assertEqual([warning["code"] for warning in job.warnings()], ["sampling-truncated", "no-advantage"])
        job.close()
        job = self.job("sampling.top_k=1", "warnings.no-advantage=ignore")
        self.assertEqual([sorted(warning) for warning in job.warnings()], [["code", "text"]])

    def test_a_fatal_warning_ends_a_training(self):
        job = self.job("agent.max_tokens=1", "tasks.epochs=1000", "warnings.reply-cut=error")
        with self.assertRaisesRegex(JobError, "warnings.reply-cut is error"):
            while True:
                job.batch(groups=2)
        self.assertIn("reply-cut", [warning["code"] for warning in job.warnings()])

    def test_the_error_says_whether_a_resume_helps(self):
        (self.dir / "job.yaml").write_text(
            "reward: score.py\npolicy: tinylm\nagent: {max_tokens: 4}\nrun: {retries: -1, give_up_after: 4}\n"
        )
        for statement, advice in (
            ("typo", "give the training a new `out`"),
            ("raise ConnectionError", "start the training again"),
        ):
            (self.dir / "score.py").write_text(f"def score(response):\n    {statement}\n    return 1\n")
            job = self.job("tasks.count=0", path=self.dir / "job.yaml", replace=True)
            self.assertRaisesRegex(JobError, advice, job.play, [{"prompt": "1?"}, {"prompt": "2?"}])
            job.close()

    def test_rewind_has_metrics_of_its_own(self):
        job = self.job(
            "tasks.count=2",
            "search.size=2",
            "search.branches=2",
            "env.max_ops=2",
            "agent.max_tokens=4",
            path=runs.REPOSITORY / "examples/search/rewind.yaml",
        )
        batch = job.batch(groups=2)
        branches = [row for row in batch.rows() if "rewound_to" in json.loads(row["info"])]
        self.assertEqual(
            (
                len(branches),
                batch.metrics["rewind/branches"],
                batch.metrics["rewind/rewound"],
                batch.metrics["rewind/no_branch"],
            ),
            (4, 4, 2, 0),
        )

    def test_metrics_have_what_rewards_and_steps_report(self):
        for name, value in (("a", 1), ("b", 3)):
            (self.dir / f"{name}.jsonl").write_text(json.dumps({"prompt": "Go.", "value": value}))
        (self.dir / "score.py").write_text("def score(response, value): return {'score': value / 10, 'tidy': value}")
        (self.dir / "game.py").write_text(
            "class Game:\n def reset(self, **row): pass\n def step(self, reply): return 'on', 0, False, {'cost': 2}"
        )
        keys = {
            "env": "game.py",
            "reward": "score.py",
            "policy": "tinylm",
            "python": {"workers": 1},
            "agent": {"max_tokens": 4, "max_steps": 2},
        }
        (self.dir / "job.yaml").write_text(
            json.dumps({"mix": [{"name": name, "tasks": f"{name}.jsonl"} for name in "ab"], **keys})
        )
        job = self.job("tasks.count=2", "search.solved_above=0.2", path=self.dir / "job.yaml")
        metrics = job.batch(groups=2).metrics
        want = {
            "rewards/score/tidy": 2,
            "sources/b/rewards/score/tidy": 3,
            "env/cost": 2,
            "env_sum/cost": 4,
            "success/mean": 0.5,
        }
        self.assertEqual({name: metrics.get(name) for name in want}, want)
        rows = [{"prompt": "Run.", "value": 4}]
        self.assertEqual(job.play(rows, source="a").metrics["rewards/score/tidy"], 4)
        self.assertEqual(job.evaluate(rows, source="a")["success"]["value"], 1)

    def test_one_source_of_a_mixture_is_evaluated(self):
        for name, column in (("sums", "prompt"), ("products", "ask")):
            (self.dir / f"{name}.jsonl").write_text(json.dumps({column: "2 and 3", "answer": 5}))
        mix = [
            {"name": "sums", "tasks": "sums.jsonl"},
            {"name": "products", "tasks": {"path": "products.jsonl", "columns": {"prompt": "ask"}}},
        ]
        (self.dir / "job.yaml").write_text(
            json.dumps({"mix": mix, "reward": "number", "agent": {"max_tokens": 4}, "policy": "tinylm"})
        )
        job = self.enterContext(Job(self.dir / "job.yaml", out=self.dir / "run"))
        rows = [{"ask": "3*4", "answer": 12}, {"ask": "3*5", "answer": 15}]
        for given, source, count in ((rows, "products", 2), (self.dir / "sums.jsonl", "sums", 1)):
            self.assertEqual(
                [task["source"] for task in job.evaluate(given, source=source, rollouts=1)["tasks"]], [source] * count
            )
        with self.assertRaisesRegex(JobError, 'source="sums"'):
            job.evaluate(rows)
        with self.assertRaisesRegex(JobError, "Its sources: sums, products"):
            job.evaluate(rows, source="other")
        again = job.evaluate(rows, source="products", rollouts=1)
        lines = [json.loads(line) for line in (self.dir / "run/evaluations.jsonl").read_text().splitlines()]
        self.assertEqual([line["set"] == lines[0]["set"] for line in lines], [True, False, True])
        self.assertEqual(
            (lines[2]["success"], lines[2]["tasks"]),
            (again["success"]["value"], "2 tasks that the trainer gave for the source products"),
        )

    def test_a_batch_has_the_rows_of_focus_run(self):
        job = self.job()
        batch = job.batch(groups=4)
        job.close()
        want = {row["sample_id"]: row for row in Run(runs.play("train/job", "search.size=4")).rows()}
        for row, ids in zip(batch.rows(), batch.arrays("token_ids"), strict=True):
            self.assertEqual(ids.tolist(), want[row["sample_id"]]["token_ids"])
            self.assertEqual(row["advantages"], want[row["sample_id"]]["advantages"])
        self.assertAlmostEqual(batch.metrics["reward/mean"], sum(row["reward"] for row in want.values()) / 16)
        self.assertCountEqual(batch, Run(self.dir / "run", verify=True).groups())

    def test_no_token_is_older_than_the_limit(self):
        for limit in (0, 2):
            job, seen, oldest = self.job(max_staleness=limit, replace=True), [], 0
            for step in range(6):
                batch = job.batch(groups=2)
                seen += tasks(batch)
                oldest = max(oldest, step - min(versions(batch)))
                self.assertEqual(batch.metrics["dropped/stale"], 0)
                job.update_weights(MODEL, version=step + 1)
            self.assertEqual((len(set(seen)), oldest), (12, limit))
            self.assertRaisesRegex(NoTasksLeft, "tasks.epochs", job.batch, 1)
            job.close()

    def test_a_killed_job_goes_on_from_a_state(self):
        job = self.job(max_staleness=1)
        seen = tasks(job.batch(3))
        job.update_weights(MODEL, 1)
        state = json.loads(json.dumps(job.state_dict()))
        lost = job.batch(3)
        job.update_weights(MODEL, 2)
        os.kill(job.pid, signal.SIGKILL)
        self.assertRaisesRegex(JobError, "gone", job.batch, 3)
        rest = self.job(state=state).batch(9)
        self.assertEqual((len({*seen, *tasks(rest)}), versions(rest)), (12, {1}))
        self.assertFalse({r["group_id"] for r in lost.rows()} & {r["group_id"] for r in rest.rows()})

    def test_a_pause_names_the_weights(self):
        job = self.job()
        with job.paused(version=7):
            self.assertRaisesRegex(JobError, "paused", job.batch, 1)
            self.assertRaises(TimeoutError, pickle.loads(pickle.dumps(job)).batch, 1, timeout=0.2)
        self.assertRaises(JobError, job.update_weights, self.dir, 8)
        self.assertEqual(versions(job.batch(1)), {7})
        with self.assertRaises(MemoryError), job.paused(version=8):
            raise MemoryError
        self.assertRaisesRegex(JobError, "other weights", job.batch, 1)

    def test_groups_without_spread_are_replaced(self):
        settings = ("credit={kind: grpo, drop_zero_spread: true}", "tasks.count=1000")
        with self.job(*settings) as job:
            batch = job.batch(8)
        self.assertTrue(all(len({row["reward"] for row in group}) > 1 for group in batch))
        self.assertEqual(batch.metrics["dropped/zero_spread"] + 8, len(list(Run(self.dir / "run").groups())))
        job = self.job(*settings, "agent.max_tokens=1", replace=True)
        self.assertRaisesRegex(JobError, "cannot be filled", job.batch, 8)
        job.close()
        job = self.job(settings[0], "agent.max_tokens=1", replace=True)
        self.assertRaisesRegex(NoTasksLeft, "dropped for equal rewards and 0 failed", job.batch, 8)

    def test_the_trainers_rows_come_back_in_their_order(self):
        (self.dir / "score.py").write_text("def score(response, answer):\n    return answer\n")
        (self.dir / "job.yaml").write_text(
            "tasks: {system: Count.}\nreward: score.py\npolicy: tinylm\nagent: {max_tokens: 4}\n"
        )
        job = self.job("tasks.count=0", path=self.dir / "job.yaml")
        rows = [{"id": f"t{n}", "prompt": f"{n}?", "answer": n} for n in (3, 0, 3, 2)]
        batch = job.play(rows)
        self.assertEqual([group[0]["reward"] for group in batch], [3, 0, 3, 2])
        self.assertEqual(len({row["seed"] for row in batch.rows()}), 16)
        self.assertRaisesRegex(JobError, "rows.jsonl:2", job.play, [rows[0], {"answer": 1}])
        self.assertEqual(job.evaluate(rows[:2], rollouts=1)["success"]["value"], 0.5)
        self.assertRaisesRegex(JobError, "no tasks of its own", job.batch, 1)

    def test_a_mixture_needs_no_tasks_for_the_trainers_rows(self):
        for name, value in ("a", 1), ("b", 2):
            (self.dir / f"{name}.py").write_text(f"def score(response):\n    return {value}\n")
        (self.dir / "own.jsonl").write_text('{"prompt": "1?"}')
        rows = [{"prompt": "2?"}, {"prompt": "3?"}]
        for own, lacking in ("", "a, b"), (", tasks: own.jsonl", "b"):
            (self.dir / "job.yaml").write_text(
                f"mix: [{{name: a, reward: a.py{own}}}, {{name: b, reward: b.py}}]\n"
                "policy: tinylm\nagent: {max_tokens: 2}\n"
            )
            job = self.job("tasks.count=0", path=self.dir / "job.yaml", replace=True)
            self.assertEqual([job.play(rows, source=name).metrics["reward/mean"] for name in "bab"], [2, 1, 2])
            self.assertEqual(job.evaluate(rows, source="a", rollouts=1)["success"]["value"], 1)
            job.load_state_dict(job.state_dict())
            self.assertRaisesRegex(JobError, f"no tasks of their own: {lacking}\\.", job.batch, 1)
            job.close()

    def test_rows_of_pandas_reach_the_reward(self):
        (self.dir / "score.py").write_text("def score(response, day=None):\n    return int(day[:4]) if day else -1\n")
        (self.dir / "job.yaml").write_text("reward: score.py\npolicy: tinylm\nagent: {max_tokens: 1}\n")
        job = self.job("tasks.count=0", path=self.dir / "job.yaml")
        frame = pd.DataFrame(
            {"prompt": ["a", "b"], "day": pd.to_datetime(["2020-01-02", None]), "level": pd.array([1, None])}
        )
        for rows in (frame, (row for _, row in frame.iterrows())):
            self.assertEqual([group[0]["reward"] for group in job.play(rows)], [2020, -1])
        self.assertRaisesRegex(TypeError, "each row must be a dictionary", job.play, {"prompt": ["a", "b"]})

    def test_errors_have_the_message_of_the_program(self):
        self.assertRaisesRegex(JobError, "search.sise: unknown key", self.job, "search.sise=2")
        self.assertRaisesRegex(JobError, "key", Job.connect, self.job().url, "wrong")

    def test_the_overrides_of_a_training_do_not_choose_what_is_evaluated(self):
        got = self.job("env.split=train", "seed=1").evaluate(count=3, rollouts=1)
        printed = subprocess.check_output([_program.find(None), "eval", SHORT, "--json", "--count=3", "--rollouts=1"])
        self.assertEqual(got["tasks"], json.loads(printed)["results"][0]["tasks"])

    def test_errors_hide_the_secrets_of_the_job(self):
        with (
            unittest.mock.patch.dict(os.environ, MY_API_KEY="very-secret-text"),
            self.assertRaisesRegex(JobError, "checkpoint-") as raised,
        ):
            self.job().update_weights("checkpoint-very-secret-text", 1)
        self.assertNotIn("very-secret", str(raised.exception))

    def test_a_reader_follows_past_deleted_shards(self):
        job = self.job("output.max_mib=1", "tasks.count=400", "agent.max_tokens=2")
        job.batch(20)
        reader = Run(self.dir / "run", follow=True).groups()
        seen = [next(reader)]
        job.batch(100)
        job.evaluate(count=1)
        job.close()
        with self.assertWarnsRegex(UserWarning, "output.max_mib"):
            seen += reader
            kept = list(Run(self.dir / "run", verify=True).groups())
        self.assertEqual(seen[-len(kept) :], kept)
        self.assertEqual(len({group[0]["group_id"] for group in seen}), len(seen))

    def test_a_batch_that_was_sent_and_not_read_comes_again(self):
        job = self.job()
        with unittest.mock.patch("focus_rollouts._protocol._wire._read", side_effect=TimeoutError):
            self.assertRaises(TimeoutError, job.batch, 1)
            self.assertRaises(TimeoutError, asyncio.run, AsyncJob(job).batch(1))
        self.assertEqual(len(set(tasks(job.batch(12)))), 12)
        self.assertRaises(NoTasksLeft, job.batch, 1)

    def test_a_cancelled_call_loses_no_group(self):
        async def train(job):
            job.job.pause()
            with self.assertRaises(TimeoutError):
                await asyncio.wait_for(job.batch(12), 0.2)
            job.job.resume()
            return await asyncio.gather(job.batch(6), job.batch(6))

        first, second = asyncio.run(train(AsyncJob(self.job())))
        self.assertEqual(len({*tasks(first), *tasks(second)}), 12)
