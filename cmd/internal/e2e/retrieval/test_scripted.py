"""Checks the runs that the README's commands have left in the working directory."""

import collections
import json
import pathlib
import shutil
import subprocess
import sys
import unittest

from focus_rollouts import Run

# Which of the scripted answers are right is plain from the corpus.
RIGHT = {
    "river": "<answer>the river Ombry</answer>",
    "prize": "<answer>The Larkspur Medal.</answer>",
    "year": "<answer>1868</answer>",
}


def rollouts(run):
    found = collections.defaultdict(list)
    for row in Run(run).rows():
        found[row["rollout_id"]].append(row)
    return list(found.values())


def sampled(rows, tag):
    """Yields the ids of each reply (tag task) or of each note (tag fold)."""
    for row in rows:
        ends = [*row["span_start"][1:], None]
        for start, end, kind, span_tag in zip(row["span_start"], ends, row["span_kind"], row["span_tag"], strict=True):
            if (kind, span_tag) == ("generated", tag):
                yield row["token_ids"][start:end]


def replies(rows):
    return [bytes(i for i in ids if i < 256).decode() for ids in sampled(rows, "task")]


def play(index):
    command = ["focus", "run", "retrieval/job.yaml", f"--out=runs/{index}", f"--set=env.args.index={index}"]
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)


def build(index, lines):
    command = [sys.executable, "retrieval/retriever.py", "/dev/stdin", index]
    return subprocess.run(command, input="\n".join(lines), capture_output=True, text=True, check=False)


def corpus():
    return pathlib.Path("retrieval/corpus.jsonl").read_text().splitlines()


class Scripted(unittest.TestCase):
    def test_each_reward_follows_from_the_sampled_tokens(self):
        for run in ("runs/notes", "runs/whole", "runs/tree"):
            rewards = set()
            for rows in rollouts(run):
                texts = replies(rows)
                right = texts[-1] == RIGHT[rows[0]["task_id"]]
                tagged = all(text.startswith("<") for text in texts)
                searches = sum(text.startswith("<search>") for text in texts)
                self.assertNotIn("invented", "".join(texts))
                for row in rows:
                    self.assertAlmostEqual(row["reward"], (80 * right + 20 * tagged - 2 * searches) / 100, msg=texts)
                parts = json.loads(rows[-1]["info"])["rewards"][0]["extra"]
                self.assertEqual(parts, {"exact_match": right, "format": tagged, "searches": searches})
                rewards.add(rows[0]["reward"])
            self.assertGreaterEqual(len(rewards), 4, run)

    def test_folds_have_rows_and_change_no_reward(self):
        folded, whole = rollouts("runs/notes"), rollouts("runs/whole")
        self.assertCountEqual(*([(replies(rows), rows[0]["reward"]) for rows in run] for run in (folded, whole)))
        self.assertEqual({len(rows) for rows in whole}, {1})
        self.assertIn(["task", "fold", "task", "fold", "task"], [[row["kind"] for row in rows] for rows in folded])

    def test_branches_share_turns(self):
        tree = rollouts("runs/tree")
        self.assertLess(len({(rows[0]["tree_id"], rows[0]["branch"][1]) for rows in tree}), len(tree))

    def test_an_answer_needs_its_passage(self):
        self.assertEqual(build("smaller", [line for line in corpus() if "Larkspur" not in line]).returncode, 0)
        self.assertEqual(play("smaller").returncode, 0)
        self.assertEqual(
            {row["task_id"] for row in Run("runs/smaller").rows() if row["reward"] > 0.5}, {"river", "year"}
        )

    def test_a_byte_order_mark_and_blank_lines_are_no_passages(self):
        first, second, *_ = corpus()
        self.assertEqual(build("blanks", ["\ufeff" + first, "", second, " "]).stdout, "indexed 2 passages\n")

    def test_a_bad_line_is_named(self):
        for number, line in enumerate(["{", "[]", '{"text": "a"}', '{"contents": 1}']):
            self.assertIn("line 3 of /dev/stdin", build(f"bad-{number}", [corpus()[0], "", line]).stderr)

    def test_no_job_starts_without_a_whole_index(self):
        self.assertNotEqual(build("interrupted", [*corpus(), "{"]).returncode, 0)
        for index, message in {"missing": "there is no index", "interrupted": "is empty"}.items():
            done = play(index)
            self.assertEqual(done.returncode, 2)
            self.assertIn(message, done.stderr)

    def test_a_failed_search_stops_the_job(self):
        shutil.copytree("index", "damaged")
        [passages] = pathlib.Path("damaged").glob("*.store")
        with passages.open("r+b") as file:  # the index still opens, because its tables are at the end
            file.write(bytes(64))
        done = play("damaged")
        self.assertEqual(done.returncode, 5)
        self.assertRegex(done.stderr, "The reply was .*<search>")
