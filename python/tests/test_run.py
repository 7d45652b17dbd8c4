import fcntl
import itertools
import json
import pathlib
import shutil
import tempfile
import unittest
import warnings
from unittest import mock

import pyarrow as pa
import runs

from focus_rollouts import Row, Run, RunError, importance, info, trainable, weighted, whitened


def ids(rows):
    return [row["sample_id"] for row in rows]


class Copied(unittest.TestCase):
    """Each test has a copy of the quickstart's run, and can change its manifest."""

    def setUp(self):
        temp = tempfile.TemporaryDirectory()
        self.addCleanup(temp.cleanup)
        self.path = pathlib.Path(temp.name, "run")
        shutil.copytree(runs.quickstart(), self.path)
        self.manifest = json.loads((self.path / "manifest.json").read_text())

    def write(self, **changes):
        (self.path / "manifest.json").write_text(json.dumps({**self.manifest, **changes}))

    def refused(self, says, **options):
        with self.assertRaisesRegex(RunError, says):
            list(Run(self.path, **options).rows())


class ReadTest(Copied):
    def test_rows_have_the_declared_columns(self):
        rows = list(Run(self.path, verify=True).rows())
        self.assertEqual(len(rows), sum(s["rows"] for s in self.manifest["shards"] if "samples" in s["name"]))
        self.assertEqual(set(rows[0]), set(Row.__annotations__))

    def test_groups_have_the_rollouts_of_one_task(self):
        groups = list(Run(self.path).groups())
        self.assertEqual([len({row["rollout_id"] for row in group}) for group in groups], [8] * 4)
        self.assertEqual([len({row["task_id"] for row in group}) for group in groups], [1] * 4)
        self.assertEqual(ids(itertools.chain(*groups)), ids(Run(self.path).rows()))

    def test_batches_have_the_chosen_columns(self):
        batch = next(Run(self.path).batches("nodes", ["node", "status"]))
        self.assertIsInstance(batch, pa.RecordBatch)
        self.assertEqual(batch.schema.names, ["node", "status"])

    def test_older_formats(self):
        for old in sorted((runs.REPOSITORY / "dataset/testdata").glob("v*")):
            with self.subTest(old.name), warnings.catch_warnings():
                warnings.simplefilter("ignore")
                self.assertEqual(set(next(Run(old).rows())), set(Row.__annotations__))

    def test_what_is_refused(self):
        shard = next(self.path.glob("shards/samples-*"))
        for name, says, change in [
            ("no manifest", "is not the folder of a run", (self.path / "manifest.json").unlink),
            ("another format", "has format 99", lambda: self.write(format=99)),
            ("no rows", "has no samples", lambda: self.write(shards=[])),
            ("a wrong count", "and the manifest says 1000", lambda: self.write(shards=[{**s, "rows": 1000} for s in self.manifest["shards"]])),
            ("a file that was cut off", "does not have the", lambda: shard.write_bytes(shard.read_bytes()[:-8])),
        ]:
            with self.subTest(name):
                self.write()
                change()
                self.refused(says)

    def test_changed_bytes_are_found_by_their_hash(self):
        shard = next(self.path.glob("shards/samples-*"))
        data = bytearray(shard.read_bytes())
        data[len(data) // 2] ^= 1
        shard.write_bytes(data)
        self.refused("SHA-256", verify=True)

    def test_a_file_that_the_manifest_does_not_list_is_not_read(self):
        want = ids(Run(self.path).rows())
        (self.path / "shards/samples-000099.arrows").write_bytes(b"incomplete")
        self.assertEqual(ids(Run(self.path).rows()), want)

    def test_a_run_that_is_not_complete_warns(self):
        self.write(state="stopped_early")
        with self.assertWarnsRegex(UserWarning, "not complete, its state is stopped_early"):
            list(Run(self.path).rows())


class FollowTest(Copied):
    """time.sleep is replaced by what the job does in the meantime."""

    def follow(self, *steps, **options):
        steps = iter(steps)
        with mock.patch("time.sleep", lambda seconds: next(steps)()), warnings.catch_warnings():
            warnings.simplefilter("ignore")
            return ids(Run(self.path, follow=True, **options).rows())

    def test_each_row_comes_once(self):
        want, shards = ids(Run(self.path).rows()), self.manifest["shards"]
        (self.path / "manifest.json").unlink()
        got = self.follow(
            lambda: self.write(state="open", shards=[]),
            lambda: self.write(state="open", shards=shards[:2]),
            lambda: self.write(state="open", shards=shards[:2]),
            lambda: self.write(),
        )
        self.assertEqual(got, want)

    def test_the_last_task_of_a_file_does_not_wait_for_the_next_file(self):
        self.write(state="open")
        with mock.patch("time.sleep", side_effect=AssertionError("waited")):
            groups = Run(self.path, follow=True).groups()
            self.assertEqual(len([next(groups) for _ in range(4)]), 4)

    def test_another_run_in_the_same_folder(self):
        self.write(state="open")
        with self.assertRaisesRegex(RunError, "another run"):
            self.follow(lambda: self.write(shards=self.manifest["shards"][2:]))

    def test_a_killed_job_is_reported(self):
        self.write(state="open")
        with mock.patch("time.sleep", lambda seconds: self.write()), self.assertWarnsRegex(UserWarning, "--resume"):
            list(Run(self.path, follow=True).rows())

    def test_a_job_that_starts_later_was_not_killed(self):
        (self.path / "manifest.json").unlink()
        lock = (self.path / "LOCK").open("w")
        self.addCleanup(lock.close)
        steps = iter([lambda: (fcntl.flock(lock, fcntl.LOCK_EX), self.write(state="open")), self.write])
        with mock.patch("time.sleep", lambda seconds: next(steps)()), warnings.catch_warnings(record=True) as said:
            list(Run(self.path, follow=True).rows())
        self.assertEqual([str(w.message).partition(" has ")[2] for w in said], ["no manifest.json yet: waiting for the job to start [run-incomplete]"])

    def test_timeout(self):
        self.write(state="open")
        with mock.patch("time.monotonic", itertools.count(step=20).__next__), self.assertRaisesRegex(TimeoutError, "no new file in 50 seconds"):
            self.follow(*[lambda: None] * 9, timeout=50)


class RowTest(unittest.TestCase):
    def test_whitened_advantages(self):
        for path in (runs.quickstart(), runs.tree(), runs.folded()):
            rows = [row for row in Run(path).rows() if trainable(row) and not info(row).get("zero_spread")]
            tokens = [(a, w) for row in whitened(rows) for a, w, m in zip(row["advantages"], row["weights"], row["loss_mask"]) if m]
            total = sum(w for _, w in tokens)
            self.assertAlmostEqual(sum(a * w for a, w in tokens) / total, 0, places=4)
            self.assertAlmostEqual(sum(a * a * w for a, w in tokens) / total, 1, places=3)

    def test_tasks_without_spread_stay_at_advantage_0(self):
        rows = [row for row in Run(runs.quickstart()).rows() if trainable(row)]
        flat = [row for row in whitened(rows) if info(row).get("zero_spread")]
        self.assertTrue(flat)
        self.assertEqual({a for row in flat for a in row["advantages"]}, {0})

    def test_advantages_that_were_not_computed_are_not_0(self):
        row = next(Run(runs.quickstart()).rows())
        row["advantages"] = None
        self.assertFalse(trainable(row))
        with self.assertRaisesRegex(ValueError, "no advantages"):
            weighted(row)

    def test_the_importance_ratio_multiplies_the_advantages(self):
        row = next(row for row in Run(runs.quickstart()).rows() if trainable(row) and any(row["advantages"]))
        self.assertEqual(set(importance(row)), {1})
        plain = weighted(row)
        row["anchor_logprobs"] = [logprob - 1 for logprob in row["logprobs"]]
        for got, want in zip(weighted(row), plain):
            self.assertAlmostEqual(got, want * 0.36787944, places=6)


if __name__ == "__main__":
    unittest.main()
