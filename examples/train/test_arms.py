"""arms/run.py has right intervals and counts, goes on after a stop, and refuses a changed plan."""

import contextlib
import importlib
import json
import os
import pathlib
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
import types
import unittest

import torch
import yaml
from focus_rollouts import Run
from train import collect

ARMS = pathlib.Path(__file__).resolve().parent / "arms"
sys.path.append(str(ARMS))
measure, plan, report, trials = map(importlib.import_module, ("measure", "plan", "report", "trials"))
FOCUS = os.path.abspath(shutil.which(os.environ.get("FOCUS", "focus")) or "focus")

TOY = """
import os, pathlib, random, signal, sys
from measure import Point

def play(trial, *, credit, skill: float):
    with (trial.kept / "tries").open("a") as file:
        file.write("x")
    print(skill, trial.seed, "has", (trial.kept / "tries").read_text(), file=sys.stderr)
    if os.environ.get("KILL_AT") == f"{skill} {trial.seed}":
        os.kill(os.getpid(), signal.SIGKILL)
    with open("played.txt", "a") as file:
        print(skill, trial.seed, os.getpid(), file=file)
    return [Point(1, skill * random.Random(trial.seed).random(), 10, 5, 1, 2)]
"""
TOY_PLAN = {
    "seeds": [7, 8, 9],
    "common": {"trial": "toy.py:play"},
    "arms": {"a": {"credit": "grpo", "skill": 1}, "b": {"credit": "grpo", "skill": 0.5}},
    "differences": {"a - b": ["a", "b"]},
}


class InFolder(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.dir / "toy.py").write_text(TOY)
        self.write_plan()

    def write_plan(self, **changes):
        (self.dir / "plan.yaml").write_text(yaml.safe_dump(TOY_PLAN | changes))
        return self.dir / "plan.yaml"


class Intervals(unittest.TestCase):
    def test_quantiles_are_those_of_scipy(self):
        # scipy.stats.t.ppf(0.975, degrees), in version 1.17.1
        for degrees, want in {1: 12.706205, 2: 4.302653, 5: 2.570582, 32: 2.036933, 200: 1.971896}.items():
            self.assertAlmostEqual(report.t_quantile(degrees), want, places=5, msg=degrees)

    def test_differences_are_paired_as_in_scipy(self):
        def seeds(*pairs):
            return [[measure.Point(n, percent / 100, 0, 0, 0, 0) for n, percent in zip((4, 8), pair)] for pair in pairs]

        curves = {"a": seeds((0, 62), (0, 48), (0, 75), (0, 55)), "b": seeds((40, 0), (45, 0), (51, 0), (50, 0))}
        # The confidence_interval() of ttest_rel is -4.05 to 31.05, and that of ttest_1samp for a is 41.67 to 78.33.
        self.assertIn("| gap | +13.5 ± 17.6 |", report.differences_table(curves, {"gap": ["a", "b@4"]}))
        self.assertIn("| a | 8 | 60.0 ± 18.3 |", report.arms_table(curves))
        with self.assertRaisesRegex(plan.PlanError, "b@5: name one of the measured rounds 4, 8"):
            report.differences_table(curves, {"gap": ["a", "b@5"]})


class Script(InFolder):
    def run_script(self, out, *flags, **variables):
        command = [sys.executable, ARMS / "run.py", self.dir / "plan.yaml", "--out", self.dir / out, "--focus", FOCUS]
        return subprocess.run(
            [*command, *flags], env=os.environ | variables, capture_output=True, text=True, check=False
        )

    def lines(self, name):
        return (self.dir / name).read_text().splitlines()

    def test_a_stopped_comparison_ends_like_an_uninterrupted_one(self):
        stopped = self.run_script("stopped.jsonl", KILL_AT="0.5 9")
        self.assertIn("b, seed 9 ended with the status -9", stopped.stderr)
        with (self.dir / "stopped.jsonl").open("a") as file:
            file.write('{"plan": "half a li')
        self.assertIn("2 of the plan's 3 seeds", self.run_script("stopped.jsonl", "--show").stdout)
        resumed = self.run_script("stopped.jsonl")

        played = [line.rsplit(" ", 1) for line in self.lines("played.txt")]
        self.assertEqual([trial for trial, _ in played], ["1 7", "0.5 7", "1 8", "0.5 8", "1 9", "0.5 9"])
        self.assertEqual(len({process for _, process in played}), 6)

        whole = self.run_script("whole.jsonl", "--jobs", "2")
        self.assertIn("3 of the plan's 3 seeds", whole.stdout)
        self.assertEqual(resumed.stdout, whole.stdout)
        self.assertCountEqual(self.lines("stopped.jsonl"), self.lines("whole.jsonl"))
        self.assertEqual(self.lines("stopped.svg"), self.lines("whole.svg"))

    def test_a_stopped_trial_finds_its_own_folder_again(self):
        self.run_script("out.jsonl", KILL_AT="0.5 7")
        resumed = self.run_script("out.jsonl")
        self.assertEqual([line for line in resumed.stderr.splitlines() if "xx" in line], ["0.5 7 has xx"])
        self.assertEqual(list(self.dir.glob("out-*")), [])

        self.run_script("other.jsonl", KILL_AT="1 7")
        self.write_plan(seeds=[7, 8])
        self.assertNotIn("xx", self.run_script("other.jsonl").stderr)

    def test_an_arm_with_one_seed_is_paired_with_that_seed_and_has_no_interval(self):
        self.write_plan(arms=TOY_PLAN["arms"] | {"b": {"credit": "grpo", "skill": 0.5, "first_seeds": 1}})
        shown = self.run_script("out.jsonl").stdout
        self.assertEqual([line.rsplit(" ", 1)[0] for line in self.lines("played.txt")], ["1 7", "0.5 7", "1 8", "1 9"])
        half = 50 * random.Random(7).random()
        self.assertIn(f"| b | 1 | {half:.1f} |", shown)
        self.assertIn(f"| a - b | +{half:.1f} |", shown)
        self.assertIn("The arm 'b' and its differences have only 1 of them.", shown)

    def test_it_does_not_go_on_with_a_changed_plan(self):
        self.run_script("out.jsonl", KILL_AT="1 8")
        self.write_plan(seeds=[7, 8])
        refused = self.run_script("out.jsonl")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("out.jsonl is from another plan", refused.stderr)
        self.assertEqual(len(self.lines("out.jsonl")), 2)

    def test_results_of_two_builds_get_a_warning(self):
        self.run_script("out.jsonl", KILL_AT="1 9")
        self.assertNotIn("several builds", self.run_script("out.jsonl", "--show").stderr)
        resumed = self.run_script("out.jsonl", "--focus", sys.executable)
        self.assertIn("3 of the plan's 3 seeds", resumed.stdout)
        self.assertIn("out.jsonl has results of several builds of focus", resumed.stderr)


class Plans(InFolder):
    def test_the_digest_follows_the_files_of_a_job_but_not_its_comments(self):
        read = plan.read_plan(self.write_plan(common={"trial": "toy.py:play", "job": "job.yaml"}))

        def digest_after(name, text):
            (self.dir / name).write_text(text)
            return read.digest()

        digest_after("scorer.py", "A = 1")
        first = digest_after("job.yaml", "value: scorer.py")
        self.assertEqual(digest_after("job.yaml", "value: scorer.py  # why"), first)
        changed = [
            digest_after("job.yaml", "value: scorer.py\nseed: 2"),
            digest_after("scorer.py", "A = 2"),
            digest_after("toy.py", ""),
        ]
        self.assertEqual(len({first, *changed}), 4)

    def test_a_mistake_is_named(self):
        def only(**keys):
            return {"arms": {"a": keys}, "differences": {}}

        for message, changes in {
            "exactly the keys": {"seed": 1},
            "each only once": {"seeds": [1, 1]},
            "arm 'a' must name its own credit": only(skill=1),
            "arm 'a': .*'skil'; the keys of its trial are credit, skill": only(credit="grpo", skill=1, skil=1),
            "skill is '3e-4': write a number": only(credit="grpo", skill="3e-4"),
            "first_seeds is 0: write": only(credit="grpo", skill=1, first_seeds=0),
            "there is no file .*none.py": only(credit="grpo", trial="none.py:play"),
            "has no function 'trainig'": only(credit="grpo", trial="trainig"),
            "difference 'd' must list two of these arms: a, b": {"differences": {"d": ["a", "c"]}},
        }.items():
            with self.subTest(message), self.assertRaisesRegex(plan.PlanError, message):
                plan.read_plan(self.write_plan(**changes)).trial("a")

    def test_the_plans_fit_their_trials_and_share_no_seed(self):
        paths = [path for path in ARMS.glob("*/*.yaml") if "arms" in yaml.safe_load(path.read_text())]
        seeds = []
        for path in paths:
            read = plan.read_plan(path)
            if path == ARMS / "what_to_keep/told.yaml":
                # Its arms are paired with those of the training, so they need the same held-out tasks.
                self.assertEqual(read.seeds, plan.read_plan(path.with_name("plan.yaml")).seeds)
            else:
                seeds += read.seeds
            for arm in read.arms:
                read.trial(arm)
        self.assertGreater(len(paths), 0)
        self.assertEqual(len(seeds), len(set(seeds)))

    def test_each_page_shows_its_stored_results(self):
        stored = list(ARMS.glob("*/*.jsonl"))
        stored.remove(ARMS / "test_time/stories.jsonl")
        self.assertTrue(stored)
        for results in stored:
            table = results.with_name("plan.yaml") if results.stem == "results" else results.with_suffix(".yaml")
            copy = shutil.copy(results, self.dir)
            shown = subprocess.check_output(
                [sys.executable, ARMS / "run.py", table, "--show", "--out", copy], text=True
            )
            self.assertIn(shown, results.with_name("README.md").read_text(), results)


class Trials(InFolder):
    def play(self, path, arm, seed=1, position=0, **changes):
        """Plays an arm of a plan, and returns its points and the folder of its run."""
        function, keys = plan.read_plan(ARMS / path).trial(arm)
        out = pathlib.Path(tempfile.mkdtemp(dir=self.dir))
        with contextlib.chdir((ARMS / path).parent):
            return function(measure.Trial(seed, position, out, FOCUS), **keys | changes), out / "run"

    def test_a_fork_counts_the_stored_tokens_and_those_that_the_model_reads(self):
        read = []

        def count(module, inputs):
            if isinstance(module, torch.nn.Embedding):
                read.append(inputs[0].numel())

        with torch.nn.modules.module.register_module_forward_pre_hook(count):
            [point], run = self.play("late_fork/plan.yaml", "fork", tokens=500, measure=[2], held_out=1)
        rows = list(Run(run).rows())
        # A shared turn has a loss in only one row.
        self.assertEqual(point.generated_tokens, sum(sum(row["loss_mask"]) for row in rows))
        self.assertGreaterEqual(point.generated_tokens, 1000)
        self.assertEqual(point.trainer_tokens, sum(read))
        self.assertGreater(point.trainer_tokens, 0)
        notes = {(row["group_id"], tuple(row["token_ids"])) for row in rows if row["kind"] == "fold"}
        self.assertGreater(len(notes), len({group for group, _ in notes}), "the branches share their notes")

    def test_arms_share_the_held_out_tasks_of_a_seed_and_seeds_do_not(self):
        def questions(arm, seed):
            _, run = self.play("notes/plan.yaml", arm, seed, measure=[0], held_out=3)
            [held_out] = (run / "evaluations").glob("*/")
            return {episode.messages[1]["content"] for episode in Run(held_out).episodes()}

        first = questions("notes trained", 1)
        self.assertEqual(questions("notes left out", 1), first)
        self.assertFalse(questions("notes trained", 2) & first)

    def test_an_evaluation_counts_the_steps_that_its_search_has_given_up(self):
        log = self.dir / "sampled.txt"
        (self.dir / "wasteful.py").write_text(f"""
async def search(t):
    paths = await t.expand([t.root] * 2, steps=1) + await t.expand([t.root])
    with open({str(log)!r}, "a") as file:
        print(sum(len(node.logprobs) for path in paths for node in path), file=file)
""")
        [point], _ = self.play("test_time/retry.yaml", "retry", held_out=2, set={"search": f"{self.dir}/wasteful.py"})
        # The lines before these are from the rehearsal.
        self.assertEqual(point.generated_tokens, sum(map(int, log.read_text().split()[-2:])))

    def test_an_evaluation_scores_only_the_rollouts_that_the_scorer_likes_best(self):
        [point], run = self.play("test_time/retry.yaml", "retry", held_out=4, set={"search.size": 4})
        [played] = {path.parent for path in run.rglob("run.json")}
        rewards = {}
        for episode in Run(played).episodes():
            rewards.setdefault(episode.task_id, {}).setdefault(episode.turns[-1].node.value, []).append(episode.reward)
        chosen = statistics.mean(statistics.mean(by_value[max(by_value)]) for by_value in rewards.values())
        self.assertAlmostEqual(point.solved, chosen, places=5)
        self.assertNotAlmostEqual(chosen, statistics.mean(episode.reward for episode in Run(played).episodes()))

    def test_each_seed_gets_its_own_rows_of_a_file(self):
        rows = [{"id": f"row-{n}", "prompt": "1 + 1", "answer": "2"} for n in range(5)]
        (self.dir / "rows.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
        job = {"tasks": "rows.jsonl", "policy": "tinylm", "reward": "exact", "agent": {"max_tokens": 1}}
        quiet = dict.fromkeys(["reply-cut", "reward-constant", "eval-tasks"], "ignore")
        (self.dir / "job.yaml").write_text(yaml.safe_dump(job | {"warnings": quiet}))
        keys = {"job": f"{self.dir}/job.yaml", "tasks": f"{self.dir}/rows.jsonl", "held_out": 2}
        _, run = self.play("test_time/retry.yaml", "greedy", position=1, **keys)
        [played] = {path.parent for path in run.rglob("run.json")}
        self.assertEqual({row["task_id"] for row in Run(played).rows()}, {"row-2", "row-3"})
        with self.assertRaisesRegex(ValueError, "got 1 tasks: add tasks"):
            self.play("test_time/retry.yaml", "greedy", position=2, **keys)

    def test_the_clock_counts_a_process_below_and_leaves_out_a_stop(self):
        def spin(seconds):
            code = f"import time\nwhile time.process_time() < {seconds}: pass\nprint(flush=True)\ninput()"
            process = subprocess.Popen([sys.executable, "-c", code], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            process.stdout.readline()
            return process

        began = time.process_time()
        clock = measure.Clock()
        running = spin(0.2)
        with clock.stopped():
            spin(0.3).communicate(b"\n")
        trainer, while_running = clock.read()
        self.assertLessEqual(trainer, time.process_time() - began + 0.01)
        running.communicate(b"\n")
        _, after_its_end = clock.read()
        for seconds in while_running, after_its_end:
            self.assertAlmostEqual(seconds, 0.25, delta=0.1)


class Rounds(unittest.TestCase):
    def test_a_round_of_train_py_ends_with_the_batch_that_reaches_its_tokens(self):
        job = types.SimpleNamespace(
            batch=lambda groups: types.SimpleNamespace(metrics={"generated_tokens": 50 * groups})
        )
        self.assertEqual([len(collect(job, 2, tokens)) for tokens in (-1, 0, 100, 101, 300)], [1, 1, 1, 2, 3])
