"""The metrics of an evaluation's batches must be those of one batch with all its tasks."""

import os
import pathlib
import tempfile
import unittest

from focus_rollouts.plugins._jobfile import JobFile, Sampling
from focus_rollouts.plugins._player import Player
from focus_rollouts.plugins._pooled import Pooled, weights_of

REWARD = "def score(response, n):\n    return None if n == 1 else float(n == 4)\n"
TASKS = [{"prompt": f"Say {n}.", "n": n} for n in range(5)]


class PooledTest(unittest.TestCase):
    def test_a_short_batch_and_rollouts_without_a_reward_count_by_their_number(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "score.py").write_text(REWARD)
        file = JobFile(os.devnull, {"policy": "tinylm", "reward": str(folder / "score.py"), "python.workers": 1})
        player = Player(file, folder)
        self.addCleanup(player.close)
        pooled = Pooled()
        for tasks in TASKS[:4], TASKS[4:]:
            groups, metrics = player.play(player.job("eval", file.evaluation(Sampling(2, 2, 1, 1, None)), 0), tasks)
            pooled.add(metrics, weights_of(metrics, groups))
        got = pooled.take()
        want = {"reward/mean": 0.25, "success/mean": 0.25, "rollouts": 10, "groups": 5, "reward/left_out": 2}
        self.assertEqual({name: got[f"focus/{name}"] for name in want}, want)
        self.assertEqual([value for name, value in got.items() if name.startswith("focus/rewards/")], [0.25])
        self.assertEqual(pooled.take(), {})
