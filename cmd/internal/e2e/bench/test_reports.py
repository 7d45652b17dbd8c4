"""Reads the reports that the stage `bench` wrote."""

import json
import os
import unittest
from pathlib import Path

PEERS, OTHERS, BATCHES = (
    json.loads(Path(os.environ["BENCH_REPORTS"], name).read_text())
    for name in ("peers.json", "others.json", "batches.json")
)
JOBS = {
    job["name"]: {p["name"]: p for p in job["players"]}
    for report in (PEERS, OTHERS)
    for job in report["whole_jobs"]["jobs"]
}


class Reports(unittest.TestCase):
    def test_no_player_of_a_batch_beats_the_bound(self) -> None:
        jobs = BATCHES["batches"]["jobs"]
        self.assertEqual([job["name"] for job in jobs], ["agent", "reasoning", "tree", "folds"])
        for job in jobs:
            self.assertEqual(
                [p["name"].split(",")[0] for p in job["players"]],
                ["focus", "plain loop", "plain loop", "vllm-router", "vllm-router"],
            )
            for player in job["players"]:
                self.assertGreaterEqual(player["over_bound"], 1, player)
                self.assertGreaterEqual(player["computed_ids"], player["needed_ids"], player)

    def test_the_loop_does_the_same_work_with_its_best_limit(self) -> None:
        for job in BATCHES["batches"]["jobs"]:
            players = {p["name"]: p for p in job["players"]}
            best = players["plain loop, best limit"]
            self.assertIn(best["limit"], best["limits_tried"])
            self.assertEqual(best["sampled_ids"], players["plain loop"]["sampled_ids"], job["name"])

    def test_every_player_made_every_turn(self):
        for job, turns in {
            "agent": {"focus": 240, "raw": 240, "loop": 240, "verifiers": 240},
            "reasoning": {"focus": 8, "loop": 8},
            "in-flight": {"focus": 120, "a tenth": 120},
            "tasks": {"focus": 24, "a tenth": 8},
            "pictures": {"focus": 160, "a tenth": 160, "no pictures": 160},
        }.items():
            self.assertEqual({name: p["turns"] for name, p in JOBS[job].items()}, turns)

    def test_the_tree_shares_segments(self):
        tree = JOBS["tree"]["focus"]
        self.assertEqual(tree["rollouts"], 16)
        self.assertGreater(tree["turns"], 3 * 16)
        self.assertLessEqual(tree["generated_tokens"], 512 * tree["turns"])

    def test_folds_take_turns_and_keep_prompts_short(self):
        folds = JOBS["folds"]["focus"]
        self.assertGreater(folds["turns"], 240 + 3 * 8)
        self.assertLess(folds["prompt_tokens"], 4096 * folds["turns"])

    def test_the_methods_in_python_branch_and_fold(self) -> None:
        methods = JOBS["methods"]["focus"]
        self.assertEqual(methods["rollouts"], 8)
        # Four rollouts have 30 turns and four about 15. The other turns are notes.
        self.assertGreater(methods["turns"], 4 * 30 + 4 * 16)
        self.assertLess(methods["turns"], 8 * 30)

    def test_each_turn_has_a_screenshot(self) -> None:
        pictures, text = JOBS["pictures"]["focus"], JOBS["pictures"]["no pictures"]
        self.assertEqual(pictures["pictures"], 160)
        ids_of_a_picture = 40 * 22  # Qwen3-VL has one for 32×32 pixels
        self.assertGreater(pictures["stored_tokens"], 160 * ids_of_a_picture)
        self.assertLess(text["stored_tokens"], 160 * ids_of_a_picture / 4)

    def test_a_missing_peer_is_named(self):
        (note,) = OTHERS["whole_jobs"]["notes"]
        self.assertIn("verifiers is left out", note)

    def test_released_fields_stay(self):
        self.assertEqual([c["ratios"][0]["over"] for c in OTHERS["comparisons"]], ["raw", "raw"])
        self.assertEqual(OTHERS["in_process"][0]["rollouts"], 256)
        self.assertIn("cpus", OTHERS["machine"])
