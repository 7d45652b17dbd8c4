"""Each reader gives the columns of the file of tasks, by default and with `output.large_columns: repeat`."""

import functools
import hashlib
import json
import pathlib
import pickle
import shutil
import tempfile
import unittest
import urllib.request
from typing import Any

import pyarrow as pa
import runs
from focus_rollouts import Job, Run, RunError, info
from focus_rollouts._protocol import _large

JOB = runs.REPOSITORY / "examples/methods/memagent.yaml"
DOCUMENT = 'Ada <Voss> was "born" in Tarn, é.\n' * 150
HASH = hashlib.sha256(json.dumps(DOCUMENT, ensure_ascii=False).encode()).hexdigest()
COLUMNS: dict[str, dict[str, Any]] = {
    "a": {"document": DOCUMENT, "mine": {"sha256": HASH}, "large": [["meta", "mine"]]},
    "b": {"document": "Short."},
    "c": {"document": DOCUMENT, "pages": list(range(2000))},
}
TRUTHS = {"a": "Tarn", "b": "Voss", "c": "Tarn" * 2000}
ROWS = [{"id": name, "prompt": "Where?", "answer": TRUTHS[name], **columns} for name, columns in COLUMNS.items()]


def settings(mode: str) -> list[str]:
    key = [] if mode == "once" else [f"output.large_columns={mode}"]
    return [*key, "context.args.chunk_chars=3000", "search.size=2"]


@functools.cache
def played(mode: str) -> pathlib.Path:
    tasks = pathlib.Path(runs.TEMP.name, "documents.jsonl")
    tasks.write_text("".join(json.dumps(row) + "\n" for row in ROWS))
    return pathlib.Path(runs.play("methods/memagent", f"tasks.path={tasks}", "tasks.count=3", *settings(mode)))


class LargeColumnsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        _large.OPENED.clear()

    def assert_whole(self, rows: Any) -> None:
        self.assertTrue(rows)
        for row in rows:
            task = info(row)["task"]
            self.assertEqual((task["meta"], task["truth"]), (COLUMNS[row["task_id"]], TRUTHS[row["task_id"]]))
            self.assertNotIn("large", task)
            task["meta"].clear()  # the next row must not see this

    def assert_episodes(self, source: Any) -> None:
        episodes = list(source.episodes())
        self.assertEqual(len(episodes), 6)
        for episode in episodes:
            columns = COLUMNS[episode.task_id]
            self.assertEqual({name: episode.row[name] for name in columns}, columns)
            self.assertEqual(episode.truth, TRUTHS[episode.task_id])

    def test_the_readers_of_a_run(self) -> None:
        for mode, files in ("repeat", 0), ("once", 3):
            with self.subTest(mode):
                run = Run(played(mode))
                self.assertEqual(len(list(run.path.glob("columns/*"))), files)
                self.assert_whole([row for row in run.rows() if row["is_last_row"]])
                self.assert_whole(run.to_pandas().query("row == 1").to_dict("records"))
                self.assert_episodes(run)
                exported = run.export(self.dir / f"{mode}.jsonl", keep_columns=True, task="a").read_text()
                self.assertEqual({json.loads(line)["document"] for line in exported.splitlines()}, {DOCUMENT})

    def test_the_text_of_a_row_is_that_of_a_run_which_repeats_the_task(self) -> None:
        once, repeat = (
            {row["task_id"]: task_of(row) for row in Run(played(mode)).rows()} for mode in ("once", "repeat")
        )
        self.assertEqual(once, repeat)
        self.assertEqual({name: task["meta"] for name, task in once.items()}, COLUMNS)

    def test_a_pickle_needs_no_folder(self) -> None:
        copy = shutil.copytree(played("once"), self.dir / "copy")
        sent = pickle.dumps(list(Run(copy).rows()))
        of_table = Run(copy).to_pandas().to_dict("records")
        (copy / "columns" / HASH).write_text('"another"')
        with self.assertRaisesRegex(RunError, "is damaged"):
            list(Run(copy).episodes())
        shutil.rmtree(copy)
        rows = pickle.loads(sent)
        self.assert_whole(rows)
        with self.assertRaisesRegex(ValueError, r"call Run\(folder\) first"):
            for row in of_table:
                info(row)

    def test_the_batch_of_a_job(self) -> None:
        for mode in "repeat", "once":
            with self.subTest(mode), Job(JOB, out=self.dir / mode, set=settings(mode)) as job:
                batch = job.play(ROWS)
                first, *_, last = batch[0].views()
                self.assertIs(*(info(row)["task"]["meta"]["document"] for row in (first, last)))
                self.assert_whole(batch.table.to_pylist())
                plain = self.of_another_client(job)
                job.close()
                run = Run(self.dir / mode)
                stored = sorted(row["info"] for row in run.rows() if row["draw"] in draws(batch))
                in_table = sorted(run.to_pandas().query(f"draw in {list(draws(batch))}")["info"])
                self.assertEqual({row["task_id"]: task_of(row)["meta"] for row in batch.rows()}, COLUMNS)
                self.assertEqual(sorted(row["info"] for row in batch.rows()), stored)
                self.assertEqual(sorted(batch.table["info"].to_pylist()), in_table)
                shutil.rmtree(self.dir / mode)
                self.assert_whole(batch.table.to_pylist())
                self.assert_whole(pickle.loads(pickle.dumps(batch)).rows())
                self.assert_whole(batch.views())
                self.assert_episodes(batch)
                self.assert_whole(plain.to_pylist())
                self.assertNotIn("large", json.loads(plain["info"][0].as_py())["task"])
                for column in "agent", "given_turns", "arrays", "pictures":  # these stand after info
                    self.assertEqual(plain[column].to_pylist(), batch.table[column].to_pylist())

    def of_another_client(self, job: Job) -> pa.Table:
        body = json.dumps({"rows": ROWS}).encode()
        request = urllib.request.Request(f"{job.url}/v1/play", body, {"Authorization": f"Bearer {job.key}"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
            table = pa.ipc.open_stream(answer.read()).read_all()
        table.validate(full=True)
        return table


def task_of(row: Any) -> Any:
    return json.loads(row["info"])["task"]


def draws(batch: Any) -> set[int]:
    return {row["draw"] for row in batch.rows()}
