"""What the model reads first, when the environment writes all or a part of it."""

import contextlib
import io
import os
import tempfile
import unittest
from typing import Any

from focus_rollouts import Job, JobError, play

SMALL: dict[str, Any] = {"policy": "tinylm", "search": {"size": 1}, "agent": {"max_tokens": 2}}
RULES = {"role": "system", "content": "Rules."}


class Tools:
    def reset(self, level: int = 1, **row: object) -> "str | None":
        self.level = level
        return f"Maze {level}." if level else None

    def get_reward(self) -> float:
        return self.level


class Game:
    def reset(self, level: int = 1, **row: object) -> "str | None":
        self.level = level
        return f"Maze {level}." if level else None

    def step(self, reply: str) -> tuple[str, float, bool]:
        return "End.", self.level, True


class Silent(Game):
    def reset(self, level: int = 1, **row: object) -> None:
        pass


class Says(Game):
    def reset(self, level: int = 1, **row: object) -> Any:
        self.level = level
        maze = {"role": "user", "content": "Maze 7."}
        return {1: "", 2: [maze], 3: [RULES, maze]}[level]


class NeedsColumn(Game):
    def reset(self, level: int = 1, **row: object) -> str:
        return str(row["door"])


class Opening(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))

    def out(self) -> str:
        return os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "run")

    def first(self, env: type, tasks: Any) -> str:
        episode = next(play(env=env, tasks=tasks, out=self.out(), **SMALL).episodes())
        return " | ".join(f"{message['role']}: {message['content']}" for message in episode.prompt)

    def test_each_part_reaches_the_model(self) -> None:
        both = "system: Rules. | user: Maze 7."
        for env, tasks, want in [
            (Game, [{"level": 7}], "user: Maze 7."),
            (Tools, [{"level": 7}], "user: Maze 7."),
            (Game, [{"prompt": "Go.", "level": 7}], "user: Go.Maze 7."),
            (Game, [{"prompt": [RULES], "level": 7}], both),
            (Tools, [{"prompt": [RULES], "level": 7}], "system: Rules.Maze 7."),  # as GRPOTrainer has it
            (Tools, {"path": [{"level": 7}], "system": "Rules."}, both),
            (Says, {"path": [{"level": 3}], "system": "Default."}, both),
            (Says, {"path": [{"level": 2}], "system": "Rules."}, both),
            (Tools, [{"messages": [RULES], "level": 0}], "system: Rules."),
            (Game, {"count": 1, "system": "Rules."}, "system: Rules. | user: Maze 1."),
        ]:
            with self.subTest(env=env, tasks=tasks):
                self.assertEqual(self.first(env, tasks), want)

    def test_a_job_without_an_opening_does_not_start(self) -> None:
        for env, tasks, want in [
            (Tools, [{"level": 0}], "cannot run in this environment: the task has no prompt"),
            (Tools, {"path": [{"level": 0}], "system": "Rules."}, "environment: the task has no prompt"),
            (Says, [{"level": 1}], "gives no first observation"),
            (Silent, {"count": 1, "system": "Rules."}, "gives no first observation"),
            (Silent, {"count": 1}, "gives no first observation"),
            (NeedsColumn, {"count": 1}, "(?s)without tasks.path.*door"),
        ]:
            with self.subTest(env=env), self.assertRaisesRegex(JobError, want):
                self.first(env, tasks)

    def test_a_trainer_brings_rows_without_a_prompt(self) -> None:
        with Job(env=Game, tasks={"system": "Rules."}, out=self.out(), **SMALL) as job:
            (episode,) = job.play([{"level": 7}]).episodes()
        self.assertEqual([message["content"] for message in episode.prompt], ["Rules.", "Maze 7."])
