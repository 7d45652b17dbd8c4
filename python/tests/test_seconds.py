"""The account of seconds, with objects. A busy machine only adds time, so the tests have lower bounds."""

import asyncio
import json
import pathlib
import tempfile
import time
import unittest
import unittest.mock

from focus_rollouts import Batch, Job, Run

PAUSE = 0.3


def pause(row, part):
    time.sleep(PAUSE * (row["slow"] == part))


class Door:
    def reset(self, **row):
        self.row = row

    def step(self, reply: str) -> tuple[str, float, bool]:
        pause(self.row, "environment")
        return "Open.", 0.0, True


class Manager:
    def compact(self, c):
        pause(c.row, "methods")


async def score(response, slow):
    await asyncio.sleep(PAUSE * (slow == "reward"))
    return 1.0


class SecondsTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        replies = self.dir / "replies.yaml"
        replies.write_text(json.dumps([{"prompt": "", "turns": [["push"]]}]))
        policy = {"kind": "scripted", "path": str(replies)}
        keys = {"env": Door, "context": Manager(), "reward": ["env", score], "search": {"size": 2}, "policy": policy}
        self.job = self.enterContext(Job(out=self.dir / "run", **keys))

    def play(self, slow):
        return self.job.play([{"prompt": "Open it.", "slow": slow}])

    def test_a_batch_and_its_run_have_each_planted_delay(self):
        parts = ("environment", "methods", "reward")
        for part in parts:
            with self.subTest(part):
                batch = self.play(part)
                self.assertGreaterEqual(batch.metrics[f"seconds/{part}/mean"], PAUSE)
                slowest = sum(value for name, value in batch.metrics.items() if name.endswith("/slowest"))
                self.assertLessEqual(slowest, batch.metrics["wait_s"])
                self.assertEqual(batch.metrics["bounded_by/" + batch.bound["by"]], batch.bound["share"])
        self.job.close()
        run = Run(self.dir / "run")
        account = run.seconds()
        self.assertEqual(account["rollouts"], 6)
        self.assertIn(account["slowest_rollout"], {row["rollout_id"] for row in run.rows()})
        for part in parts:
            self.assertGreaterEqual(account["mean"][part], PAUSE / 3)
        with open(run.path / "metrics.jsonl", "r+") as metrics:
            last = json.loads(metrics.readlines()[-1])
            print(json.dumps(last | {"elapsed_s": 10}), file=metrics)  # a shorter run gets no advice
        self.assertRegex(run._repr_html_(), f"mean time.*slowest.*bounded by.*{account['bound']['by']}: ")

    def test_the_hand_over_has_the_time_of_this_process(self):
        with unittest.mock.patch.object(Batch, "_find_pictures", lambda *_: time.sleep(PAUSE)):
            self.assertGreaterEqual(self.play("nothing").metrics["seconds/hand_over"], PAUSE)
