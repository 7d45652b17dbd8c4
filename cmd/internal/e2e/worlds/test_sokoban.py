"""Checks a run of repeated rewinds in examples/search/sokoban against reasoning-gym. FOCUS names the program."""

import collections
import json
import os
import pathlib
import subprocess
import tempfile
import unittest

import compare
import puzzle
import pyarrow
from reasoning_gym.games.contrib.sokoban.src.game import Game

FOCUS = os.environ["FOCUS"]


def replies(messages):
    return [message["content"] for message in messages if message["role"] == "assistant"]


def moves(texts):
    return "".join(text for text in texts if text in ("U", "D", "L", "R"))


def can_be_solved(entry, played):
    """Searches forwards from the board that reasoning-gym's own game shows, unlike the solver of the environment."""
    game = Game(puzzle.SIDE, puzzle.SIDE)
    game.load_puzzle_matrix([line.split() for line in entry["metadata"]["gamestr"].strip().splitlines()])
    for move in moves(played):
        game.player.update(move)
    seen = {game.get_curr_state()}
    newest = set(seen)
    for _ in range(len(entry["answer"]) - len(played)):
        newest = {puzzle.moved(board, move) for board in newest for move in "UDLR"} - seen
        seen |= newest
    return any("@" not in board for board in seen)


class Rewinds(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.out = folder / "run"
        cls.puzzles = puzzle.puzzles(0, 10)
        cls.entries = list(cls.puzzles)
        rows = [{"id": f"p{n}", **puzzle.task(entry, len(entry["answer"]))} for n, entry in enumerate(cls.entries)]
        keys = compare.write_tasks(folder / "tasks.jsonl", rows) | compare.strategies(160)["rewinds, 1 at a time"]
        cls.summary = compare.run(FOCUS, "job.yaml", cls.out, keys)
        cls.rows = cls.read("samples")

    @classmethod
    def read(cls, kind):
        return [
            row
            for path in cls.out.glob(f"shards/{kind}-*")
            for row in pyarrow.ipc.open_stream(path).read_all().to_pylist()
        ]

    def entry(self, task_id):
        return self.entries[int(task_id.removeprefix("p"))]

    def test_reasoning_gym_accepts_each_exported_success(self):
        lines = subprocess.check_output([FOCUS, "export", self.out, "--reward", "1", "--keep-truncated"]).splitlines()
        exported = [json.loads(line) for line in lines]
        for row in exported:
            self.assertEqual(
                self.puzzles.score_answer(moves(replies(row["messages"])), self.entry(row["task_id"])), 1, row
            )
        self.assertEqual(len({row["task_id"] for row in exported}), self.summary["solved"])
        self.assertLess(self.summary["solved"], self.summary["tasks"], "no task has used up its budget")
        branches = {row["rollout_id"] for row in self.rows if row["loss_mask"] != row["sampled_mask"]}
        self.assertTrue(branches & {row["rollout_id"] for row in exported}, "no success was found by a branch")

    def test_the_summary_counts_each_generated_token_once(self):
        generated = {}
        for row in self.rows:
            for start, end, node in zip(row["span_start"], [*row["span_start"][1:], None], row["span_node"]):
                generated[row["tree_id"], node, start] = sum(row["sampled_mask"][start:end])
        self.assertEqual(sum(generated.values()), self.summary["generated_tokens"])
        self.assertEqual(self.summary["tasks"], len(self.entries))

    def test_a_branch_begins_at_or_before_the_first_fatal_move(self):
        notes = {(node["tree"], node["node"]): node["note"] for node in self.read("nodes")}
        turns_back = collections.Counter()
        for branch in self.rows:
            shared = json.loads(branch["info"]).get("rewound_to")
            if shared is None:
                continue
            start, first = branch["branch"][shared : shared + 2]  # the root, and a node for each move
            named = int(notes[branch["tree_id"], first].removeprefix("the environment names turn "))
            entry = self.entry(branch["task_id"])
            earlier = [
                row
                for row in self.rows
                if row["tree_id"] == branch["tree_id"] and start in row["branch"] and row["branch"][-1] < first
            ]
            played = [replies(json.loads(row["messages"])) for row in earlier]
            self.assertTrue(
                any(can_be_solved(entry, one[:named]) and not can_be_solved(entry, one[: named + 1]) for one in played),
                (played, named),
            )
            turns_back[named - shared] += 1
        self.assertEqual(min(turns_back), 0, turns_back)
        self.assertGreater(max(turns_back), 0, "no branch has gone further back")
