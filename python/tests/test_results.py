"""Returns arrays, tables and unreadable objects to the model. The oracle of a table is the data that it was made of."""

import ast
import contextlib
import dataclasses
import importlib.util
import io
import json
import pathlib
import re

import numpy as np
import pandas as pd
import pyarrow as pa
from focus_rollouts import JobError, NoScoreError, play
from test_objects import ObjectTest

CALL = '<tool_call>\n{"name": "go", "arguments": {"what": "%s"}}\n</tool_call>'
COLUMNS = {"id": list(range(7300, 7400)), "price": [1 / 3 + i for i in range(100)]}
TABLE = {"columns": list(COLUMNS), "rows": [list(row) for row in zip(*COLUMNS.values())]}
BOARD = np.arange(1600).reshape(40, 40)
Page = dataclasses.make_dataclass("Page", ["rows"])
EVALUATES = '''
class Shell:
    def reset(self):
        pass

    def go(self, what: str):
        """Evaluates."""
        return eval(what)

    def get_reward(self):
        return 1
'''


class Drawn:
    def __str__(self):
        return f"Your move...\n{BOARD}"


class Results(ObjectTest):
    def played(self, calls, **keys):
        """Plays one task for each entry of calls, which has the arguments of that task's calls."""
        script = [
            {"prompt": task, "turns": [*([CALL % what] for what in whats), ["End."]]} for task, whats in calls.items()
        ]
        pathlib.Path("script.yaml").write_text(json.dumps(script))
        job = {"policy": {"kind": "scripted", "path": "script.yaml"}, "search": {"size": 1}}
        with contextlib.redirect_stderr(io.StringIO()):
            return play(job, tasks=[{"prompt": task} for task in calls], quiet=True, **keys)

    def read(self, values):
        """Returns what the model reads of each value from a tool."""

        class Store:
            def reset(self):
                pass

            def go(self, what: str):
                """Looks."""
                return values[int(what)]

            def get_reward(self):
                return 1

        run = self.played({"Look.": range(len(values))}, env=Store, out="run")
        self.assertNotIn("value-", pathlib.Path("run/warnings.json").read_text())
        return [call.result for call in next(iter(run.episodes())).calls]

    def test_tables_and_arrays_arrive_whole(self):
        async def pages():
            yield BOARD[0, :2]

        long = "word " * 40
        cases = [
            (pd.DataFrame(COLUMNS), TABLE),
            (pd.DataFrame(COLUMNS).set_index("id"), TABLE),
            (pd.DataFrame(COLUMNS)[:1], {**TABLE, "rows": TABLE["rows"][:1]}),  # pandas prints 0.333333
            (pd.DataFrame(COLUMNS).set_index("id")["price"], TABLE),
            (pd.DataFrame({"text": [long]}), {"columns": ["text"], "rows": [[long]]}),
            (pd.array(range(200), "Int64"), list(range(200))),
            (pd.DataFrame(COLUMNS).convert_dtypes(), TABLE),
            ({"orders": [pa.table(COLUMNS)]}, {"orders": [TABLE]}),
            (pa.record_batch(COLUMNS), TABLE),
            ([pa.array([1, 2])], [[1, 2]]),
            (BOARD, BOARD.tolist()),
            (np.array([1 / 3]), [1 / 3]),
            (np.array([1 / 3 + 1j]), [1 / 3 + 1j]),
            (pages(), "[array([0, 1])]"),
            (Page(BOARD), str(Page(BOARD.tolist()))),
        ]
        if importlib.util.find_spec("polars"):
            frame = importlib.import_module("polars").DataFrame(COLUMNS)
            cases += [(frame, TABLE), (frame.lazy(), TABLE), (frame["id"], COLUMNS["id"])]
            cases.append((frame.clear().lazy(), {**TABLE, "rows": []}))  # its plan names each column
        if importlib.util.find_spec("torch"):
            cases.append((importlib.import_module("torch").tensor(BOARD), BOARD.tolist()))
        *texts, drawn = self.read([*(value for value, _ in cases), Drawn()])
        for (value, want), text in zip(cases, texts, strict=True):
            with self.subTest(type(value).__name__):
                self.assertEqual(text if isinstance(want, str) else ast.literal_eval(text), want)
        self.assertEqual(re.findall(r"\d+|\.\.\.", drawn), ["...", *map(str, range(1600))])

    def test_a_whole_text_of_a_library_stays(self):
        frame = pd.DataFrame({"city": ["Porto", "Wait..."], "price": [1.5, -2.25], "open": [True, None]})
        dates = np.array(["2020-01-02"], "datetime64[ns]")
        values = [frame, frame["price"], [frame], BOARD[:3, :3], np.float32([0.1]), {"n": np.int64(1)}, dates]
        self.assertEqual(self.read(values), list(map(str, values)))

    def test_a_board_is_a_whole_observation(self):
        class Game:
            def reset(self):
                return BOARD, {}

            def step(self, reply: str):
                return {"board": BOARD}, 0, reply == "End."

        messages = next(iter(self.played({"Play.": [0]}, env=Game).episodes())).messages
        self.assertIn(str(BOARD.tolist()), messages[0]["content"])
        self.assertEqual(messages[2]["content"], str({"board": BOARD.tolist()}))

    def shell(self, calls, **keys):
        pathlib.Path("shell.py").write_text(EVALUATES)
        run = self.played(calls, env="shell.py", python={"workers": 2}, out="run", **keys)
        return sorted(call.result for episode in run.episodes() for call in episode.calls)

    def test_a_tool_with_only_unreadable_values_stops_the_job(self):
        calls = {"One.": ["object()"]}
        for _ in "a run", "its resume":
            with self.assertRaisesRegex(JobError, "Shell.go returned .* class object.* Return a text"):
                self.shell(calls)
        self.assertEqual(self.shell(calls, warnings={"value-unreadable": "show"}), ["<object object>"])

    def test_the_model_cannot_stop_the_job_with_an_unreadable_value(self):
        self.assertEqual(self.shell({"One.": ["object()", "1"]}), ["1", "<object object>"])

    def test_the_last_observation_is_never_read_so_it_decides_nothing(self):
        class Game:
            shown = ("On.", object())

            def reset(self):
                pass

            def step(self, reply: str):
                return self.shown[reply == "End."], 1, reply == "End."

        class Blind(Game):
            shown = (object(), "Over.")

        self.assertEqual(next(iter(self.played({"Play.": []}, env=Game).episodes())).reward, 1)
        with self.assertRaisesRegex(JobError, "step returned .* class object"):
            self.played({"Play.": [0]}, env=Blind)

    def test_a_text_is_an_end_flag_only_beside_false_ones(self):
        class Game:
            def reset(self):
                pass

            def step(self, reply: str):
                return "On.", 1, reply == "End." and "won"

        self.assertEqual(next(iter(self.played({"Play.": [0]}, env=Game).episodes())).reward, 2)

        class Status(Game):
            def step(self, reply: str):
                return "On.", 1, "running"

        with self.assertRaisesRegex(JobError, "Status.step returned 'running' as an end flag"):
            self.played({"Play.": [0]}, env=Status)

    def test_a_resume_remembers_the_readable_values(self):
        # The second task stops the first run. The only value of the resumed run is unreadable.
        calls = {"One.": ["1"], "Two.": [], "Three.": ["object()"]}
        reward = "import os\ndef score(episode):\n    assert episode.calls or os.path.exists('mended')\n    return 1\n"
        pathlib.Path("score.py").write_text(reward)
        keys = {"reward": ["env", "score.py"], "run": {"concurrency": 1}, "set": {"tasks.shuffle": False}}
        with self.assertRaises(NoScoreError):
            self.shell(calls, **keys)
        pathlib.Path("mended").touch()
        self.assertEqual(self.shell(calls, **keys), ["1", "<object object>"])

    def test_a_score_with_two_readings_stops_the_job_even_with_on_error_zero(self):
        masked = np.ma.masked_array([1.0], mask=[True])
        for score in (
            np.ma.masked,
            masked,
            np.timedelta64(5, "ns"),
            [np.timedelta64(5, "s")],
            {"reward": 0.25, "score": 80},
        ):
            reward = {"path": lambda response, score=score: score, "on_error": "zero"}
            with self.subTest(repr(score)), self.assertRaisesRegex(JobError, "as its score"):
                self.played({"Say.": []}, reward=reward)
