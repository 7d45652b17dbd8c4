"""Tasks from the tables of datasets, pandas, polars and Arrow, and runs as such tables."""

import contextlib
import itertools
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
import unittest.mock
import warnings

import datasets
import pandas as pd
import PIL.Image
import polars as pl
import pyarrow as pa
from focus_rollouts import Job, JobError, Run
from focus_rollouts._settings._tasks import are_rows, store

REPOSITORY = pathlib.Path(__file__).resolve().parents[4]
ROWS = [
    {"prompt": f"{n} + é?", "answer": 2**60 + n, "tags": ["a"] * n, "extra": {"level": n}, "share": n / 4 or None}
    for n in range(3)
]


def tasks_in(path):
    """Returns what focus makes of a file, with the ids that it computes from the rows."""
    job = ["--set", f"tasks={path}", "--set", "policy=tinylm", "--set", "reward=math"]
    printed = subprocess.run(
        [os.environ["FOCUS"], "tasks", os.devnull, "--jsonl", *job], check=True, stdout=subprocess.PIPE
    ).stdout
    return [json.loads(line) for line in printed.splitlines()]


class TasksTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        datasets.disable_progress_bars()

    def test_each_table_gives_the_tasks_of_its_parquet_file(self):
        dataset = datasets.Dataset.from_list(ROWS[::-1]).select([2, 1, 0])
        dataset.to_parquet("rows.parquet")
        want = tasks_in("rows.parquet")
        self.assertEqual(len(want), 3)
        for rows in (
            ROWS,
            dataset,
            dataset.with_format("pandas"),
            pd.read_parquet("rows.parquet"),
            pl.DataFrame(ROWS),
            pa.Table.from_pylist(ROWS),
        ):
            with self.subTest(type(rows)):
                self.assertTrue(are_rows(rows))
                self.assertEqual(tasks_in(store(rows)), want)

    def test_texts_are_prompts_and_a_transform_is_applied(self):
        want = store([{"prompt": row["prompt"]} for row in ROWS])
        dataset = datasets.Dataset.from_list(ROWS)
        for rows in (
            dataset["prompt"],
            pd.DataFrame(ROWS).prompt,
            pl.DataFrame(ROWS)["prompt"],
            dataset.with_transform(lambda batch: {"prompt": batch["prompt"]}),
        ):
            self.assertEqual(store(rows), want)

    def test_pictures_keep_their_bytes_and_paths_begin_at_the_working_folder(self):
        PIL.Image.new("RGB", (8, 6), "red").save("red.jpg")
        row = {
            "prompt": "Which colour?",
            "answer": "red",
            "images": [{"bytes": pathlib.Path("red.jpg").read_bytes(), "path": None}],
        }
        dataset = datasets.Dataset.from_list([row]).cast_column("images", datasets.List(datasets.Image()))
        dataset.to_parquet("rows.parquet")
        self.assertEqual(tasks_in(store(dataset)), tasks_in("rows.parquet"))
        self.assertIsInstance(dataset[0]["images"][0], PIL.Image.Image)
        row["images"] = ["red.jpg"]
        pathlib.Path("rows.jsonl").write_text(json.dumps(row))
        self.assertEqual(tasks_in(store([row])), tasks_in("rows.jsonl"))

    def test_paths_stay_paths(self):
        os.mkdir("my data")
        for paths in (
            "a b",
            {"count": 3},
            ["a.jsonl", "no such folder"],
            ["data/part-?"],
            ["train"],
            ["my data"],
            ["my d*"],
            ["my rows.csv.gz"],
            ["hf://datasets/a/b@c"],
            [pathlib.Path("a b")],
        ):
            self.assertFalse(are_rows(paths), paths)
        for texts in (
            ["1+1?"],
            ["3*4", "1/2"],
            ["Hello", "Read a.json", "Who are you?"],
            ["long " * 9999],
            ["a/b c\0/*"],
            ["/* a */ b / c *" * 999],
        ):
            self.assertTrue(are_rows(texts), texts[0][:20])

    def test_refusals_say_what_to_pass(self):
        dataset = datasets.Dataset.from_list(ROWS)
        for rows, advice in (
            (datasets.DatasetDict(test=dataset), r"dataset\['test'\]"),
            (dataset.to_iterable_dataset(), "islice"),
            (itertools.repeat(ROWS[0]), "islice"),
            (pl.LazyFrame(ROWS), "collect"),
            ({"a b"}, "sorted"),
            ([], "no rows"),
            (["a b", 3], r"tasks\[1\]: has the type int"),
            ([{"prompt": print}], r"tasks\[0\]: .* cannot be sent"),
        ):
            self.assertTrue(are_rows(rows), advice)
            self.assertRaisesRegex(JobError, advice, store, rows)

    def test_a_file_is_private_and_stays_while_a_process_uses_it(self):
        def in_a_process(rows, ending):
            code = f"import os; from focus_rollouts._settings._tasks import store; print(*map(store, {rows}), flush=True); {ending}"
            return subprocess.check_output(
                [sys.executable, "-c", code], text=True, env=os.environ | {"TMPDIR": os.getcwd()}
            ).split()

        self.enterContext(unittest.mock.patch.object(tempfile, "tempdir", os.getcwd()))
        mine = pathlib.Path(store(ROWS))
        (left,) = in_a_process([["a b"]], "os._exit(0)")
        self.assertTrue(os.path.exists(left))
        self.assertEqual(in_a_process([ROWS, ["c d"]], "")[0], str(mine))
        self.assertEqual(list(mine.parent.glob("*.jsonl")), [mine])
        self.assertEqual(mine.parent.stat().st_mode & 0o777, 0o700)
        mine.parent.chmod(0o755)
        self.assertRaisesRegex(JobError, "only you can read", store, ROWS)


class RunTest(unittest.TestCase):
    def test_the_tables_have_the_rows_of_all_formats(self):
        self.enterContext(warnings.catch_warnings(action="ignore"))  # some of the runs were killed
        formats = set()
        for manifest in [
            *REPOSITORY.glob("cmd/testdata/released/**/manifest.json"),
            *REPOSITORY.glob("dataset/testdata/v*/manifest.json"),
        ]:
            run = Run(manifest.parent)
            shards = [shard for shard in run.manifest()["shards"] if "samples" in shard["name"]]
            if not shards:
                continue
            formats.add(run.manifest()["format"])
            with self.subTest(manifest):
                rows = [
                    {name: [] if value == () else value for name, value in row.items() if name != "method"}
                    for row in run.rows()
                ]
                for got, want in zip(run.to_dataset(), rows, strict=True):
                    # NaN is not equal to itself.
                    self.assertEqual(repr(sorted(got.items())), repr(sorted(want.items())))
                self.assertEqual([list(ids) for ids in run.to_pandas().token_ids], [row["token_ids"] for row in rows])
                self.assertEqual(list(run.to_pandas(columns=["source", "reward"])), ["source", "reward"])
                self.assertEqual(len(run.to_dataset("nodes")), sum(len(batch) for batch in run.batches("nodes")))
        self.assertLessEqual({1, 2, 3, 4, 5}, formats)

    def test_the_tables_have_all_shards(self):
        out = self.enterContext(tempfile.TemporaryDirectory())
        for _ in range(2):  # each start begins a shard
            with Job(REPOSITORY / "examples/train/job.yaml", out=out, search={"size": 2}) as job:
                job.batch(groups=1)
        run = Run(out)
        sizes = [shard["rows"] for shard in run.manifest()["shards"] if "samples" in shard["name"]]
        self.assertGreater(len(sizes), 1)
        with warnings.catch_warnings(action="ignore"):  # the run of a trainer is never complete
            self.assertEqual([len(run.to_pandas()), len(run.to_dataset())], [sum(sizes)] * 2)

    def test_wrong_names_are_refused(self):
        run = Run(REPOSITORY / "dataset/testdata/v5")
        self.assertRaisesRegex(ValueError, "no column 'rewards'", run.to_pandas, columns=["rewards"])
        self.assertRaisesRegex(ValueError, "columns=", run.to_pandas, ["reward"])
