"""The comparison of notes gives each setting its tokens, has right arithmetic, and its pages show the stored results."""

import pathlib
import shutil
import subprocess
import sys
import tempfile
import types
import unittest

from compare_folds import HERE, table
from train import collect


class Folds(unittest.TestCase):
    def test_a_round_ends_with_the_batch_that_reaches_its_tokens(self):
        job = types.SimpleNamespace(
            batch=lambda groups: types.SimpleNamespace(metrics={"generated_tokens": 50 * groups})
        )
        self.assertEqual([len(collect(job, 2, tokens)) for tokens in (-1, 0, 100, 101, 300)], [1, 1, 1, 2, 3])

    def test_differences_are_taken_seed_by_seed(self):
        def curves(*solved):
            return [[{"held_out": share, "generated": 0, "prompt": 0}] for share in solved]

        last = table({"a": curves(0.1, 0.5, 0.9), "b": curves(0.11, 0.52, 0.93)}).splitlines()[-1]
        self.assertEqual(last.split(" | ")[3], "2.0 ± 2.5")  # 1, 2 and 3 have a standard error of 0.577, and t is 4.30

    def test_the_pages_show_the_stored_results(self):
        with tempfile.TemporaryDirectory() as out:
            shutil.copy(HERE / "folds/results.jsonl", out)
            shown = subprocess.check_output(
                [sys.executable, HERE / "compare_folds.py", "--focus", "no program may run", "--out", out], text=True
            )
            self.assertIn("rival notes", pathlib.Path(out, "curves.svg").read_text())
        self.assertIn(shown, (HERE / "folds/README.md").read_text())
        for row in shown.splitlines()[2:]:
            after = row.split(" | ")[2].split()[0]
            for page in "README.md", "docs/measurements.md":
                self.assertIn(f"{after} %", (HERE.parents[1] / page).read_text())
