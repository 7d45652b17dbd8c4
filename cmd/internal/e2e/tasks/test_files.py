"""focus reads the rows that pyarrow, csv and json read, from the files of the usual writers."""

import csv
import datetime
import decimal
import gzip
import json
import math
import os
import random
import subprocess
import tempfile
import unittest
from pathlib import Path

import datasets
import duckdb
import pandas
import polars
import pyarrow as pa
import pyarrow.parquet as pq

GOLDENS = Path(os.environ["FOCUS_GOLDENS"], "tasks")
# This prompt needs no column, so that any table is a data set.
ANY_TABLE = {"columns": {"prompt": r"\boxed{x}"}}
# These have a time that does not fit in 64 bits of nanoseconds, and a type that does not exist.
REFUSED = {"int96_from_spark", "unknown-logical-type"}
ROWS = [
    {
        "prompt": [{"role": "user", "content": f'"{i}" + é,\n{"x" * (i % 7)}\'s'}],
        "answer": f"{i:03}",
        "kind": "abc"[i // 700],
        "weight": i / 2,
        "extra": {"n": i if i % 3 else None, "tags": ["t"] * (i % 4)},
    }
    for i in range(2000)
]


def same(want, got):
    """Compare a value of pyarrow with the JSON that docs/reference/tasks.md promises for it."""
    match want:
        case dict():
            return list(want) == list(got) and all(same(v, got[k]) for k, v in want.items())
        case list() if isinstance(got, dict):
            return same({str(k): v for k, v in want}, got)
        case list():
            return got is not None and len(want) == len(got) and all(map(same, want, got))
        case float() if math.isfinite(want):
            return isinstance(got, float) and want in (got, pa.scalar(got, pa.float32()).as_py())
        case float():
            return got is None
        case bytes():
            text = want.decode(errors="ignore")
            return got == (text if text.encode() == want else None)
        case decimal.Decimal():
            return float(want) == got
        case datetime.datetime():
            return datetime.datetime.fromisoformat(got) == want.replace(tzinfo=want.tzinfo or datetime.UTC)
    return type(want) is type(got) and want == got


class Files(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def focus(self, path, **keys):
        job = self.dir / "job.yaml"
        job.write_text(json.dumps({"tasks": {"path": str(path), **keys}, "policy": "tinylm", "reward": "exact"}))
        return subprocess.run([os.environ["FOCUS"], "tasks", job, "--jsonl"], capture_output=True, check=False)

    def check(self, want, path, **keys):
        done = self.focus(path, **keys)
        self.assertEqual(done.returncode, 0, done.stderr)
        for a, line in zip(want, done.stdout.splitlines(), strict=True):
            self.assertTrue(same(a, json.loads(line)), f"want {a}, got {line}")

    def test_parquet_testing(self):
        files = sorted(GOLDENS.glob("parquet/*.parquet"))
        self.assertGreater(len(files), 50)
        for path in files:
            with self.subTest(path.stem):
                table = pq.read_table(path)
                if path.stem == "nested_structs.rust":  # Python has no year 52951, which this column has
                    got = json.loads(self.focus(path, **ANY_TABLE).stdout)
                    del got["ul_observation_date"]
                    self.assertTrue(same(table.drop_columns("ul_observation_date").to_pylist(), [got]))
                    continue
                want = table.to_pylist()
                if path.stem in REFUSED or not want:
                    self.assertIn(b"cannot read" if want else b"has no rows", self.focus(path, **ANY_TABLE).stderr)
                else:
                    self.check(want, path, **ANY_TABLE)

    def test_public_data_sets(self):
        with gzip.open(GOLDENS / "tqa.csv.gz", "rt", encoding="utf-8-sig", newline="") as f:
            self.check(csv.DictReader(f), f.name)
        with gzip.open(GOLDENS / "sharegpt.json.gz") as f:
            self.check(json.load(f), f.name)
        with gzip.open(GOLDENS / "bfcl_simple_python.json.gz") as f:
            self.check(map(json.loads, f), f.name)

    def test_writers(self):
        table = pa.Table.from_pylist(ROWS)
        frame, columns = pandas.DataFrame(ROWS), polars.from_arrow(table).cast({"kind": polars.Categorical})
        db = duckdb.connect()
        db.register("t", table)
        encodings = {
            "answer": "DELTA_BYTE_ARRAY",
            "kind": "DELTA_LENGTH_BYTE_ARRAY",
            "weight": "BYTE_STREAM_SPLIT",
            "extra.n": "DELTA_BINARY_PACKED",
        }
        writers = {
            "encodings": lambda p: pq.write_table(
                table, p, use_dictionary=False, column_encoding=encodings, data_page_size=500, write_batch_size=99
            ),
            "pages v2": lambda p: pq.write_table(
                table, p, data_page_version="2.0", row_group_size=512, write_page_index=True, write_page_checksum=True
            ),
            "categories": lambda p: pq.write_table(
                table.set_column(2, "kind", table["kind"].dictionary_encode()), p, row_group_size=300
            ),
            "many categories": lambda p: pq.write_table(
                table.set_column(1, "answer", table["answer"].dictionary_encode()), p, dictionary_pagesize_limit=100
            ),
            "polars": columns.write_parquet,
            "polars arrow": lambda p: columns.write_ipc(p, compression="lz4"),
            "polars json": columns.write_json,
            "duckdb": lambda p: db.sql(f"copy t to '{p}' (format parquet)"),
            "duckdb v2": lambda p: db.sql(f"copy t to '{p}' (format parquet, parquet_version v2)"),
            "duckdb folder": lambda p: db.sql(f"copy t to '{p}' (format parquet, per_thread_output)"),
            "datasets": lambda p: datasets.Dataset.from_list(ROWS).save_to_disk(p, num_shards=3),
            "datasets parquet": datasets.Dataset.from_list(ROWS).to_parquet,
            "pandas json": lambda p: frame.to_json(p, orient="records", indent=2),
            "pandas feather": frame.to_feather,
        }
        for codec in ("none", "snappy", "gzip", "brotli", "zstd", "lz4"):
            writers[codec] = lambda p, codec=codec: pq.write_table(table, p, compression=codec)
        for name, write in writers.items():
            with self.subTest(name):
                write(str(self.dir / name))
                self.check(ROWS, self.dir / name)
        for separator, encoding in ((",", "utf-8-sig"), (";", "utf-8"), ("\t", "utf-16")):
            with self.subTest(encoding):
                frame.to_csv(self.dir / "csv", sep=separator, encoding=encoding)
                self.check(ROWS, self.dir / "csv", json_columns=["prompt", "weight", "extra"])
        frame.to_csv(self.dir / "csv", sep=";", encoding="cp1252")
        self.assertIn(b"line 2 is not UTF-8", self.focus(self.dir / "csv").stderr)

    def test_json_columns(self):
        rows = [
            {"prompt": "a", "one": {"a": 2.0}, "many": [{"b": None}, {"c": [1]}], "inside": {"text": "1", "json": [1]}}
        ]
        text, value = datasets.Value("string"), datasets.Json()
        data = datasets.Dataset.from_list(
            rows,
            datasets.Features(prompt=text, one=value, many=datasets.List(value), inside={"text": text, "json": value}),
        )
        data.to_parquet(self.dir / "parquet")
        data.save_to_disk(self.dir / "saved")
        self.check(data, self.dir / "parquet")
        self.check(data, self.dir / "saved")

    def test_durations(self):
        time = datetime.timedelta(microseconds=3)
        pq.write_table(pa.table({"prompt": ["a"], "time": [time], "times": [[time]]}), self.dir / "parquet")
        self.check([{"prompt": "a", "time": 3, "times": [3]}], self.dir / "parquet")

    def test_damage(self):
        """A damaged file is refused by name, unless pyarrow reads it too or the rows are unharmed."""
        path, chance, refused = self.dir / "damaged.parquet", random.Random(1), 0
        pq.write_table(
            pa.Table.from_pylist(ROWS[:600]), path, row_group_size=300, data_page_size=300, write_batch_size=50
        )
        whole = path.read_bytes()
        for _ in range(200):
            at, size = chance.randrange(4, len(whole) - 64), chance.choice([1, 8, 64])
            path.write_bytes(whole[:at] + chance.choice([bytes(size), chance.randbytes(size)]) + whole[at + size :])
            with self.subTest(at=at, size=size):
                if (done := self.focus(path, **ANY_TABLE)).returncode:
                    self.assertIn(path.name.encode(), done.stderr)
                    refused += 1
                elif (got := [json.loads(line) for line in done.stdout.splitlines()]) != ROWS[:600]:
                    self.assertTrue(got == pq.read_table(path).to_pylist())
        self.assertGreater(refused, 50)
