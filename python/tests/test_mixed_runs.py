"""A run has the rewards of one function and the replies of one model. The oracle is a run that takes nothing from another."""

import contextlib
import fcntl
import io
import json
import os
import pathlib
import shutil
import signal
import tempfile
import unittest
import unittest.mock

from focus_rollouts import Episode, JobError, Run, _play, play
from test_play import ROWS, digest, focus, replies

JOB = {"policy": "tinylm", "search": {"size": 2}, "agent": {"max_tokens": 6}, "run": {"concurrency": 1}}
FIRST = pathlib.Path("runs/run")
LOG = FIRST / "replies/000000.log"


def bonus() -> float:
    """No reader of code sees a change of this value."""
    return float(os.environ["BONUS"])


class Game:
    def reset(self, **row: object) -> None:
        pass

    def step(self, reply: str) -> tuple[str, float, bool]:
        return "", 10 * bonus(), True


def score(response: str, answer: int) -> float:
    if os.environ.get("INTERRUPT_AT") == str(answer):
        signal.raise_signal(signal.SIGINT)
    return len(response) + bonus()


def advantages(rollouts: list[Episode]) -> list[float]:
    return [bonus() for _ in rollouts]


def contents(folder: pathlib.Path) -> dict[pathlib.Path, bytes]:
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file()}


def edit(file: pathlib.Path, **keys: object) -> None:
    file.write_text(json.dumps(json.loads(file.read_text()) | keys))


def rules(run: Run) -> object:
    return json.loads((run.path / "run.json").read_text())["rules"]


class MixedRunsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(unittest.mock.patch.dict(os.environ, BONUS="1"))
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))

    def play(self, **keys: object) -> Run:
        with contextlib.redirect_stderr(io.StringIO()) as said:
            run = play(JOB, **{"tasks": ROWS, "reward": score} | keys)
        self.said = said.getvalue()
        return run

    def interrupt(self, task: int, **keys: object) -> None:
        with unittest.mock.patch.dict(os.environ, INTERRUPT_AT=str(task)), self.assertRaises(KeyboardInterrupt):
            self.play(**keys)
        _play._await_ending()

    def test_a_new_run_takes_only_the_replies_of_an_unfinished_one(self) -> None:
        keys = {"env": Game, "reward": ["env", score], "credit": advantages, "quiet": True}
        self.interrupt(3, **keys)
        before = contents(FIRST)
        os.environ["BONUS"] = "2"
        run = self.play(**keys)
        self.assertRegex(self.said, 'tools and rewards run again.*out="runs/run"')
        self.assertEqual(replies(run.path)["reused"], 8)
        self.assertEqual(contents(FIRST), before)

        fresh = self.play(**keys)
        self.assertNotIn("unfinished", self.said)
        self.assertEqual(replies(fresh.path)["asked"], 8)
        self.assertEqual(digest(run), digest(fresh))

    def test_two_interruptions_lose_no_replies(self) -> None:
        self.interrupt(3)
        self.interrupt(0)
        shutil.rmtree("runs/run-2/replies")  # how many it has copied depends on timing, and the worst case is none
        self.assertEqual(replies(self.play().path)["asked"], 0)
        self.assertEqual(replies(self.play(out="runs/run-2").path)["asked"], 0)

    def test_an_interrupted_reuse_keeps_the_replies_of_both_runs(self) -> None:
        self.play(tasks=ROWS[:1], out="a")
        self.interrupt(3, reuse="a")
        self.assertEqual(replies(self.play(reuse="a").path)["asked"], 0)

    def test_replies_that_do_not_fit_are_sampled_again(self) -> None:
        self.interrupt(3)
        shutil.copytree(FIRST, "kept")
        fresh = self.play(replace=True)
        self.assertEqual(replies(fresh.path)["asked"], 8)
        expected = (8, digest(fresh), rules(fresh))
        other_job = JOB | {"policy": {"kind": "tinylm", "history": "keep"}}
        for cause, spoil in {
            "not the same: policy": lambda: edit(FIRST / "run.json", config=other_job),
            "damaged": lambda: LOG.write_bytes(bytes(99)),
            "weights have changed": lambda: (FIRST / "weights.json").write_text('{"version": "step-1"}'),
            "still running": lambda: fcntl.flock(self.enterContext((FIRST / "LOCK").open()), fcntl.LOCK_EX),
        }.items():
            with self.subTest(cause):
                shutil.rmtree("runs")
                shutil.copytree("kept", FIRST)
                spoil()
                run = self.play()
                self.assertIn(cause, self.said)
                self.assertEqual((replies(run.path)["asked"], digest(run), rules(run)), expected)

    def test_the_replies_of_an_earlier_release_are_reused(self) -> None:
        self.interrupt(3)
        edit(FIRST / "run.json", rules=6)
        run = self.play()
        self.assertLess(replies(run.path)["asked"], 8)
        found = digest(run), rules(run)
        fresh = self.play(replace=True)
        self.assertEqual(found, (digest(fresh), rules(fresh)))

    def test_other_files_in_the_same_folder_are_another_model(self) -> None:
        focus("new", "quickstart")
        model = pathlib.Path("quickstart/tinylm")
        policy = {"kind": "tinylm", "model": str(model)}
        self.interrupt(3, policy=policy)
        edit(model / "config.json", rope_theta=100.0)
        for key in ("out", "reuse"):
            self.assertRaisesRegex(JobError, "config.json has other", self.play, policy=policy, **{key: FIRST})
        self.interrupt(3, policy=policy)
        self.assertEqual(replies("runs/run-2")["asked"], 8)

        weights = model / "model.safetensors"
        weights.write_bytes(weights.read_bytes()[:-64] + bytes(64))
        self.assertEqual(replies(self.play(policy=policy).path)["reused"], 0)

    def test_a_teacher_with_another_config_is_asked_again(self) -> None:
        focus("new", "quickstart")
        keys = {"teacher": {"kind": "tinylm", "model": "quickstart/tinylm"}, "credit": "distill"}
        old = self.play(**keys)
        edit(pathlib.Path("quickstart/tinylm/config.json"), rope_theta=100.0)
        expected = digest(self.play(**keys))
        self.assertNotEqual(digest(old), expected)
        self.assertEqual(digest(self.play(reuse=old.path, **keys)), expected)

    def test_a_group_of_one_is_refused_unless_the_list_is_only_a_convention(self) -> None:
        def ranks(episodes: list[Episode]) -> list[int]:
            return list(range(len(episodes)))

        def of_trl(completions: list[str], **_: object) -> list[int]:
            return list(map(len, completions))

        self.play(reward=of_trl, search={"size": 1})
        self.assertNotIn("got one rollout alone", self.said)
        with self.assertRaisesRegex(JobError, "ranks got one rollout alone"):
            self.play(reward=ranks, search={"size": 1})
