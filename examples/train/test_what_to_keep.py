"""The tasks of arms/what_to_keep hide the question from the notes, and its arms differ only in the notes' loss.

The baseline is told the kind of fact and not its value, and the README has the figures of the stored results.
"""

import contextlib
import importlib
import pathlib
import sys
import tempfile
import unittest

from flags import EMBEDDED
from focus_rollouts import Episode, Run, trainable
from test_arms import ARMS, FOCUS, measure, plan, report
from transformers import AutoTokenizer

FOLDER = ARMS / "what_to_keep"
sys.path.append(str(FOLDER))
records, run = map(importlib.import_module, ("records", "run"))


def given(row):
    """Returns the tokens of a row before its first sampled one."""
    return row["token_ids"][: list(row["sampled_mask"]).index(1)]


class Records(unittest.TestCase):
    def test_an_answer_needs_the_right_value_and_no_other(self):
        row = {"asked": "pet", "names": ["Ann"], "facts": {"pet": "cat", "city": "Oslo"}}
        for answer, reward in {"a Cat.": 1, "cat in Oslo": 1, "a dog": 0, "cat, dog": 0, "a cattle": 0, "": 0}.items():
            self.assertEqual(records.score(Episode(answer=answer, row=row, notes=["cat"])), reward, answer)
        self.assertEqual(records.kept(Episode(row=row, notes=["She has a dog in Oslo"])), {"city"})
        among_others = row | {"names": ["Ann", "Ben"]}
        self.assertEqual(records.kept(Episode(row=among_others, notes=["Ann has a cat. Ben is in Oslo"])), {"pet"})

    def test_the_text_has_the_answer_and_does_not_depend_on_the_question(self):
        for people in 1, 12:
            texts = set()
            for asked in records.KINDS:
                [task] = records.tasks(1, 1, asked, people, held_out=False)
                text = task["prompt"][1]["content"]
                self.assertIn(f"{task['begin']} {task['facts'][asked]}.", text)
                self.assertEqual(text.count(task["begin"]), 1)
                texts.add(text)
            self.assertEqual(len(texts), 1)

    def test_held_out_tasks_share_no_name_or_value_with_the_others(self):
        def words(held_out):
            tasks = records.tasks(1, 300, "city", 1, held_out=held_out)
            return {word for task in tasks for word in (task["begin"].split()[0], *task["facts"].values())}

        self.assertEqual(len(words(True)), 20 + 6 * 12)
        self.assertEqual(words(True) & words(False), set())


class Training(unittest.TestCase):
    def train(self, file, arm):
        out = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        function, keys = plan.read_plan(FOLDER / file).trial(arm)
        small = {
            "model": str(EMBEDDED),
            "device": "cpu",
            "people": 1,
            "held_out": 2,
            "steps": 1,
            "groups": 1,
            "size": 2,
        }
        with contextlib.chdir(FOLDER):
            points = function(measure.Trial(1, 0, out, FOCUS), **keys | small)
        return points, list(Run(out / "focus/train-1").rows())

    def test_only_one_arm_trains_the_notes_and_no_request_has_the_question(self):
        decode = AutoTokenizer.from_pretrained(EMBEDDED).decode
        for file, arm, trained in ("plan.yaml", "notes trained", True), ("gpu.yaml", "notes left out", False):
            with self.subTest(file):
                (before, after), rows = self.train(file, arm)
                folds = [row for row in rows if row["kind"] == "fold"]
                self.assertEqual([trainable(row) for row in folds], [trained] * 2)
                for row in rows:
                    self.assertEqual("Where does" in decode(row["token_ids"]), row["kind"] == "task")
                    self.assertEqual("Repeat the most" in decode(row["token_ids"]), row["kind"] == "fold")
                self.assertEqual(after.generated_tokens, sum(sum(row["sampled_mask"]) for row in rows))
                self.assertEqual((before.round, after.round), (0, 1))


class Told(unittest.TestCase):
    def test_the_request_names_the_kind_and_never_the_value(self):
        decode = AutoTokenizer.from_pretrained(EMBEDDED).decode
        told = plan.read_plan(FOLDER / "told.yaml")
        [task] = records.tasks(1, 1, "city", 1, held_out=True)
        name, text = task["names"][0], task["prompt"][1]["content"]
        question = f"Where does {name} live?"
        cases = {
            "not told": ("Repeat the most important facts.", name, 0),
            "told in words": (f'Repeat the sentence that begins with "{name} lives in".', name, 0),
            "told": (question, name, 2),
            "told and begun": (question, f"{name} lives in", 2),
        }
        self.assertEqual(cases.keys(), told.arms.keys())
        for arm, (request, begin, examples) in cases.items():
            with self.subTest(arm), tempfile.TemporaryDirectory() as out, contextlib.chdir(FOLDER):
                function, keys = told.trial(arm)
                small = {"model": str(EMBEDDED), "held_out": 1, "examples": min(keys["examples"], 2)}
                [point] = function(measure.Trial(1, 0, pathlib.Path(out), FOCUS), **keys | small)
                rows = {row["kind"]: row for row in Run(f"{out}/run").rows()}
                fold, answer = (decode(given(rows[kind])) for kind in ("fold", "task"))
                self.assertIn(f"{text}\n{request}", fold)
                self.assertTrue(fold.endswith(begin), fold)
                self.assertEqual(records.named(fold.replace(text, ""), "city") & {task["facts"]["city"]}, set())
                self.assertEqual(fold.count("Where does"), examples + (request == question))
                self.assertLessEqual(sum(rows["fold"]["sampled_mask"]), 12)
                # The answer gets the notes and the question, but neither the text nor the examples.
                self.assertNotIn(text, answer)
                self.assertEqual(answer.count("Where does"), 1)
                self.assertTrue(answer.endswith(task["begin"]), answer)
                self.assertEqual(point.generated_tokens, sum(sum(row["sampled_mask"]) for row in rows.values()))


class Stored(unittest.TestCase):
    def setUp(self):
        self.readme = (FOLDER / "README.md").read_text()
        self.plans, self.lines, self.curves = {}, {}, {}
        for name, results in ("plan", "results.jsonl"), ("told", "told.jsonl"):
            self.plans[name] = one = plan.read_plan(FOLDER / f"{name}.yaml")
            self.lines[name] = run.read_results(FOLDER / results)
            points = {(line["arm"], line["seed"]): line["points"] for line in self.lines[name]}
            self.curves[name] = {arm: [points[arm, seed] for seed in one.seeds] for arm in one.arms}
        self.both = self.curves["plan"] | self.curves["told"]

    def test_the_results_are_those_of_todays_plans(self):
        for name, lines in self.lines.items():
            self.assertEqual({line["plan"] for line in lines}, {self.plans[name].digest()}, name)

    def test_all_arms_had_the_same_held_out_tasks(self):
        def right_values(arm):
            return [[text.split(" | ")[0] for text in point.examples] for point in report.side(self.both, arm)]

        self.assertEqual(self.plans["told"].seeds, self.plans["plan"].seeds)
        for arm in self.both:
            self.assertEqual(right_values(arm), right_values("notes trained@0"), arm)

    def test_the_readme_has_the_tables_of_the_training(self):
        self.assertIn(report.arms_table(self.curves["plan"]), self.readme)
        self.assertIn(report.differences_table(self.curves["plan"], self.plans["plan"].differences), self.readme)

    def test_the_readme_compares_the_baseline_with_the_training(self):
        def without_costs(table):
            return "\n".join(line.rsplit(" | ", len(report.COSTS))[0] + " |" for line in table.splitlines())

        differences = {
            "notes trained − told in words": ["notes trained", "told in words"],
            "notes trained − told": ["notes trained", "told"],
            "notes trained − told and begun": ["notes trained", "told and begun"],
            "notes left out − told": ["notes left out", "told"],
            "not told − untrained": ["not told", "notes trained@0"],
        }
        self.assertIn(without_costs(report.differences_table(self.both, differences)), self.readme)

    def test_the_readme_counts_the_right_answers_from_notes_that_have_the_fact(self):
        for arm in "notes trained", "told":
            right = []
            for kind, point in zip(records.KINDS, report.side(self.both, arm), strict=True):
                for value, notes, answer in (text.split(" | ") for text in point.examples):
                    if value in records.named(notes, kind):
                        right.append(records.named(answer, kind) == {value})
            self.assertIn(f" in {sum(right)} of {len(right)}", self.readme, arm)


class Report(unittest.TestCase):
    def test_the_tables_show_further_shares(self):
        def seeds(*shares):
            return [[measure.Point(1, 0, 0, 0, 0, 0, {"kept": share})] for share in shares]

        curves = {"a": seeds(0.5, 0.75), "b": seeds(0.25, 0.5)}
        self.assertIn("| solved, % | kept, % |", report.arms_table(curves))
        self.assertIn("| a | 1 | 0.0 ± 0.0 | 62.5 ± 158.8 |", report.arms_table(curves))
        self.assertIn("| +0.0 ± 0.0 | +25.0 ± 0.0 |", report.differences_table(curves, {"gap": ["a", "b"]}))
