"""The viewer shows of a restarted training exactly the rollouts that are in its weights."""

import json
import os
import pathlib
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

import runs
from focus_rollouts import Job, JobError
from focus_rollouts.plugins._jobfile import JobFile, Sampling
from focus_rollouts.plugins._player import Player

MODEL = str(runs.REPOSITORY / "policy/tinylm/model")
TASKS = [{"prompt": "Count to 1."}, {"prompt": "Count to 2."}]


def rewards_of(groups):
    """Returns the reward of each rollout by its id."""
    return {row["rollout_id"]: row["reward_outcome"] for group in groups for row in group}


class RestartsTest(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.out = self.dir / "focus"
        (self.dir / "score.py").write_text("def score(response):\n    return sum(response.encode()) % 101 / 100\n")
        (self.dir / "tasks.jsonl").write_text("".join(json.dumps(task) + "\n" for task in TASKS))
        self.job = self.dir / "job.yaml"
        self.job.write_text("reward: score.py\npolicy: tinylm\nagent: {max_tokens: 4}\npython: {workers: 1}\n")

    def viewer(self):
        """Starts the viewer, and returns a function that reads a page."""
        command = [os.environ["FOCUS"], "view", self.out, "--no-key", "--addr=127.0.0.1:0"]
        viewer = self.enterContext(subprocess.Popen(command, stderr=subprocess.PIPE, text=True))
        self.addCleanup(viewer.terminate)
        root = next(found[0] for line in viewer.stderr if (found := re.search(r"http://127\.0\.0\.1:\d+/", line)))
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def read(path=""):
            for _ in range(6000):
                with opener.open(root + path) as answer:
                    page = answer.read().decode()
                if "Reading the index" not in page and 'http-equiv="refresh"' not in page:
                    return page
                time.sleep(0.05)
            raise TimeoutError(f"{path} is never indexed")

        return read

    def assert_shows(self, read, name, steps):
        """Checks the page of a training against the rewards that the trainer has got for each of its steps."""
        for step in range(1, len(steps) + 3):
            page = read(f"{name}/?show=rollouts&q=step:{step}")
            want = steps[step - 1] if step <= len(steps) else {}
            shown = re.findall(r'class="open" href="rollout/([0-9a-f]{16}(?:-\d+)?)', page)
            raw = [json.loads(read(f"{name}/raw/{rollout}")) for rollout in shown]
            self.assertEqual((len(shown), rewards_of(raw)), (len(want), want), f"step {step}")
        page = read(f"{name}/")
        everything = [reward for rewards in steps for reward in rewards.values()]
        self.assertRegex(page, rf"<dt>rollouts</dt><dd><a[^>]*>{len(everything)}<")
        mean = re.findall(r"<dt>mean reward</dt><dd>([\d.]+)", page)
        self.assertAlmostEqual(float(mean[0]), statistics.fmean(everything), delta=1e-3)
        curve = page.split("Reward by step")[2].split("</svg>")[0]
        points = dict(re.findall(r"<title>step (\d+), version [^:]*: ([\d.]+)", curve))
        self.assertEqual(list(points), [str(step + 1) for step in range(len(steps))])
        for point, rewards in zip(points.values(), steps):
            self.assertAlmostEqual(float(point), statistics.fmean(rewards.values()), delta=1e-3)
        return page

    def test_a_loop_that_is_killed_and_goes_on_from_an_older_state(self):
        settings = ["tasks.path=" + str(self.dir / "tasks.jsonl"), "tasks.epochs=20", "search.size=2"]
        for first, second in ("run", "run"), ("train-1", "train-2"):
            with self.subTest(second):
                self.out = self.dir / f"out-{second}"
                steps, states = [], {}
                job = self.enterContext(Job(self.job, out=self.out / first, set=settings, max_staleness=1))
                for step in range(1, 8):
                    steps.append(rewards_of(job.batch(groups=1)))
                    job.update_weights(MODEL, step)
                    states[step] = job.state_dict()
                    if step in (2, 6):
                        job.evaluate(TASKS, rollouts=1)
                os.kill(job.pid, signal.SIGKILL)
                with self.assertRaises(JobError):
                    job.batch(groups=1)
                del steps[4:]
                with Job(self.job, out=self.out / second, set=settings, state=states[4]) as job:
                    job.update_weights(MODEL, 4)
                    for step in 5, 6:
                        steps.append(rewards_of(job.batch(groups=1)))
                        if step == 5:
                            job.update_weights(MODEL, step)
                            job.evaluate(TASKS, rollouts=1)
                read = self.viewer()
                page = self.assert_shows(read, re.findall(r'data-run="([^"]*)"', read())[0], steps)
                self.assertEqual(re.findall(r"<title>step (\d+): ", page), ["2", "5"])
                self.assertIn(">5 to 7<", page)

    def test_a_killed_trainer_has_not_finished(self):
        settings = {"out": str(self.out), "set": ["search.size=2"]}
        script = f"""if True:
            import os, focus_rollouts
            job = focus_rollouts.Job({str(self.job)!r}, **{settings!r})
            job.play({TASKS!r})
            os.kill(os.getpid(), 9)"""
        self.assertEqual(subprocess.run([sys.executable, "-c", script], check=False).returncode, -signal.SIGKILL)
        read = self.viewer()

        def state_after(earlier):
            for _ in range(6000):
                state = re.findall(r'class="state[^"]*">([^<]*)', read())[0]
                if state not in ("running", "loading", earlier):
                    return state
                time.sleep(0.05)
            return earlier

        self.assertEqual(state_after(""), "not closed")
        self.assertIn("The trainer has ended without closing this job", read())
        with Job(self.job, **settings) as job:
            job.play(TASKS)
        self.assertEqual(state_after("not closed"), "finished")

    def test_the_runs_of_a_plug_in(self):
        def train(versions, replaced_at=None):
            file = JobFile(self.job, [])
            player = Player(file, self.out)
            self.addCleanup(player.close)
            steps = []
            for version in versions:
                if version == replaced_at:
                    player.make_way()
                job = player.job("train", file.training(Sampling(2, 4, 1, 1, None)), version, MODEL)
                steps.append(rewards_of(player.play(job, TASKS[version % 2 :][:1])[0]))
            player.close()
            return steps

        first = train(range(5))
        resumed = train(range(2, 4), replaced_at=3)
        fresh = train(range(2))
        self.assertEqual(first[0].keys(), resumed[0].keys(), "the case needs two runs with the same ids")
        origins = [json.loads(path.read_text()) for path in sorted(self.out.glob("train-*/origin.json"))]
        self.assertEqual([one["after"] for one in origins], [None, None, origins[1]["id"], None])
        for _ in "with origin.json", "as an earlier release has written them":
            read = self.viewer()
            rows = re.findall(r'class="open" href="([^/]*)/">([^<]*)', read())
            self.assertEqual([called for _, called in rows], ["train-1 to train-3", "train-4"])
            self.assert_shows(read, rows[0][0], first[:2] + resumed)
            self.assert_shows(read, rows[1][0], fresh)
            for path in self.out.glob("train-*/origin.json"):
                path.unlink()
