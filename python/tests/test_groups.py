"""The groups of a batch, whose rows are made only when somebody reads them. The oracle is a plain list of those rows."""

import copy
import dataclasses
import json
import operator
import pathlib
import pickle
import sys
import tempfile
import tracemalloc
import types
import unittest
from collections.abc import Callable
from typing import Any
from unittest import mock

import numpy as np
import pyarrow as pa
import routed
from focus_rollouts import Batch, Job, complete, filled, gae, pack, trainers
from focus_rollouts._views import SentGroup


def added_in_place(group: list[Any]) -> list[Any]:
    rows = alias = [0]
    rows += group
    return alias


def sorted_in_place(group: list[Any]) -> list[Any]:
    group.sort(key=operator.itemgetter("sample_id"))
    return list(group)


def first_by_match(group: list[Any]) -> Any:
    match group:
        case [first, *_]:
            return first


USES: dict[str, Callable[[list[Any]], Any]] = {
    "list": list,
    "tuple": tuple,
    "unpacking": lambda group: [*group],
    "a slice": lambda group: group[1:],
    "reversed": lambda group: list(reversed(group)),
    "a sum": lambda group: [0] + group + group,
    "+=": added_in_place,
    "sort": sorted_in_place,
    "pop": lambda group: group.pop(),
    "match": first_by_match,
    "repr": repr,
    "JSON": json.dumps,
    "copy": copy.copy,
    "deepcopy": copy.deepcopy,
    "pickle": lambda group: pickle.loads(pickle.dumps(group)),
    "NumPy": lambda group: np.array(group).tolist(),
    "Arrow": lambda group: pa.Table.from_pylist(group)["token_ids"].to_pylist(),
}


class GroupsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        url = cls.enterClassContext(routed.server("--reply=varied:4000"))
        policy = {"kind": "server", "url": url, "tokenizer": routed.model(pathlib.Path(folder))}
        limits = {"max_steps": 1, "max_tokens": 4000, "final_answer": False}
        keys = {"tasks": {"count": 2}, "env": "calculator", "policy": policy, "agent": limits, "search": {"size": 3}}
        with Job(keys, out=f"{folder}/run") as job:
            cls.pickled = pickle.dumps(job.batch(2))

    def batch(self) -> Batch:
        return pickle.loads(self.pickled)

    def test_an_unread_group_is_a_list_of_its_rows(self) -> None:
        rows = self.batch().rows()[:3]
        self.assertIs(type(rows[0]["token_ids"]), list)
        for name, use in USES.items():
            with self.subTest(name):
                self.assertTrue(use(self.batch()[0]) == use(list(rows)))
        self.assertTrue(rows == self.batch()[0] and self.batch()[0] == self.batch()[0])
        with self.assertRaisesRegex(pa.ArrowInvalid, r"pass list\(group\)"):
            pa.array(self.batch()[0])

    def test_changes_of_rows_count(self) -> None:
        batch = self.batch()
        batch[1][0]["advantages"] = [7.0] * len(batch[1][0]["token_ids"])
        del batch[1][1:]
        for one in batch, pickle.loads(pickle.dumps(batch)), Batch.join([batch]):
            [packed] = pack(one)
            self.assertEqual(set(packed.rows), {0, 1, 2, 3})
            self.assertEqual(set(packed.advantages[packed.rows == 3]), {7})

    def test_packs_and_targets_are_those_of_rows_and_read_none(self) -> None:
        rows = self.batch().rows()
        values = [np.sin(row["token_ids"]) for row in rows]
        want = [dataclasses.astuple(one) for one in pack(rows, 5000)], gae(rows, values, 0.9)
        batch = self.batch()
        with mock.patch.object(SentGroup, "rows", side_effect=AssertionError):
            for given in batch, batch[:], batch.views():
                got = [dataclasses.astuple(one) for one in pack(given, 5000)], gae(given, values, 0.9)
                np.testing.assert_equal(got, want)

    def test_converters_give_the_same_lists_and_read_no_row(self) -> None:
        def converted(groups: Any, sequences: list[Any]) -> str:
            for_each = (
                trainers.verl,
                trainers.slime,
                trainers.tinker,
                lambda row: trainers.prime_rl(row, "env"),
                lambda row: trainers.nemo_rl(row, 0),
                lambda row: trainers.areal(row, {"0": 0}),
            )
            whole = trainers.trl(groups), trainers.skyrl(groups), trainers.verl_session(groups[1], 2, 0)
            more = complete(groups[0], 3), trainers.trl(filled(sequences[:3], 4))
            return json.dumps([whole, more, [convert(row) for convert in for_each for row in sequences]])

        modules = {
            "torch": types.SimpleNamespace(tensor=lambda values: values),
            "tinker": types.SimpleNamespace(Datum=dict, ModelInput=types.SimpleNamespace(from_ints=lambda ids: ids)),
            "skyrl.train.generators.base": types.SimpleNamespace(TrajectoryID=lambda *parts: parts),
        }
        self.enterContext(mock.patch.dict(sys.modules, modules))
        rows, batch = self.batch().rows(), self.batch()
        want = converted([rows[:3], rows[3:]], rows)
        with mock.patch.object(SentGroup, "rows", side_effect=AssertionError):
            self.assertTrue(converted(batch, batch.views()) == want)

    def test_packing_group_by_group_keeps_nothing(self) -> None:
        pack(self.batch())  # the first time, Arrow imports pandas
        batch = self.batch()
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        tokens = sum(len(packed.ids) for group in batch for packed in pack(group, 4096))
        kept, _ = tracemalloc.get_traced_memory()
        self.assertGreater(tokens, 10_000)
        self.assertLess(kept / tokens, 2)

    def test_a_table_refuses_a_group_above_2_gib_before_it_is_built(self) -> None:
        batch = self.batch()
        # Pages of zeros take no memory until somebody writes to them.
        batch._sent[1] = dataclasses.replace(batch._sent[1], task=bytes(2**31 // 3), keeps_references=False)
        with self.assertRaisesRegex(ValueError, "3 training sequences .* takes 2.0 GiB.*large_columns: repeat"):
            _ = batch.table
        self.assertEqual(len(batch.arrays("token_ids")), 6)
