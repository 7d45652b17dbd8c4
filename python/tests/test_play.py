"""`play`, against `focus run` with the same job in files."""

import argparse
import contextlib
import io
import json
import os
import pathlib
import re
import select
import signal
import subprocess
import sys
import tempfile
import traceback
import unittest
import unittest.mock

import runs
from focus_rollouts import JobError, Run, context, play
from focus_rollouts._running import _bar, _program

ROWS = [{"prompt": f"3 {n}\n{3 + n}", "answer": n} for n in range(4)]
JOB = {"policy": "tinylm", "search": {"size": 2}, "agent": {"max_tokens": 6}, "run": {"concurrency": 2}}


def score(response, answer):
    """The variable INTERRUPT_AT is outside the code, so the job stays the same without it."""
    if os.environ.get("INTERRUPT_AT") == str(answer):
        signal.raise_signal(signal.SIGINT)
    return len(response) + answer


def edited():
    def score(response, answer):
        return -1

    score.__qualname__ = "score"
    return score


def focus(*args):
    return subprocess.run([_program.find(None), *args], check=True, capture_output=True, text=True).stdout


def digest(run):
    (line,) = [line for line in focus("verify", run.path).splitlines() if line.startswith("digest")]
    return line


def replies(folder):
    return json.loads(pathlib.Path(folder, "metrics.jsonl").read_text().splitlines()[-1])["replies"]


class PlayTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.said = self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        # A background job ignores it.
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))

    def play(self, **keys):
        return play(JOB, **{"tasks": ROWS, "reward": score} | keys)

    def interrupt(self, **keys):
        with unittest.mock.patch.dict(os.environ, INTERRUPT_AT="2"), self.assertRaises(KeyboardInterrupt):
            self.play(**keys)

    def test_ctrl_c_says_how_to_go_on_and_shows_no_frame_of_focus(self):
        for keys, advice in [
            ({"out": "kept"}, "in kept. The same call continues"),
            ({"out": "kept", "replace": True}, "without replace=True"),
            ({}, "reuses the replies"),
        ]:
            shown = ""
            try:
                with unittest.mock.patch.dict(os.environ, INTERRUPT_AT="2"):
                    self.play(**keys)
            except KeyboardInterrupt:
                shown = traceback.format_exc()
            self.assertIn(advice, shown)
            self.assertNotRegex(shown, "focus_rollouts/|focus_worker/")

    def test_an_interrupt_keeps_the_frames_of_the_users_code(self):
        def stopped(response):
            raise KeyboardInterrupt

        shown = ""
        try:
            self.play(reward=stopped)
        except KeyboardInterrupt:
            shown = traceback.format_exc()
        self.assertIn("in stopped", shown)

    def test_a_get_reward_that_gives_nothing_is_named(self):
        class Game:
            def reset(self, **row):
                pass

            def step(self, reply: str):
                return "", 0.0, True

        class Misnamed(Game):
            def get_rewards(self):
                return 1.0

        class Helper(Game):
            def step(self, reply: str):
                return "", self.reward(), True

            def reward(self):
                return 1.0

        class Silent(Game):
            def get_reward(self):
                pass

        class Partial(Game):
            def reset(self, answer, **row):
                self.answer = answer

            def get_reward(self):
                return self.answer or None

        for env, want in {
            Misnamed: ["Misnamed.get_rewards gives no reward"],
            Silent: ["Silent.get_reward has only returned None"],
            Helper: [],
            Partial: [],
        }.items():
            path = play(JOB, tasks=ROWS, env=env).path / "warnings.json"
            stored = " ".join(warning["text"] for warning in json.loads(path.read_text()))
            self.assertEqual(re.findall(r"\w+\.\w+ (?:gives no reward|has only returned None)", stored), want)

    def test_an_interrupted_call_goes_on_and_gives_the_rows_of_focus_run(self):
        pathlib.Path("tasks.jsonl").write_text("\n".join(map(json.dumps, ROWS)))
        pathlib.Path("score.py").write_text("def score(response, answer):\n    return len(response) + answer\n")
        pathlib.Path("job.yaml").write_text(json.dumps(JOB | {"tasks": "tasks.jsonl", "reward": "score.py"}))
        focus("run", "job.yaml", "--out", "files")
        self.interrupt()
        run = self.play(out="runs/run")
        self.assertEqual(os.listdir("runs"), ["run"])
        self.assertEqual(digest(run), digest(Run("files")))
        self.assertGreater(replies(run.path)["replayed"], 0)
        self.assertEqual(replies(run.path)["unused"], 0)
        self.assertIn("continuing the run in runs/run", self.said.getvalue())
        self.assertIn("rollouts 8/8", self.said.getvalue())

        self.assertEqual(self.play().path.name, "run-2")
        self.assertEqual(digest(play("job.yaml", out="files")), digest(run))
        pathlib.Path("score.py").write_text("def score(response):\n    return 0\n")
        self.assertRaisesRegex(JobError, "score.py has changed", play, "job.yaml", out="files")

    def test_a_complete_run_is_only_returned_for_its_own_code_and_rows(self):
        self.play(out="a")
        self.play(out="a", quiet=True)
        self.assertIn("a is complete", self.said.getvalue())
        self.assertRaisesRegex(
            JobError, 'score.* has changed.* replace=True.* reuse="a"', self.play, out="a", reward=edited()
        )
        self.assertRaisesRegex(JobError, "rows are different.* replace=True", self.play, out="a", tasks=ROWS[::-1])
        self.assertEqual(replies(self.play(reward=edited(), reuse="a").path)["asked"], 0)
        self.assertEqual({row["reward"] for row in self.play(out="a", reward=edited(), replace=True).rows()}, {-1})

    def test_a_complete_run_of_other_weights_is_refused(self):
        focus("new", "quickstart")
        keys = {"tasks": {"count": 1}, "env": "calculator", "set": {"policy.model": "quickstart/tinylm"}, "out": "a"}
        play(JOB, **keys)
        weights = pathlib.Path("quickstart/tinylm/model.safetensors")
        weights.write_bytes(weights.read_bytes()[:-64] + bytes(64))
        self.assertRaisesRegex(JobError, "not that of the run: weights.* replace=True", play, JOB, **keys)
        weights.unlink()
        self.assertEqual(play(JOB, **keys).state, "complete")
        self.assertIn("The weights could not be compared", self.said.getvalue())

    def test_a_sweep_with_reuse_gets_each_setting(self):
        args = argparse.Namespace(advantage=0.25)

        def advantages(rollouts):
            return [args.advantage for _ in rollouts]

        self.play(credit=advantages, out="a")
        args.advantage = 0.75
        run = self.play(credit=advantages, reuse="a")
        self.assertEqual({row["advantages"][-1] for row in run.rows()}, {0.75})
        self.assertEqual(replies(run.path)["asked"], 0)

    def test_a_resumed_run_takes_no_decisions_from_the_run_that_it_reuses(self):
        args = argparse.Namespace(advantage=0.25)
        keys = {"credit": lambda rollouts: [args.advantage for _ in rollouts]}

        self.play(out="a", **keys)
        args.advantage = 0.75
        self.interrupt(out="new", reuse="a", **keys)
        self.assertEqual({row["advantages"][-1] for row in self.play(out="new", **keys).rows()}, {0.75})

    def test_cut_replies_name_the_manager_that_limits_them(self):
        class Short(context.ContextManager):
            max_tokens = 1

            def compact(self, c):
                return None

        self.play(context=Short)
        self.assertRegex(self.said.getvalue(), r"Raise max_tokens of the context manager \S*Short \(now 1\)")

    def test_other_values_of_variables_continue_a_run_only_on_request(self):
        def with_bonus(bonus):
            return lambda response, answer: score(response, answer) + bonus

        self.interrupt(reward=with_bonus(1))
        self.assertEqual(self.play(reward=with_bonus(2)).path.name, "run-2")
        self.assertRaisesRegex(
            JobError, "a variable that .* has changed", self.play, reward=with_bonus(1), out="runs/run-2"
        )
        with self.assertRaisesRegex(JobError, "variables that had other values.*variables-changed"):
            self.play(reward=with_bonus(2), out="runs/run")
        self.play(reward=with_bonus(2), out="runs/run", warnings={"variables-changed": "ignore"})

    def test_a_refused_job_leaves_no_run(self):
        with self.assertRaisesRegex(JobError, "tasks.count: 9 is too large") as caught:
            self.play(set={"tasks.count": 9})
        self.assertNotIn(os.devnull, str(caught.exception))
        self.assertRaisesRegex(
            JobError, r": tasks\[1\]: the row has no prompt", self.play, tasks=[ROWS[0], {"answer": 1}]
        )
        self.assertEqual(os.listdir("runs"), [])
        self.assertRaisesRegex(JobError, "status 1 before the job did", self.play, program="false")

    def test_a_job_that_gives_up_says_why_without_flags_and_secrets(self):
        def broken(response):
            raise ConnectionError(f"no judge for {os.environ['JUDGE_API_KEY']}")

        with (
            unittest.mock.patch.dict(os.environ, JUDGE_API_KEY="made-up-9f8e7d6c5b4a"),
            self.assertRaisesRegex(JobError, '(?s)no judge.*the same call with out="runs/run"') as caught,
        ):
            self.play(reward=broken, run={"retries": -1, "give_up_after": 4})
        self.assertNotRegex(str(caught.exception) + self.said.getvalue(), "--resume|9f8e7d6c5b4a")

    def test_quiet_shows_only_warnings(self):
        self.play(quiet=True, set={"search.size": 1})
        self.assertRegex(self.said.getvalue(), r"\A(warning: .*\n)+\Z")
        self.assertEqual(self.said.getvalue().count("[no-advantage]"), 1)

    def test_the_program_ends_with_a_killed_caller(self):
        os.mkfifo("alive")
        pathlib.Path("focus").write_text(f'#!/bin/sh\nexec "{_program.find(None)}" "$@" 9>alive\n')
        os.chmod("focus", 0o700)
        script = f"import focus_rollouts; focus_rollouts.play({JOB}, env='countdown', tasks=dict(count=100, epochs=10000), program='./focus')"
        environ = os.environ | {"PYTHONPATH": str(runs.REPOSITORY / "python")}
        with (
            subprocess.Popen([sys.executable, "-c", script], env=environ, stderr=subprocess.PIPE) as caller,
            open("alive") as alive,
        ):
            next(line for line in caller.stderr if b"/2000000" in line)
            caller.kill()
            self.assertTrue(select.select([alive], [], [], 120)[0])
        self.assertEqual(Run("runs/run").state, "stopped_early")

    def test_a_terminal_gets_one_line_that_fits(self):
        self.said.isatty = lambda: True
        with unittest.mock.patch.dict(os.environ, TERM="xterm", COLUMNS="70"):
            bar = _bar.Bar()
            bar.show(1, 4, ["1/4", "x" * 50, "ETA"])
            bar.show(4, 4, ["4/4"])
            bar.say("done")
        self.assertEqual(
            self.said.getvalue(), "\r[#####...............]  1/4  ETA\r[####################]  4/4     \ndone\n"
        )
