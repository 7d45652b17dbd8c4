"""A column that a row lacks takes the parameter's default. The oracle is the call `function(**row)` in plain Python."""

import contextlib
import functools
import io
import json
import math
import pathlib
import re
import uuid
import warnings

import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
from focus_rollouts import JobError, play
from test_objects import ObjectTest, rewards

ROWS = [
    {"id": "lacks", "prompt": "a", "answer": "x"},
    {"id": "has", "prompt": "b", "answer": "x", "bonus": 2},
    {"id": "null", "prompt": "c", "answer": "x", "bonus": None},
]
NONE = -1  # the reward that stands for None
WITH_DEFAULT = {"lacks": 5, "has": 2, "null": NONE}
WITHOUT = {"lacks": NONE, "has": 2, "null": NONE}
SHOP = """
class Shop:
    def reset(self, bonus=5, **row): self.bonus = bonus
    def step(self, reply): return "", -1 if self.bonus in (None, "") else float(self.bonus), True
"""
READING = {"id": "a", "question": "How many cats?", "context": "Bo has seven."}
TOOLS = [{"type": "function", "function": {"name": "refund", "parameters": {"type": "object", "properties": {}}}}]


def warnings_of(run, *codes):
    return [one["text"] for one in json.loads((run.path / "warnings.json").read_text()) if one["code"] in codes]


def number(bonus):
    return NONE if bonus is None else bonus


def game(reset):
    """Returns a class whose reward is what a function makes of the arguments of `reset`."""

    class Game:
        def step(self, reply):
            return "", number(self.bonus), True

    def store(self, **row):
        self.bonus = reset(self, **row)

    Game.reset = functools.wraps(reset)(store)
    return Game


class Columns(ObjectTest):
    def played(self, tasks=ROWS, **keys):
        """Returns the reward of each task, and the warnings of the job that are about columns."""
        job = {"policy": {"kind": "scripted", "path": ["x"]}, "search": {"size": 2}, "python": {"workers": 1}}
        with contextlib.redirect_stderr(io.StringIO()), warnings.catch_warnings(action="ignore"):
            run = play(job, tasks=tasks, quiet=True, **keys)
        told = warnings_of(run, "env-convention", "reward-guess", "tools-unread", "task-guess")
        return {episode.task_id: episode.reward for episode in run.episodes()}, told


class Defaults(Columns):
    def test_each_function_that_takes_columns(self):
        def plain(response, bonus=5):
            return number(bonus)

        def verifiers(prompt, completion, state, bonus=5, **kwargs):
            return number(bonus)

        def areal(prompt, completions, prompt_ids, completion_ids, bonus=5, **kwargs):
            return number(bonus)

        def trl(completions, bonus=5, **kwargs):
            return [number(one) for _, one in zip(completions, bonus, strict=True)]

        class Tools:
            def reset(self, bonus=5):
                self.bonus = bonus

            def look(self):
                """Looks."""

            def get_reward(self):
                return number(self.bonus)

        cases = {
            "reset": ({"env": game(lambda self, bonus=5: bonus)}, WITH_DEFAULT),
            "reset with keywords": ({"env": game(lambda self, *, bonus=5, **row: bonus)}, WITH_DEFAULT),
            "reset of tools": ({"env": Tools}, WITH_DEFAULT),
            "reset without a default": ({"env": game(lambda self, bonus: bonus)}, WITHOUT),
            "only keywords": ({"env": game(lambda self, **row: row["bonus"])}, WITHOUT),
            "plain": ({"reward": plain}, WITH_DEFAULT),
            "verifiers": ({"reward": verifiers}, WITH_DEFAULT),
            "areal": ({"reward": areal}, WITH_DEFAULT),
            "trl": ({"reward": trl}, WITH_DEFAULT),
            "no default": ({"reward": lambda response, bonus: number(bonus)}, WITHOUT),
            "row": ({"reward": lambda response, row: number(row["bonus"])}, WITHOUT),
            "lists in keywords": ({"reward": lambda completions, **named: list(map(number, named["bonus"]))}, WITHOUT),
            "args": ({"reward": {"path": plain, "args": {"bonus": None}}}, dict.fromkeys(WITHOUT, NONE)),
        }
        for name, (keys, want) in cases.items():
            with self.subTest(name):
                self.assertEqual(self.played(**keys), (want, []))

    def test_each_source_of_rows(self):
        pathlib.Path("shop.py").write_text(SHOP)
        pathlib.Path("rows.json").write_text(json.dumps(ROWS))
        pathlib.Path("rows.jsonl").write_text("".join(json.dumps(row) + "\n" for row in ROWS))
        for tasks in ("rows.json", "rows.jsonl", ROWS):
            with self.subTest(str(tasks)):
                self.assertEqual(self.played(tasks, env="shop.py"), (WITH_DEFAULT, []))
        job = self.scripted("x", env="shop.py")
        self.assertEqual(rewards(job.play(ROWS[:2])), [5, 5, 2, 2])
        self.assertNotIn("env-convention", [one["code"] for one in job.warnings()])

    def test_an_empty_cell_leaves_the_default(self):
        pathlib.Path("shop.py").write_text(SHOP)
        table = pa.Table.from_pylist([ROWS[1], ROWS[0]])
        pq.write_table(table, "rows.parquet")
        table.to_pandas().to_csv("rows.csv", index=False)
        want = {"has": 2, "lacks": 5}, []
        for tasks in ("rows.parquet", "rows.csv", table, table.to_pandas()):
            with self.subTest(type(tasks).__name__):
                self.assertEqual(self.played(tasks, env="shop.py"), want)

        def plain(response, bonus: int = 5):
            return bonus

        def batch(completions, bonus: list[int] = 5):
            return bonus

        for keys in {"reward": plain}, {"reward": batch}, {"env": game(lambda self, bonus=5: float(bonus))}:
            self.assertEqual(self.played("rows.csv", **keys), want)
        self.assertEqual(rewards(self.scripted("x", env="shop.py").play(table)), [2, 2, 5, 5])

    def test_reset_gets_a_cell_as_its_hint_says(self):
        def reset(self, bonus: list[int]):
            return sum(bonus)

        pathlib.Path("rows.csv").write_text('id,prompt,bonus\na,Go,"[1, 2]"\n')
        self.assertEqual(self.played("rows.csv", env=game(reset)), ({"a": 3}, []))

    def test_a_cell_that_does_not_fit_is_refused_before_any_rollout(self):
        scored = []

        def plain(response, bonus: int):
            return scored.append(bonus) or 1

        def reset(self, bonus: int):
            return scored.append(bonus) or 1

        pathlib.Path("rows.csv").write_text("id,prompt,bonus\na,Go,1\nb,Go,2\nc,Go,many\n")
        for keys in {"reward": plain}, {"env": game(reset)}:
            with self.assertRaisesRegex(JobError, "rows.csv.*4.*bonus: int.*'many'"):
                self.played("rows.csv", **keys)
            self.assertNotIn(2, scored)

    def test_a_default_that_may_stand_for_the_whole_list_is_named(self):
        def score(completions, bonus=None):
            return [number(one) for one in bonus]

        for default in None, ():
            score.__defaults__ = (default,)
            got, (told,) = self.played(reward=score)
            self.assertEqual(got, WITHOUT)
            self.assertRegex(told, "score gets a list with None for each completion in bonus")

    def test_a_decorator_that_hides_the_parameters(self):
        code = "def logged(f): return lambda **named: f(**named)\n@logged\n"
        pathlib.Path("r.py").write_text(
            code + "def compute_score(completions, *, bonus=5): return [b or -1 for b in bonus]"
        )
        self.assertEqual(self.played(reward="r.py"), (WITH_DEFAULT, []))

    def test_keywords_that_may_reach_the_default_of_a_base_are_named(self):
        class Logged(game(lambda self, bonus=5, **row: bonus)):
            def reset(self, **row):
                super().reset(**row)

        got, (told,) = self.played(env=Logged)
        self.assertEqual(got, WITHOUT)
        self.assertRegex(told, "Logged.reset .* column bonus .* default of Game.reset.*`bonus=5`")

    def test_a_row_without_a_ground_truth(self):
        def score(response, target=5):
            return number(target)

        rows = [{"id": "lacks", "prompt": "a"}, {"id": "has", "prompt": "b", "gold": 2}]
        rows.append({"id": "null", "prompt": "c", "gold": None})
        self.assertEqual(self.played(rows[:1], reward=score)[0], {"lacks": 5})
        self.assertEqual(self.played({"path": rows, "columns": {"truth": "gold"}}, reward=score)[0], WITH_DEFAULT)

    def test_the_seed_of_another_row_leaves_a_task_its_own(self):
        env = game(lambda self, seed=None, bonus=5: seed and seed % 1000)
        alone, _ = self.played(ROWS[:1], env=env)
        both, _ = self.played([ROWS[0], {**ROWS[1], "seed": 7}], env=env)
        self.assertNotEqual(alone["lacks"], NONE)
        self.assertEqual(both, {**alone, "has": 7})


class Types(Columns):
    def test_each_type_of_arrow_is_listed_or_named(self):
        day = pd.Timestamp("2020-01-02")
        listed = {
            "date": (pa.array([day.date()]), "2020-01-02"),
            "time": (pa.array([day.time()]), "00:00:00"),
            "moment": (pa.array([day]), "2020-01-02 00:00:00Z"),
            "decimal": (pa.array([1.5]).cast(pa.decimal128(3, 2)), 1.5),
            "single": (pa.array([0.1], pa.float32()), 0.1),
            "large": (pa.array([2**64 - 1], pa.uint64()), 2**64 - 1),
            "map": (pa.array([[(1, True)]], pa.map_(pa.int8(), pa.bool_())), {"1": True}),
            "words": (pa.array([b"ab"]), "ab"),
            "blob": (pa.array([b"\xff"]), None),
            "category": (pa.array(["a"]).dictionary_encode(), "a"),
        }
        named = {
            "key": pa.array([uuid.UUID(int=7).bytes], pa.uuid()),
            "waits": pa.array([[day - day]]),
            "span": pa.array([pa.MonthDayNano([1, 2, 3])]),
            "either": pa.UnionArray.from_sparse(pa.array([0], pa.int8()), [pa.array([1]), pa.array(["a"])]),
        }
        table = pa.table({"prompt": ["a"], **{name: array for name, (array, _) in listed.items()}, **named})
        with pa.ipc.new_file("rows.arrow", table.schema) as file:
            file.write_table(table)
        seen = {}
        _, told = self.played("rows.arrow", reward=lambda response, row: seen.update(row) or 1)
        self.assertEqual({name: seen[name] for name in listed}, {name: want for name, (_, want) in listed.items()})
        self.assertEqual(re.findall(r"the column (\w+) has the type", " ".join(told)), list(named))


class RowTools(Columns):
    def test_tools_that_nothing_reads_are_refused(self):
        ignores = game(lambda self, **row: 0)

        class Own:
            def reset(self):
                pass

            def refund(self):
                """Refunds."""

            def get_reward(self):
                return 1

        rows = [{"prompt": "a"}, {"prompt": "b", "tools": TOOLS}, {"prompt": "c", "tools": TOOLS}]
        with self.assertRaisesRegex(JobError, "nothing reads the column tools.* refund.*`schemas"):
            self.played(rows, env=ignores)
        renamed = {"path": [{"prompt": "a", "api": TOOLS}], "columns": {"tools": "api"}}
        with self.assertRaisesRegex(JobError, "nothing reads the column api"):
            self.played(renamed, env=ignores, reward=["env", lambda response, tools=None, **named: 1])
        readers = {
            "reset": {"env": game(lambda self, tools: 1)},
            "keywords of reset": {"env": game(lambda self, **row: len(row["tools"] or ()))},
            "reward": {"env": ignores, "reward": ["env", lambda response, tools: 1]},
            "episode": {"env": ignores, "reward": ["env", lambda episode: len(episode.row["tools"] or ())]},
            "the same tools": {"env": Own},
            "no environment": {"reward": lambda response: 1},
            "prompt": {"env": ignores, "tasks": {"path": rows[1:], "columns": {"prompt": "{prompt} {tools:json}"}}},
        }
        for name, keys in readers.items():
            with self.subTest(name):
                self.assertEqual(self.played(**{"tasks": rows} | keys)[1], [])

    def test_tools_in_later_rows_of_a_trainer(self):
        job = self.scripted("x", env=game(lambda self, **row: 1))
        job.play([{"prompt": "a"}])
        with self.assertRaisesRegex(JobError, "tools-unread"):
            job.play([{"prompt": "b", "tools": TOOLS}])


class WrongPrompts(Columns):
    def test_a_column_must_reach_the_model_in_some_way(self):
        for keys in {"reward": lambda response: 1}, {"env": game(lambda self, **row: 1)}:
            with self.assertRaisesRegex(JobError, "does not see context.*task-misread"):
                self.played([READING], **keys)
        self.assertEqual(self.played([READING], env=game(lambda self, context: 1))[0], {"a": 1})
        confirmed = {"path": [READING], "columns": {"prompt": "question"}}
        self.assertEqual(self.played(confirmed, reward=lambda response: 1), ({"a": 1}, []))

    def test_a_second_chat_template_is_refused(self):
        with self.assertRaisesRegex(JobError, "would add a second template"):
            self.played([{"prompt": "<|im_start|>user\nGo"}], reward=lambda response: 1, policy="tinylm")

    def test_later_rows_are_refused_too(self):
        job = self.scripted("x", reward=lambda response: 1)
        job.play([{"prompt": "a"}])
        with self.assertRaisesRegex(JobError, "task-misread"):
            job.play([READING])


class Values(Columns):
    def test_a_file_gets_floats_and_infinity(self):
        code = 'def score(response, limit, price): return repr((limit, price)) == "(-inf, 1.0)"'
        pathlib.Path("r.py").write_text(code)
        reward = {"path": "r.py", "args": {"price": 1.0}}
        rows = [{"id": "a", "prompt": "Go", "limit": -math.inf}]
        pq.write_table(pa.Table.from_pylist(rows), "rows.parquet")
        for tasks in rows, "rows.parquet":
            self.assertEqual(self.played(tasks, reward=reward), ({"a": 1}, []))
        self.assertEqual(rewards(self.scripted("x", reward=reward).play(rows)), [1, 1])

    def test_a_complete_run_is_not_returned_after_its_data_has_changed(self):
        code = "import pathlib\nVALUE = int(pathlib.Path('value.txt').read_text())\ndef score(response): return VALUE"
        pathlib.Path("r.py").write_text(code)
        data = pathlib.Path("value.txt")
        for out, reward in ("file", "r.py"), ("object", lambda response: int(data.read_text())):
            data.write_text("0")
            for _ in range(2):
                self.assertEqual(self.played(ROWS[:1], reward=reward, out=out)[0], {"lacks": 0})
            data.write_text("1")
            with self.assertRaisesRegex(JobError, "value.txt, which your code reads, has changed"):
                self.played(ROWS[:1], reward=reward, out=out)
            self.assertEqual(self.played(ROWS[:1], reward=reward, out=out, replace=True)[0], {"lacks": 1})
