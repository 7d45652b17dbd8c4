"""Objects get the script's own values of a row."""

import collections
import dataclasses
import datetime
import decimal
import enum
import json
import math
import pathlib
import re
import uuid
import warnings

import numpy as np
import pandas as pd
import pyarrow as pa
import runs
from focus_rollouts import JobError, play
from focus_rollouts._protocol import _wire
from focus_rollouts._settings import _tasks
from test_objects import ObjectTest, rewards

Point = collections.namedtuple("Point", "x y")
Colour = enum.Enum("Colour", "RED")
Box = dataclasses.make_dataclass("Box", ["size"])
OWN = {
    "roads": {0: [1, 2], (1, 2): {"to": (3,)}},
    "goal": Point(0, 2),
    "limit": -math.inf,
    "counts": collections.Counter("aab"),
    "seen": {1, 2},
    "fare": decimal.Decimal("1.50"),
    "wait": datetime.timedelta(seconds=3),
    "key": uuid.UUID(int=7),
    "blob": b"\xff\x00",
    "colour": Colour.RED,
    "box": Box((1, 2)),
    "file": pathlib.Path("a/b"),
}


class RowsTest(ObjectTest):
    def test_each_kind_of_object_gets_a_copy_by_each_way(self):
        seen = collections.defaultdict(set)

        def note(place, row):
            seen[place].add(repr({name: row[name] for name in OWN}))
            row["seen"].add(3)
            return 1

        class Game:
            def reset(self, **row):
                self.moves = note("reset", row)

            def step(self, reply):
                self.moves += 1
                return "1", 0, self.moves == 3

        def compact(c):
            note("context", c.row)

        async def search(t):
            note("search", t.row)
            await t.expand([t.root] * 2)

        rows = [{"prompt": "1", **OWN}]
        want = {place: {repr(OWN)} for place in ("reset", "reward", "context", "search", "credit")}
        job = self.job(
            tasks=rows,
            env=Game,
            context=compact,
            search=search,
            reward=["env", lambda response, row: note("reward", row)],
            credit=lambda rollouts: [note("credit", rollouts[0].row)] * len(rollouts),
        )
        job.batch(1)
        self.assertEqual(seen, want)
        seen.clear()
        job.play(rows)
        self.assertEqual(seen, want)
        seen.clear()
        with warnings.catch_warnings(action="ignore"):
            job.evaluate(rows, rollouts=1)
        self.assertEqual((seen["reset"], seen["reward"]), (want["reset"], want["reward"]))

    def test_a_program_gets_only_its_columns(self):
        seen = []

        async def player(row, base_url, api_key):
            seen.append(row)
            raise KeyboardInterrupt

        job = self.job(player={"path": player, "columns": ["extra.shown"]})
        with self.assertRaises(KeyboardInterrupt):
            job.play([{"prompt": "1", "extra": {"shown": (1,), "hidden": (2,)}}])
        self.assertEqual(seen[0], {"extra": {"shown": (1,)}})

    def test_rows_with_the_same_json_keep_their_own_values(self):
        rows = [{"prompt": "1", "goal": goal} for goal in ([1], (1,), {1})]
        job = self.job(reward=lambda response, goal: [list, tuple, set].index(type(goal)))
        self.assertEqual(rewards(job.play(rows)), [0, 0, 1, 1, 2, 2])

    def test_the_truth_has_its_type_under_each_name(self):
        listed = re.search(
            r"truth: \[\]string\{(.*?)\}", (runs.REPOSITORY / "dataset/taskfile/columns.go").read_text(), re.DOTALL
        )

        def score(data_source, solution_str, ground_truth, extra_info=None):
            return ground_truth == (1, 2)

        job = self.job(reward=score, search={"size": 1})
        for name in [*re.findall('"(.*?)"', listed[1]), "Answer"]:
            column, _, member = name.partition(".")
            row = {"prompt": "1", "other": {1, 2}, column: {member: (1, 2)} if member else (1, 2)}
            self.assertEqual(rewards(job.play([row])), [1], name)
        job = self.job(reward=score, tasks={"path": [{"prompt": "1", "to": (1, 2)}], "columns": {"truth": "to"}})
        self.assertEqual(rewards(job.batch(1)), [1, 1])

    def test_the_conversions_of_the_manual_stay_and_are_named(self):
        day = np.datetime64("2020-01-02", "ns")
        row = {"prompt": "1", "days": (datetime.date(2020, 1, 2), day), "share": math.nan, "board": np.arange(2)}

        def score(response, days, share, board):
            return (days, share, board) == (("2020-01-02", "2020-01-02T00:00:00"), None, [0, 1])

        with warnings.catch_warnings(record=True, action="always") as warned:
            job = self.job(tasks=[row], reward=score)
            self.assertEqual(rewards(job.play([row])), [1, 1])
        named = re.findall(r"in the column (\w+)", str([str(one.message) for one in warned]))
        self.assertEqual(named, ["days", "share", "board"])
        with self.assertRaisesRegex(JobError, "column days, a date becomes a text"):
            play(tasks=[row], reward=score, policy="tinylm", warnings={"task-values": "error"}, quiet=True)

    def test_what_a_file_loses_is_named(self):
        pathlib.Path("score.py").write_text("def score(response, goal):\n    return goal == [1, 2]")
        job = self.job(reward="score.py", python={"workers": 1})
        with self.assertWarnsRegex(UserWarning, "code in a file gets the column goal as JSON.*tuple"):
            self.assertEqual(rewards(job.play([{"prompt": "1", "goal": (1, 2)}])), [1, 1])
        with self.assertWarnsRegex(UserWarning, "the index level is no column"):
            job.play(pd.DataFrame({"prompt": ["1"], "goal": [1], "level": [3]}).set_index("level"))

    def test_all_calls_read_the_same_forms(self):
        job = self.job(reward=lambda response: 1)
        for rows in (["1 2"], [[{"role": "user", "content": "1 2"}]], pa.table({"prompt": ["1 2"]})):
            self.assertEqual(rewards(job.play(rows)), [1, 1])
        for rows, message in (
            ({"prompt": ["a", "b"]}, "dataset.select"),
            ([{"prompt": "1", "check": print}], r"tasks\[0\]: column check: .* cannot be sent"),
            ([{"prompt": "1", "image": b"<svg/>"}], "column image: .* no PNG"),
        ):
            for call in (job.play, job.evaluate, lambda rows: self.job(tasks=rows)):
                self.assertRaisesRegex(JobError, message, call, rows)

    def test_the_stored_rows_are_those_of_earlier_releases(self):
        row = {
            "prompt": "é",
            "keys": {1: (2.0, math.nan), None: math.inf, 1.5: Point(1, pathlib.Path("a"))},
            "numpy": [np.float64(0.1), np.float32(0.1), np.str_("a"), np.eye(2), np.datetime64("2020-01-02", "ns")],
            "pandas": [pd.NA, pd.NaT, pd.Timestamp("2020-01-02"), pd.Series([1])],
            "other": [enum.IntEnum("Level", "LOW").LOW, collections.Counter("a"), b"GIF89a", datetime.time(3)],
        }
        self.assertEqual(pathlib.Path(_tasks.store([row])).read_text(), json.dumps(row, default=_wire.plain) + "\n")
