"""A job warns of a penalty that `grpo` magnifies, unless it mirrors the GRPO of a trainer."""

import json
import warnings

from focus_rollouts import Job, Run
from focus_rollouts.plugins._jobfile import JobFile, Sampling
from focus_rollouts.plugins._player import Player
from plugged import PluginTest

# The two rollouts of a task differ by its answer.
REWARD = "def score(completions, answer): return [0, float(answer[0])]"
TASKS = [{"prompt": f"Task {n}", "answer": "1" if n % 3 == 0 else "0.01"} for n in range(36)]


class PenaltyTest(PluginTest):
    def test_only_a_loop_of_ones_own_gets_the_warning(self) -> None:
        self.enterContext(warnings.catch_warnings(action="ignore"))
        (self.dir / "score.py").write_text(REWARD)
        keys = {"reward": "score.py", "policy": "tinylm", "agent": {"max_tokens": 1}, "search": {"size": 2}}
        keys["credit"] = "grpo"
        self.job.write_text(json.dumps(keys))
        with Job(self.job, out=self.dir / "own") as job:
            job.play(TASKS)

        file = JobFile(self.job)
        player = Player(file, self.dir / "focus")
        self.addCleanup(player.close)
        player.play(player.job("train", file.training(Sampling(2, 1, 1, 1, None)), 0), TASKS)
        player.close()

        for folder, warns in ("own", True), ("focus/train-1", False):
            self.assertEqual(Run(self.dir / folder).manifest()["counts"]["reward_ranges"], {"0": 12, "-7": 24})
            stored = self.dir / folder / "warnings.json"
            self.assertEqual(stored.exists() and "penalty-magnified" in stored.read_text(), warns, folder)
