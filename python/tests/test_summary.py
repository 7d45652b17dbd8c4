"""The summary of a run in a notebook, against that of `focus run`."""

import html
import json
import pathlib
import re
import subprocess
import tempfile
import unittest

import runs
from focus_rollouts import Run
from focus_rollouts._running import _program

FIRST_REPLY_DECIDES = """
class Game:
    def reset(self, **row):
        self.replies = []

    def step(self, reply):
        self.replies.append(reply)
        done = len(self.replies) == 2
        return "Again.", done * float(self.replies[0]), done
"""


def lines_of(run):
    return [
        (name, html.unescape(text))
        for name, text in re.findall("<th .*?>(.*?)</th><td .*?>(.*?)</td>", run._repr_html_())
    ]


class SummaryTest(unittest.TestCase):
    def test_pairs_says_whether_it_has_paid_also_after_a_resume(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "replies.json").write_text(json.dumps([{"prompt": "Go", "turns": [["0", "1"], ["0", "1"]]}]))
        (folder / "tasks.jsonl").write_text("".join(json.dumps({"prompt": f"Go {n}"}) + "\n" for n in range(50)))
        (folder / "game.py").write_text(FIRST_REPLY_DECIDES)
        job = {"tasks": "tasks.jsonl", "env": "game.py", "policy": {"kind": "scripted", "path": "replies.json"}}
        job |= {"search": {"kind": "pairs", "steps": 1}, "python": {"workers": 1}}
        (folder / "job.yaml").write_text(json.dumps(job))

        def printed(*flags):
            command = [_program.find(None), "run", "job.yaml", "--out=run", *flags]
            return subprocess.run(command, cwd=folder, check=True, capture_output=True, text=True).stdout

        [text] = re.findall("(?m)^fork +(.*)", printed())
        self.assertRegex(text, "^0 % of the rewards' variance arises after the fork")
        self.assertIn(text, printed("--resume"))
        self.assertEqual(json.loads(printed("--resume", "--json"))["twins"]["verdict"]["text"], text)
        self.assertIn(("fork", text), lines_of(Run(folder / "run")))

    def test_each_line_is_one_of_focus_and_names_are_escaped(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="<script>")))
        (folder / "score.py").write_text(
            "def score(completions, completion_ids, **_):\n    return [sum(ids) % 7 / 2 for ids in completion_ids]\n"
        )
        reward = "reward={path: score.py, as: <script>, weight: 0.5}"
        settings = [
            "tasks.count=3",
            "search={size: 2, solved_above: 1.25}",
            "env.limits.round_calls=2",
            "sampling.top_k=5",
            runs.FOLDS,
            runs.REPLACES,
            reward,
        ]
        command = [
            _program.find(None),
            "run",
            runs.REPOSITORY / "examples/notes.yaml",
            "--out=run",
            *(f"--set={one}" for one in settings),
        ]
        done = subprocess.run(command, cwd=folder, check=True, capture_output=True, text=True)
        printed = re.sub(r", \d+ tokens/s", "", " ".join(done.stdout.split()))  # a stored run has no rate
        run = Run(folder / "run")
        self.assertNotIn("<script>", run._repr_html_())
        lines = dict(lines_of(run)[1:])
        self.assertLessEqual({"folds", "warning", "stops"}, set(lines))
        self.assertIn(lines.pop("rollouts").replace(";", " of 3 tasks;"), printed)
        self.assertIn(lines.pop("part").replace(":", ""), printed)
        self.assertIn(f" {lines.pop('sequences')} sequences", printed)
        self.assertIn(lines.pop("warning"), done.stderr)
        for name, text in lines.items():
            self.assertIn(f"{name} {text}", printed)
        mean = re.search(r"reward mean (\S+);", printed)[1]
        self.assertEqual(repr(run), f"<Run {run.path}: complete, 6 rollouts, mean reward {mean}>")

    def test_the_runs_of_all_releases_have_one(self):
        manifests = list(runs.REPOSITORY.glob("cmd/testdata/released/**/manifest.json"))
        self.assertTrue(manifests)
        for manifest in manifests:
            run = Run(manifest.parent)
            self.assertIn(run.state, repr(run))
            self.assertIn("sequences", dict(lines_of(run)))

    def test_a_folder_without_a_run_says_so(self):
        self.assertIsNone(Run("nowhere")._repr_html_())
        self.assertIn("no manifest.json", repr(Run("nowhere")))
