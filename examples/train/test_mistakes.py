"""The mechanics of the experiment in mistakes/. The rows of each arm are compared with the rules of the game. No test says which arm wins."""

import argparse
import importlib
import math
import os
import pathlib
import random
import shutil
import sys
import tempfile
import unittest

import numpy as np
import torch
import yaml
from focus_rollouts import info
from transformers.utils.logging import disable_progress_bar

HERE = pathlib.Path(__file__).with_name("mistakes")
sys.path.append(str(HERE))
experiment, game, one_training, small_model, verdict = map(
    importlib.import_module, ("experiment", "game", "one_training", "small_model", "verdict")
)

PLAN = yaml.safe_load((HERE / "plan.yaml").read_text())
FOCUS = os.environ.get("FOCUS", "focus")
START = {"success": 0.28, "noise": 0.08}
TOKENS = list(small_model.IDS)


def setUpModule():
    torch.set_num_threads(1)
    disable_progress_bar()
    one_training.HELD_OUT = 40


def played(keys, task_count, *batches):
    """Yields batches with these numbers of groups, from a model that solves about 30 %."""
    with one_training.learner(FOCUS, one_training.first_model(1, **START), keys, task_count, 1) as learner:
        for groups in batches:
            yield learner.job.batch(groups=groups)


def turns(row):
    """Returns the symbol, the reply and its position for each turn, from the ids alone."""
    ids = row["token_ids"]
    places = [1]
    while len(places) < game.TURNS:
        places.append(places[-1] + (2 if TOKENS[ids[places[-1]]] == small_model.END else 3))
    return [(TOKENS[ids[at - 1]], TOKENS[ids[at]], at) for at in places]


def first_mistake(row):
    return next((n for n, (symbol, reply, _) in enumerate(turns(row)) if game.RIGHT.get(symbol, reply) != reply), None)


class Rows(unittest.TestCase):
    def assert_compared(self, rows, start):
        """The rows share `start` turns, train the others, and have the advantages of GRPO among themselves."""
        rewards = np.array([first_mistake(row) is None for row in rows], float)
        self.assertEqual([row["reward"] for row in rows], rewards.tolist())
        for row, advantage in zip(rows, (rewards - rewards.mean()) / (rewards.std(ddof=1) + 1e-6)):
            trained = [at for _, _, at in turns(row)[start:]]
            self.assertEqual(turns(row)[:start], turns(rows[0])[:start])
            self.assertEqual(np.flatnonzero(row["loss_mask"]).tolist(), trained)
            np.testing.assert_allclose(np.multiply(row["advantages"], row["weights"])[trained], advantage, atol=1e-4)

    def test_rewinds_go_from_one_named_turn_to_the_next(self):
        for arm, right in (("rewinds", {True}), ("rewinds, half wrong", {True, False})):
            seen = set()
            for batch in played(PLAN["arms"][arm] | {"search.size": 1}, 16, 16):
                self.assertEqual(batch.metrics["generated_tokens"], sum(sum(row["loss_mask"]) for row in batch.rows()))
                for group in batch:
                    rows = sorted(group, key=lambda row: int(info(row)["branch"]))
                    self.assertEqual(
                        [first_mistake(row) is None for row in rows],
                        [False] * (len(rows) - 1) + [len(rows) < 65 or rows[-1]["reward"] == 1],
                    )
                    for n, branch in enumerate(rows[1:]):
                        named = [info(row)["rewards"][0]["mistake_turn"] for row in rows[: n + 1]]
                        kept = info(branch)["rewound_to"]
                        seen.add(named[n] == first_mistake(rows[n]))
                        self.assertTrue(
                            any(
                                kept <= turn and turns(branch)[:kept] == turns(row)[:kept]
                                for turn, row in zip(named, rows)
                            )
                        )
            self.assertEqual(seen, right)

    def test_the_second_epoch_starts_from_the_successes_of_the_first(self):
        first, second = played(PLAN["arms"]["rewinds"], 8, 8, 8)
        successes = [turns(row) for row in first.rows() if first_mistake(row) is None]
        late = [group for group in second if group[0]["given_turns"]]
        self.assertEqual(len(late), sum(sum(row["reward"] for row in group) < 5 for group in first))
        for group in late:
            self.assertIn(turns(group[0])[:28], [success[:28] for success in successes])
            self.assert_compared(group, 28)

    def test_the_credit_punishes_the_first_mistake_alone(self):
        for batch in played(PLAN["arms"]["credit"], 8, 8):
            for row in batch.rows():
                punished = [turn for turn, (_, _, at) in enumerate(turns(row)) if row["advantages"][at] < 0]
                self.assertEqual(punished, [] if first_mistake(row) is None else [first_mistake(row)])

    def test_a_given_start_is_late_and_not_trained(self):
        for batch in played(PLAN["arms"]["given starts"], 40, 8):
            self.assertEqual(batch.metrics["generated_tokens"], 8 * 8 * 4)
            for group in batch:
                self.assertEqual([row["given_turns"] for row in group], [28] * 8)
                self.assertNotIn(first_mistake(group[0]), range(28))
                self.assert_compared(group, 28)


class Trainings(unittest.TestCase):
    def test_each_arm_spends_its_budget_and_counts_its_steps(self):
        for arm, keys in PLAN["arms"].items():
            with self.subTest(arm):
                curve = one_training.training(FOCUS, START, keys, 1e-3, 2, 1024, 512, 512, 1)
                tokens = [point["tokens"] for point in curve]
                self.assertEqual((tokens[0], tokens[-1] >= 1024, tokens), (0, True, sorted(set(tokens))))
                self.assertEqual(
                    curve[-1]["env_steps"] > tokens[-1],
                    "tasks.start" in keys,
                    "only given turns are steps without a token",
                )

    def test_the_success_of_a_model_that_guesses(self):
        model = small_model.untrained()
        torch.nn.init.zeros_(model.lm_head.weight)
        self.assertAlmostEqual(
            small_model.log_success(model, game.tasks(random.Random(0), 4)), -12 * np.log10(len(TOKENS)), places=3
        )


class Verdict(unittest.TestCase):
    def test_an_arm_pays_only_with_half_the_tokens_of_its_best_rival(self):
        def curves(*needed):
            costs = dict.fromkeys(("solved", "env_steps", "cpu_s"), 1)
            return [
                [
                    costs | {"tokens": tokens, "log_success": math.log10(0.5) * (2 - tokens / until)}
                    for tokens in (0, 1000)
                ]
                for until in needed
            ]

        arms = {"slow": curves(2000, 2000, 2000), "fast": curves(600, 700, 800), "late": curves(360, 420, 480)}
        arms |= {"unsure": curves(100, 200, 400), "good": curves(240, 280, 321)}
        plan = {"goal": 0.5, "budget": 1000, "rivals": {name: ["slow", "fast"] for name in ("late", "unsure", "good")}}
        cells = [line.split(" | ") for line in verdict.table(arms, dict.fromkeys(arms, (1, 1)), plan).splitlines()[2:]]
        self.assertEqual([line[3:5] for line in cells[:2]], [["0 of 3", "1,000"], ["3 of 3", "695"]])
        self.assertEqual([(line[7], line[9]) for line in cells[2:]], [("fast", "no"), ("fast", "no"), ("fast", "yes")])
        np.testing.assert_allclose(np.log10(verdict.ratio([10, 100, 1000], [1, 1, 1])), (2, -0.484, 4.484), atol=1e-3)

    def test_the_stored_results_cover_the_plan(self):
        with tempfile.TemporaryDirectory() as folder:
            out = pathlib.Path(shutil.copy(HERE / "results.jsonl", folder))
            table = experiment.experiment(PLAN, argparse.Namespace(focus="no program may run", out=out, processes=1))
            self.assertEqual([line.split(" | ")[0][2:] for line in table.splitlines()[2:]], list(PLAN["arms"]))
            self.assertEqual(out.read_text(), (HERE / "results.jsonl").read_text())
