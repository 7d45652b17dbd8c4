"""The comparison has separate problems, an equal baseline, and right arithmetic."""

import os
import unittest

import numpy as np
from compare_trial import SIZES, problems, trial
from reach import cost, table


class Comparison(unittest.TestCase):
    def test_no_problem_or_pair_of_numbers_is_in_two_sets(self):
        sets = [rows for part in SIZES for rows in problems(part)]
        self.assertEqual([len({row["prompt"] for row in rows}) for rows in sets], [128, 256, 128, 400])
        pairs = [{tuple(row["numbers"]) for row in rows} for rows in sets]
        self.assertEqual(len(set.union(*pairs)), sum(map(len, pairs)))

    def test_the_cost_is_that_of_the_first_crossing(self):
        curve = np.array([(10, 1, 0.2), (20, 3, 0.6), (30, 5, 0.3), (40, 7, 0.7)])
        np.testing.assert_allclose(
            [cost(curve, level) for level in (0.1, 0.5, 0.8)], [(10, 1), (17.5, 2.5), (np.inf, np.inf)]
        )

    def test_a_baseline_is_not_charged_for_its_plateau(self):
        def curves(*solved):
            return [[(1000 * n, n, share) for n, share in enumerate(solved, 1)]] * 2

        rows = table(
            {"a": curves(0, 0.5, 0.5, 0.5), "b": curves(0.5, 1, 1, 1), "c": curves(0, 0, 0, 0)}, ["a"]
        ).splitlines()[2:]
        self.assertEqual([row.split(" | ")[4].split()[0] for row in rows], ["1.00", "0.50", "never"])

    def test_a_training_with_pilot_and_memory_is_the_same_at_any_concurrency(self):
        def curve(concurrency):
            job = {"tasks.count": 12, "tasks.max_rest": 2, "search.pilot": 4, "run.concurrency": concurrency}
            setting = {
                "marks": [1500],
                "tasks": 8,
                "steps": 1,
                "passes": 1,
                "clip": 0.2,
                "lr": 1e-4,
                "entropy": 0,
                "unpacked": False,
                "job": job,
            }
            return [
                (tokens, solved) for tokens, _, solved in trial(os.environ.get("FOCUS", "focus"), "tuning", setting, 1)
            ]

        self.assertEqual(curve(1), curve(256))
