"""The terminal gets fewer metrics than the other readers of a training's log."""

import ast
import contextlib
import io
import os
import subprocess
import tempfile
import unittest

from datasets import Dataset
from focus_rollouts.plugins._trl.printing import _is_printed
from focus_rollouts.plugins.trl import FocusTrainer
from trl import GRPOConfig


class PrintingTest(unittest.TestCase):
    def test_troubles_are_printed_unless_they_are_zero(self) -> None:
        for name, value, want in [
            ("focus/hacks", 0, False),
            ("eval_focus/hacks", 2, True),
            ("focus/success/mean", 0, True),
            ("eval_focus/prompt_tokens", 9, False),
            ("focus/sums/truncated", 1, True),
            ("focus/sums/prompt_tokens", 9, False),
            ("clip_ratio/low_min", 0, True),
            ("eval_rewards/in_focus/mean", 0, True),
        ]:
            self.assertEqual(_is_printed(name, value), want, name)

    def test_the_history_keeps_every_metric(self) -> None:
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        subprocess.run([os.environ["FOCUS"], "new", "quickstart"], check=True, capture_output=True)
        for disable_tqdm in False, True:
            args = GRPOConfig(
                f"out-{disable_tqdm}",
                use_cpu=True,
                bf16=False,
                max_steps=1,
                logging_steps=1,
                max_completion_length=2,
                save_strategy="no",
                report_to="none",
                disable_tqdm=disable_tqdm,
            )
            tasks = Dataset.from_list([{"prompt": [{"role": "user", "content": "1"}]}])
            trainer = FocusTrainer(
                "quickstart/tinylm", job={"reward": lambda response: len(response)}, args=args, train_dataset=tasks
            )
            with contextlib.redirect_stdout(io.StringIO()) as out:
                trainer.train()
            shown = ast.literal_eval(out.getvalue().splitlines()[0])
            self.assertLessEqual({"loss", "reward", "focus/turns/mean"}, shown.keys())
            for name in "focus/hacks", "focus/prompt_tokens":
                self.assertNotIn(name, shown)
                self.assertIn(name, trainer.state.log_history[0])
