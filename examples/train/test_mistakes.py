"""The mechanics of the experiment in mistakes/. The rows of each arm are compared with the rules of the game. No test says which arm wins."""

import argparse
import importlib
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
experiment, game, one_training, small_model, verdict = map(importlib.import_module, ("experiment", "game", "one_training", "small_model", "verdict"))

PLAN = yaml.safe_load((HERE / "plan.yaml").read_text())
FOCUS = os.environ.get("FOCUS", "focus")
START = PLAN["settings"]["common"]["start"]
TOKENS = list(small_model.IDS)


def setUpModule():
    torch.set_num_threads(1)
    disable_progress_bar()
    one_training.TASKS = 40


def played(arm, *batches):
    """Yields batches with these numbers of groups, from a model that solves about 30 %."""
    with one_training.learner(FOCUS, one_training.first_model(1, **START), PLAN["arms"][arm], 1) as learner:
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

    def test_a_rewind_starts_at_the_named_turn(self):
        for arm, right in (("rewind", {True}), ("rewind, half wrong", {True, False})):
            seen = set()
            for batch in played(arm, 8 if right == {True} else 40):
                self.assertEqual(batch.metrics["generated_tokens"], sum(sum(row["loss_mask"]) for row in batch.rows()))
                for group in batch:
                    (root,), branches = ([row for row in group if ("rewound_to" in info(row)) == late] for late in (False, True))
                    self.assertEqual(len(branches), 0 if first_mistake(root) is None else 8)
                    self.assertFalse(any(root["advantages"]))
                    if branches:
                        named = info(root)["rewards"][0]["mistake_turn"]
                        seen.add(named == first_mistake(root))
                        self.assertEqual(turns(branches[0])[:named], turns(root)[:named])
                        self.assert_compared(branches, named)
            self.assertEqual(seen, right)

    def test_a_given_start_is_late_and_not_trained(self):
        for batch in played("given starts", 8):
            self.assertEqual(batch.metrics["generated_tokens"], 8 * 8 * 4)
            for group in batch:
                self.assertEqual([row["given_turns"] for row in group], [28] * 8)
                self.assertNotIn(first_mistake(group[0]), range(28))
                self.assert_compared(group, 28)


class Trainings(unittest.TestCase):
    def test_each_arm_spends_its_budget_and_counts_its_steps(self):
        for arm, keys in PLAN["arms"].items():
            with self.subTest(arm):
                start, half, end = one_training.training(FOCUS, START, keys, 1e-3, 1024, 512, 1)
                self.assertEqual((start["tokens"], half["tokens"] >= 512, end["tokens"] >= 1024), (0, True, True))
                if keys is None or "tasks.start" in keys:
                    self.assertEqual(end["env_steps"] > end["tokens"], keys is not None)
                else:
                    self.assertEqual(end["env_steps"], end["tokens"])

    def test_the_success_of_a_model_that_guesses(self):
        model = small_model.untrained()
        torch.nn.init.zeros_(model.lm_head.weight)
        self.assertAlmostEqual(small_model.log_success(model, game.tasks(random.Random(0), 4)), -12 * np.log10(len(TOKENS)), places=3)


class Verdict(unittest.TestCase):
    def test_an_arm_pays_only_if_its_half_beats_the_end_of_each_baseline(self):
        def curves(*pairs):
            costs = dict.fromkeys(("tokens", "rollouts", "solved", "env_steps", "cpu_s"), 1)
            return [[costs | {"log_success": value} for value in (-9, *pair)] for pair in pairs]

        arms = {"a": curves(*[(-9, -6)] * 3), "b": curves(*[(-9, -4)] * 3), "late": curves(*[(-5, 0)] * 3)}
        arms |= {"unsure": curves((-3, 0), (-2, 0), (-1, 0)), "good": curves((-2.1, 0), (-2, 0), (-1.9, 0))}
        lines = verdict.table(arms, dict.fromkeys(arms, 1), ["a", "b"]).splitlines()[2:]
        self.assertEqual([line.split(" | ")[7] for line in lines], ["no", "no", "no", "no", "yes"])
        np.testing.assert_allclose(np.log10(verdict.ratio(arms["unsure"], verdict.HALF, arms["b"])), (2, -0.484, 4.484), atol=1e-3)

    def test_the_stored_results_cover_the_plan(self):
        with tempfile.TemporaryDirectory() as folder:
            out = pathlib.Path(shutil.copy(HERE / "results.jsonl", folder))
            for setting in PLAN["settings"].values():
                table = experiment.experiment(PLAN, setting, argparse.Namespace(focus="no program may run", out=out, processes=1))
                self.assertEqual([line.split(" | ")[0][2:] for line in table.splitlines()[2:]], list(PLAN["arms"]))
            self.assertEqual(out.read_text(), (HERE / "results.jsonl").read_text())
