"""A reward or a `step` that gives no score stops `play` and a training, until the job has on_error."""

import contextlib
import io
import json
import pathlib
import tempfile
import unittest

from focus_rollouts import Job, NoScoreError, play

ROWS = [{"prompt": "Walk."}, {"prompt": "Run."}]
JOB = {"policy": {"kind": "scripted", "path": "replies.yaml"}, "search": {"size": 2}, "python": {"workers": 1}}


def score(response):
    return int(response)


class Game:
    def reset(self):
        pass

    def step(self, reply: str) -> tuple[str, float, bool]:
        return "", int(reply), True


def never_for_words(response):
    return None if response == "seven" else 1


def rewards(rows):
    return sorted(row["reward"] for row in rows)


class NoScoreTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        script = [{"prompt": "Walk", "turns": [["7"]]}, {"turns": [["seven"]]}]
        pathlib.Path("replies.yaml").write_text(json.dumps(script))

    def test_play_goes_on_with_the_key_that_the_error_names(self):
        for key, code in ("reward", score), ("env", Game):
            with self.subTest(key):
                with self.assertRaisesRegex(
                    NoScoreError, f'(?s)"seven".*out="{key}", set={{"{key}.on_error": "zero"}}'
                ):
                    play(JOB | {key: code}, tasks=ROWS, out=key)
                run = play(JOB | {key: code}, tasks=ROWS, out=key, set={f"{key}.on_error": "zero"})
                self.assertEqual(rewards(run.rows()), [0, 0, 7, 7])

    def test_a_training_gets_no_such_group_and_goes_on_with_on_error(self):
        with Job(JOB, reward=score, out="run") as job:
            state = job.state_dict()
            self.assertRaisesRegex(NoScoreError, '(?s)"seven".*new `out`', job.play, ROWS)
        with Job(JOB, reward={"path": score, "on_error": "zero"}, out="run", state=state) as job:
            self.assertEqual(rewards(job.play(ROWS).rows()), [0, 0, 7, 7])

    def test_none_for_a_whole_task_stops_nothing(self):
        with Job(JOB, reward=never_for_words, out="run") as job:
            for _ in range(2):
                self.assertEqual([row["reward"] for row in job.play(ROWS).rows()], [1, 1, None, None])

    def test_none_and_numbers_in_two_calls_stop_a_training(self):
        scores = iter([None, None, 1, 1])
        with Job(JOB, reward=lambda response: next(scores), out="run") as job:
            job.play(ROWS[1:])
            self.assertRaisesRegex(NoScoreError, '(?s)gave None.*"seven"', job.play, ROWS[1:])
