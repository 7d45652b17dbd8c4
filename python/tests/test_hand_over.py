"""The views that plug-ins get of a batch. The oracle is the public `Row`, whose lists Arrow itself has converted."""

import itertools
import json
import math
import pathlib
import pickle
import tempfile
import tracemalloc
import unittest
from unittest import mock

import numpy as np
import routed
import runs
from focus_rollouts import Job, Row, Run, arrays, old_logprobs, trainable, weighted
from focus_rollouts._protocol._large import Tasks
from focus_rollouts._rows import _sampling
from focus_rollouts._settings._keys import Keys
from focus_rollouts._views import viewed_rows
from focus_rollouts.plugins import _metrics
from focus_rollouts.plugins._jobfile import JobFile, Sampling
from focus_rollouts.plugins._player import Player, received
from focus_rollouts.plugins._samples import sample_of, scored
from focus_rollouts.run import _rows_of

TEACHER = "credit=distill", f"teacher={{kind: tinylm, model: {runs.REPOSITORY / 'policy/tinylm/model'}, top_k: 2}}"


def listed(row: Row) -> dict:
    """Returns the row with Python objects in place of its views."""
    entries = [one | {"data": bytes(one["data"]), "offsets": one["offsets"].tolist()} for one in row["arrays"]]
    lists = {name: value.tolist() for name, value in row.items() if isinstance(value, memoryview)}
    return row | lists | {"arrays": entries}


class ViewsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def assert_same(self, views: list[Row], rows: list[Row]) -> None:
        self.assertEqual(list(map(listed, views)), [row | {"messages": None} for row in rows])
        self.assertTrue(any(map(trainable, rows)))
        for view, row in zip(views, rows):
            if trainable(row):
                self.assert_sample(view, row)

    def assert_sample(self, view: Row, row: Row) -> None:
        sample, n = sample_of(view), row["prompt_len"]
        self.assertEqual(sample.prompt.tolist(), row["token_ids"][:n])
        self.assertEqual(sample.response.tolist(), row["token_ids"][n:])
        self.assertEqual(json.dumps(sample.listed_mask()), json.dumps(row["loss_mask"][n:]))
        self.assertEqual(sample.logprobs.tolist(), old_logprobs(row)[n:])
        self.assertEqual(sample.advantages.tolist(), np.float32(weighted(row)[n:]).tolist())
        self.assertEqual(sample.sampling.tolist(), _sampling.of_tokens(row)[n:].tolist())
        weights = [weight * trained for weight, trained in zip(row["weights"], row["loss_mask"])]
        self.assertEqual((sample.weight, sample.trained), (math.fsum(weights), sum(row["loss_mask"])))
        own = None if sample.weights is None else sample.weights.tolist()
        self.assertEqual(own, None if weights == row["loss_mask"] else weights[n:])
        for name, array in sample.teacher.items():
            np.testing.assert_array_equal(array, arrays(row)[name])

    def test_views_have_the_values_of_rows(self) -> None:
        folders = {
            "a tree": runs.tree(),
            "folds and lost rewards": runs.flaky_folds(),
            "a proposal": runs.proposal(),
            "a temperature": runs.play("train/job", "agent.max_tokens=8", "sampling.temperature=0.7"),
            "a teacher": runs.play("train/job", "agent.max_tokens=8", *TEACHER),
        }
        for name, folder in folders.items():
            with self.subTest(name):
                record = next(Run(folder).batches()).slice(1)  # a slice has the buffers of the whole
                self.assert_same(viewed_rows(record), list(_rows_of(record, Tasks())))

    def test_experts_and_sampling_masks(self) -> None:
        url = self.enterContext(routed.server(*routed.VLLM))
        keys = {
            "tasks": {"count": 1},
            "env": "calculator",
            "search": {"kind": "group", "size": 2},
            "agent": {"max_steps": 2},
            "sampling": {"top_k": 3},
            "policy": {"kind": "server", "url": url, "tokenizer": routed.model(self.dir)},
            "arrays": ["routed_experts", "sampling_mask"],
        }
        with Job(keys, out=self.dir / "run") as job:
            batch = job.batch(1)
        [group], _ = received(batch)
        self.assert_same(group, batch.rows())
        for [sample] in scored(group):
            routed.assert_experts(sample.ids.tolist(), sample.experts)
            routed.assert_sets(sample.ids.tolist(), sample.listed_mask(), sample.kept)

    def test_a_token_takes_few_bytes_beside_the_batch_and_in_a_pickle(self) -> None:
        url = self.enterContext(routed.server("--reply=steady:4000"))
        policy = {"kind": "server", "url": url, "tokenizer": routed.model(self.dir)}
        keys = {"tasks": {"count": 4}, "env": "calculator", "policy": policy}
        with Job(
            keys, set=["agent={max_steps: 1, max_tokens: 4000, final_answer: false}"], out=self.dir / "run"
        ) as job:
            batch = job.batch(4)
        received(batch)  # the first time, Arrow imports pandas
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        groups, _ = received(batch)
        samples = [sample for group in groups for [sample] in scored(group)]
        _, peak = tracemalloc.get_traced_memory()
        tokens = sum(len(sample.ids) for sample in samples)
        self.assertGreater(tokens, 4000 * len(samples))
        self.assertLess(peak / tokens, 10)
        self.assertLess(len(pickle.dumps(samples)) / tokens, 14)


class SecondsTest(unittest.TestCase):
    def test_each_source_of_a_mixture_waits_for_the_conversion(self) -> None:
        clock = self.enterContext(mock.patch.object(_metrics, "time"))
        clock.perf_counter.side_effect = itertools.count()
        sources = [{"name": name, "reward": "exact", "tasks": [{"prompt": "1 + 1", "answer": "2"}]} for name in "ab"]
        file = JobFile(Keys({"policy": "tinylm", "mix": sources}, None, ()))
        player = Player(file, self.enterContext(tempfile.TemporaryDirectory()))
        self.addCleanup(player.close)
        job = player.job("train", file.training(Sampling(1, 1, 1, 1, None)), 0)
        _, metrics = player.play(job, [{"prompt": "1 + 1", "answer": "2", "data_source": name} for name in "ab"])
        before = dict(metrics)
        with _metrics.handing_over(metrics):
            pass
        added = {name: round(value - before[name], 6) for name, value in metrics.items() if value != before[name]}
        self.assertEqual(added, {"focus/a/seconds/hand_over": 1, "focus/b/seconds/hand_over": 1})

    def test_a_step_that_replaces_groups_has_the_seconds_of_all_its_batches(self) -> None:
        refills = _metrics.Refills()
        refills.merged({"focus/reward/mean": 1, "focus/seconds/reward": 8, "focus/a/seconds/queue": 5}, 3)
        merged = refills.merged({"focus/reward/mean": 0, "focus/seconds/reward": 4}, 1)
        self.assertEqual(merged, {"focus/reward/mean": 0, "focus/seconds/reward": 7, "focus/a/seconds/queue": 5})
