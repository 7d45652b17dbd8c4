"""Every reader of a run against the figures that a search has noted itself."""

import contextlib
import copy
import io
import json
import pathlib
import pickle
import re
import subprocess
import tempfile
import unittest
import urllib.request
import warnings
from statistics import fmean

import yaml
from focus_rollouts import Job, JobError, Run, RunError
from focus_rollouts._reading import _commands
from focus_rollouts._running import _program
from waiting import wait_until

GAME = """
class Game:
    def reset(self, **row):
        self.steps = 0

    def step(self, reply):
        self.steps += 1
        return "Again.", 0.0, self.steps == 2
"""
REWARD = """
from focus_rollouts import Episode

def score(episode: Episode):
    texts = [message["content"] for message in episode.messages]
    if "Hint" in texts:
        return 1
    return sum(int(text) for text in texts if text.isdigit()) / 8 * (episode.row["name"] != "hard")
"""
SEARCH = """
import json

async def search(t):
    [[a], [b]] = await t.expand([t.root] * 2, steps=1)
    while t.row["name"] == "endless":
        await t.expand([t.root], steps=1)
    paths = {
        "a": await t.expand([a] * 3),
        "b": await t.expand([b]),
        "probes": await t.expand([b] * 2, train=False),
        "apart": await t.expand([a] * 2, apart=True),
        "hinted": await t.expand([a], say=[{"role": "user", "content": "Hint"}]),
    }
    with open(t.row["name"] + ".json", "w") as file:
        json.dump({kind: [path[-1].reward for path in some] for kind, some in paths.items()}, file)
    return paths if t.row["name"] == "mute" else max((path[-1] for path in paths["a"]), key=lambda n: n.reward)
"""
FINISHED = ["easy", "mute", "hard"]


def focus(*args):
    done = subprocess.run([_program.find(None), *args], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def page(address, path=""):
    root, key = address.split("?key=")
    request = urllib.request.Request(root + path, headers={"Authorization": f"Bearer {key}"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
        return answer.read().decode()


class InFolder(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        self.enterContext(warnings.catch_warnings(action="ignore"))
        pathlib.Path("replies.yaml").write_text(json.dumps([{"prompt": "Play", "turns": [list("1234")] * 2}]))
        self.policy = {"kind": "scripted", "path": "replies.yaml"}

    def viewer(self, run):
        address = run.view(wait=False)
        self.addCleanup(_commands.end_viewer, run.path.resolve())
        wait_until("the viewer has read the run", lambda: "Reading the index" not in page(address))
        return address


class FiguresTest(InFolder):
    def test_all_readers_of_a_search_agree_with_its_own_notes(self):
        rows = [{"id": name, "name": name, "prompt": "Play"} for name in [*FINISHED, "endless"]]
        search = {"path": "search.py", "budget": {"generated_tokens": 100}}
        job = {"tasks": "tasks.jsonl", "env": "game.py", "reward": "score.py", "search": search, "policy": self.policy}
        job |= {"agent": {"max_tokens": 4, "max_steps": 3}, "python": {"workers": 1}, "seed": 2}
        pathlib.Path("job.yaml").write_text(json.dumps(job))
        pathlib.Path("tasks.jsonl").write_text("\n".join(map(json.dumps, rows)))
        pathlib.Path("game.py").write_text(GAME)
        pathlib.Path("score.py").write_text(REWARD)
        pathlib.Path("search.py").write_text(SEARCH)

        printed = focus("run", "job.yaml", "--out=run")
        noted = {name: json.loads(pathlib.Path(f"{name}.json").read_text()) for name in FINISHED}
        rewards = [reward for task in noted.values() for reward in task["a"] + task["b"]]
        mean, wins = fmean(rewards), sum(reward > 0.5 for reward in rewards)
        left_out = {"hinted": 3, "probes": 6, "apart": 6}
        in_words = "3 hinted rollouts, 6 probes, 6 branches that are compared apart, 1 task whose search finished no"
        run = Run("run")
        address = self.viewer(run)
        tokens = sum(sum(batch["tokens"].to_pylist()) for batch in run.batches("nodes"))

        self.assertIn(f"mean {mean:.3f}; above 0.5 in {wins} of 12 rollouts", printed)
        self.assertIn(f"2 of 4 tasks with {tokens} generated tokens", printed)
        self.assertRegex(printed, "hinted +above 0.5 in 3 of 3")
        self.assertIn(f"21 rollouts, mean reward {mean:.3f}, which leaves out 9, and 6 probes", repr(run))
        self.assertEqual(run.summary()["rollouts"], 21)
        want = {"mean_reward": mean, "successes": wins, "left_out": left_out, "hinted_successes": 3}
        want |= {"tasks_solved": 2, "tasks_tried": 4}
        self.assertEqual({key: value for key, value in run.summary().items() if key in want}, want)
        first_page = page(address)
        self.assertIn(f"<small>{wins} of 12</small>", first_page)
        self.assertIn("<small>2 of 4 tasks</small>", first_page)
        self.assertRegex(focus("inspect", "run"), "solved +2 of 4 tasks")
        hints = {(e.hinted, *(turn.node.hinted for turn in e.turns)) for e in run.episodes()}
        self.assertEqual(hints, {(False, False, False), (True, False, True)})
        table = focus("inspect", "run", "--tasks")
        self.assertIn("their pass@k is not the model's", table)
        self.assertRegex(table, f"mean of all +{wins / 12:.3f}")
        for text in printed, first_page, table, focus("inspect", "run"):
            self.assertIn(in_words, text)

        easy = noted["easy"]
        self.assertRegex(focus("tail", "run"), f"easy: .* mean {fmean(easy['a'] + easy['b']):.3f}.* 3 left out")
        a, b = fmean(easy["a"]), fmean(easy["b"] + easy["probes"])
        self.assertNotEqual(a, fmean(easy["a"] + easy["apart"]), "or the test would not notice these branches")
        nodes = run.tree("easy")["nodes"]
        drawn = focus("inspect", "run", "--tree=easy")
        shown = page(address, f"{run.manifest()['run_id']}/tree/easy")
        for node, value in enumerate([(a + b) / 2, fmean(easy["apart"]), b]):
            self.assertAlmostEqual(nodes[node]["expected_reward"], value)
            self.assertRegex(drawn, f"#{node} .*V {value:.3g} ")
            self.assertEqual(re.search(rf'(?s)id="n{node}".*?>value (.*?)<', shown)[1], f"{value:.2f}")
        self.assertAlmostEqual(nodes[1]["value"], nodes[1]["expected_reward"])

        result = json.loads(focus("eval", "job.yaml", "--keep-search", "--json"))["results"][0]
        self.assertEqual((result["mean_reward"], result["metrics"]["reward/mean"]), (mean, mean))
        self.assertEqual((result["left_out"], result["hinted"]["count"]), (left_out, 3))
        self.assertEqual(result["solved_tasks"], {"tasks": 4, "solved": 2, "unfinished": 1, "generated_tokens": tokens})
        self.assertAlmostEqual(result["success"]["value"], wins / 16)
        self.assertEqual([task["returned"] for task in result["tasks"]], [1, 0, 0, 0])
        self.assertEqual(result["returned"]["value"], 0.25)

        self.assertEqual(run.export("0.jsonl", reward=0).read_text(), focus("export", "run", "--reward=0"))
        self.assertEqual(run.export("pairs.jsonl", pairs=True).read_text(), focus("export", "run", "--pairs"))
        self.assertRaisesRegex(JobError, "must end with .jsonl", run.export, "out.csv")
        self.assertRaisesRegex(RunError, "no manifest", Run("nowhere").summary)

    def test_tasks_are_not_held_out_if_another_source_can_play_them(self):
        mix = [{"name": "a", "env": {"kind": "calculator", "split": "train"}}, {"name": "b", "env": "calculator"}]
        job = {"mix": mix, "tasks": {"count": 2}, "policy": "tinylm", "agent": {"max_tokens": 2}}
        pathlib.Path("job.yaml").write_text(json.dumps(job))
        self.assertIn("1 task of a and 1 task of b", focus("eval", "job.yaml", "--count=1", "--rollouts=1"))

    def test_a_vote_of_one_rollout_is_that_rollout(self):
        pathlib.Path("replies.yaml").write_text('[{prompt: "?", turns: [["4"]]}]')
        rows = [{"prompt": "2+2?", "answer": 4}, *[{"prompt": "3+3?", "answer": 6}] * 3]
        with Job(tasks=rows, reward="number", policy=self.policy) as job:
            one, two = job.evaluate(rollouts=1), job.evaluate(rollouts=2)
        self.assertEqual(one["success"]["value"], 0.25)
        self.assertEqual(one["majority"], one["success"])
        self.assertEqual(two["pass_at"], [{"k": 2, **one["success"]}])


HINTING = """
async def search(t):
    [path] = await t.expand([t.root], say=[{"role": "user", "content": "Hint"}])
    return path[-1] if t.row["returns"] else None
"""
ASKING = """
async def search(t):
    await t.ask([{"role": "user", "content": "Play"}])
    await t.expand([t.root])
"""
UNTRAINED = """
async def compact(c):
    if c.turn == 0:
        await c.ask(c.seed, 48, tools=True, train=False)
"""


class WordsTest(InFolder):
    def run_search(self, source, epochs=1):
        rows = [{"prompt": "Play", "answer": 4, "returns": returns} for returns in (True, False)]
        job = {"tasks": {"path": "tasks.jsonl", "epochs": epochs}, "reward": "number", "search": "search.py"}
        pathlib.Path("job.yaml").write_text(json.dumps(job | {"policy": self.policy, "python": {"workers": 1}}))
        pathlib.Path("tasks.jsonl").write_text("\n".join(map(json.dumps, rows)))
        pathlib.Path("replies.yaml").write_text('[{turns: [["4"]]}]')
        pathlib.Path("search.py").write_text(source)
        printed = focus("run", "job.yaml", "--out=run")
        self.assertNotIn("tree-unbranched", printed)
        return printed

    def test_a_search_with_only_hinted_rollouts(self):
        printed = self.run_search(HINTING)
        for text in printed, Run("run")._repr_html_():
            self.assertIn("no mean: it leaves out every rollout that has a reward", text)
        for text in printed, focus("inspect", "run"):
            self.assertIn("2 hinted rollouts, 2 tasks whose search finished no rollout that counts", text)
        evaluated = focus("eval", "job.yaml", "--keep-search")
        self.assertRegex(evaluated, "returned a right answer in 1 of 2 tasks .* without a hint solved 0")

    def test_a_search_that_asks_in_three_epochs(self):
        self.assertIn("of 6 tasks, counted once in each epoch;", self.run_search(ASKING, epochs=3))

    def test_steps_have_only_what_the_main_agent_saw(self):
        example = pathlib.Path(__file__).parents[2] / "examples/methods/subagents.yaml"
        focus("run", str(example), "--out=run", "--set=python.workers=1")
        mask = {"kind": "mask_observations", "trigger": {"kind": "turns"}, "keep": 1, "batch": 1}
        managers = json.dumps([str(example.with_suffix(".py")), mask])
        focus("run", str(example), "--out=masked", "--set=python.workers=1", f"--set=context={managers}")
        self.assertTrue(any(any(row["span_context_version"]) for row in Run("masked").rows()))
        for args in ["masked"], ["run"], ["run", "--notes"]:
            path = json.loads(focus("export", "--steps", *args).splitlines()[0])
            text = "".join(path["completions"])
            self.assertEqual(re.findall(r'"name": "(\w+)"', text), ["delegate", "read"])
            self.assertRegex(text, r"</tool_call>\s+Report 1: Ada Voss built the Heron.\s+<tool_call>\n.*Ada Voss")
        self.assertEqual(focus("inspect", "run", path["rollout_id"]).count(", sub-agent"), 2)
        run = Run("run")
        shown = page(self.viewer(run), f"{run.manifest()['run_id']}/rollout/{path['rollout_id']}")
        self.assertEqual(shown.count("<b>Sub-agent</b>"), 1)

    def test_a_group_that_untrained_sub_agents_have_ended(self):
        job = {"tasks": {"count": 2}, "env": {"kind": "calculator", "max_ops": 3, "split": "heldout"}, "seed": 1}
        job |= {"policy": "tinylm", "agent": {"max_tokens": 48, "max_steps": 6}, "context": "untrained.py"}
        job |= {"search": {"kind": "group", "size": 4}, "python": {"workers": 1}}
        pathlib.Path("job.yaml").write_text(json.dumps(job))
        pathlib.Path("untrained.py").write_text(UNTRAINED)
        self.assertNotIn("zero variance", focus("run", "job.yaml", "--out=run"))
        listed = json.loads(focus("inspect", "run", "--json"))["first"]
        self.assertEqual(len({(one["task_id"], one["reward"]) for one in listed}), 4)
        silent = [one["rollout_id"] for one in listed if one["turns"] == 0]
        self.assertIn(", sub-agent", focus("inspect", "run", silent[0]))
        done = subprocess.run([_program.find(None), "export", "run"], capture_output=True, text=True, check=True)
        self.assertIn(f"also left out: {len(silent)} rollouts with only notes, sub-agents", done.stderr)


def score(response):
    return None if response == "1" else {"score": int(response) / 4, "four": response == "4"}


class EvaluationTest(InFolder):
    def job(self, **keys):
        tasks = [{"prompt": "Play"}]
        reward = {"path": score, "on_error": "skip"}
        return self.enterContext(Job(tasks=tasks, reward=reward, policy=self.policy, out="run", **keys))

    def test_it_is_a_run_that_no_batch_has(self):
        job = self.job()
        result = job.evaluate([{"prompt": "Play a test"}], rollouts=16)
        batch = job.play([{"prompt": "Play"}] * 8)
        with self.assertWarnsRegex(UserWarning, r"own dataset\. If you train on them, pass others"):
            job.evaluate()
        job.close()
        self.assertIn("return 0 for a wrong answer", pathlib.Path("run/warnings.json").read_text())

        answers = [episode.answer for episode in result.episodes()]
        scored = [int(answer) for answer in answers if answer != "1"]
        self.assertEqual(len(answers), 16)
        self.assertEqual(result["mean_reward"], fmean(scored) / 4)
        self.assertEqual(result.metrics["rewards/score/four"], scored.count(4) / len(scored))
        self.assertEqual(result.run.summary()["left_out"], {"without_reward": answers.count("1")})
        of_training = {key for key in batch.metrics if re.search("dropped|stale|wait", key)}
        of_training |= {name for name in batch.metrics if name.startswith(("seconds/", "bounded_by/"))}
        self.assertEqual(set(result.metrics), set(batch.metrics) - of_training)
        self.assertNotIn("a test", str([*batch.rows(), *Run("run").rows()]))
        self.assertEqual(json.loads(json.dumps(result)), pickle.loads(pickle.dumps(result)))
        self.assertNotIn(b"focus_rollouts", pickle.dumps(result))
        for dump in yaml.dump, yaml.safe_dump:
            for same in result, copy.copy(result), copy.deepcopy(result):
                self.assertEqual(dump(same), dump(dict(result)))

        self.assertEqual(self.viewer(result.run), result.view(wait=False))
        self.assertIn("Play a test", page(result.view(wait=False)))
        training = page(self.viewer(Run("run")))
        self.assertEqual(training.count("Success in evaluations"), 2)
        self.assertEqual(training.count("The job can also train on these tasks"), 1)

    def test_an_override_is_followed_or_named(self):
        job = self.job()
        self.assertRaisesRegex(JobError, "policy cannot change", job.evaluate, set={"policy.path": "other.yaml"})
        self.assertEqual(list(pathlib.Path("run/evaluations").iterdir()), [])
        with self.assertWarnsRegex(UserWarning, "search.size has no effect"):
            job.evaluate(set={"policy.path": "replies.yaml", "search.size": 2})

    def test_the_size_limit_and_a_new_run_delete_old_evaluations(self):
        job = self.job(output={"max_mib": 1})
        folders = [job.evaluate(rollouts=16).run.path for _ in range(3)]
        self.assertEqual([folders[0].exists(), folders[2].exists()], [False, True])
        own = pathlib.Path("run/evaluations/123456")
        own.mkdir()
        notes = folders[2] / "notes.txt"
        notes.write_text("mine")
        self.job(replace=True)
        self.assertEqual({path.name for path in own.parent.rglob("*")}, {own.name, folders[2].name, notes.name})
