"""Writes values of the standard library for the model. python/tests/test_results.py has other libraries, and whole jobs."""

import collections
import dataclasses
import datetime
import decimal
import enum
import io
import itertools
import pathlib
import re
import sqlite3
import sys
import types
import unittest
import uuid
from unittest import mock

from focus_worker.boundary.messages import result_content
from focus_worker.boundary.readable import CUT, MAX_ITEMS, Reader, error_text

Color = enum.Enum("Color", "RED")
Point = collections.namedtuple("Point", "x y")


@dataclasses.dataclass(slots=True)
class Page:
    rows: object
    secret: object = dataclasses.field(default_factory=object, repr=False)


class Bare:
    secret = 42


class Spoken:
    def __str__(self):
        return "1, 2, ..., 9"


class Hidden(dict):
    def __repr__(self):
        return "a closed box"


def read(value):
    reader = Reader()
    return result_content(value, reader), reader.unreadable


class Readable(unittest.TestCase):
    def query(self, text, factory=sqlite3.Row):
        database = sqlite3.connect(":memory:")
        self.addCleanup(database.close)
        database.row_factory = factory
        return database.execute(text)

    def test_a_whole_text_stays_as_python_prints_it(self):
        circle = [1]
        circle.append(circle)
        for value in (
            pathlib.Path("a/b"),
            datetime.datetime(2020, 1, 2, 3, tzinfo=datetime.UTC),
            datetime.timedelta(1),
            decimal.Decimal("0.10"),
            uuid.UUID(int=1),
            Color.RED,
            {1, 2},
            collections.Counter("aab"),
            collections.defaultdict(list, a=[1]),
            collections.deque([1]),
            {"a": 1}.items(),
            Point(1, 2),
            Page([1]),
            Page("<the model's own text at 0x7f0000001234>"),
            Hidden(answer=Bare()),
            b"\xff",
            range(3),
            re.match("a", "a"),
            circle,
            ("Porto", 3, True),
        ):
            for one in value, [value], {"in": (value,)}:
                self.assertEqual(read(one), (str(one), ""))

    def test_data_takes_the_place_of_an_address(self):
        row = self.query("select 'Porto' as city, 7 as id").fetchone()
        data = {"city": "Porto", "id": 7}
        for value, want in (
            (row, data),
            ({"found": [row]}, {"found": [data]}),
            (self.query("select 'Porto' as city, 7 as id"), [data]),
            (self.query("select 1, 2", None), [(1, 2)]),
            (self.query("select 1 where 0"), []),
            (self.query("select 1 as id, 2 as id").fetchone(), [("id", 1), ("id", 2)]),
            (Page([row]), Page([data])),
            (Point(row, row), Point(data, data)),
            (types.SimpleNamespace(a=iter([1])), types.SimpleNamespace(a=[1])),
            ((n * n for n in range(3)), [0, 1, 4]),
            ({"a": map(str, [1]), "b": zip("a", "b")}, {"a": ["1"], "b": [("a", "b")]}),
            (collections.defaultdict(lambda: 0, a=1), {"a": 1}),
            (memoryview(b"a"), b"a"),
            (io.StringIO("a"), "a"),
            (re.match("a+", "a" * 80), "a" * 80),
            (Spoken(), "1, 2, ..., 9"),
            ([Spoken()], "[1, 2, ..., 9]"),
        ):
            self.assertEqual(read(value), (str(want), ""))

    def test_a_statement_without_rows_is_no_error(self):
        class Result:
            def fetchall(self):
                raise RuntimeError("This result object does not return rows.")

            __next__ = __iter__ = fetchall

        for mark in {"returns_rows": False}, {"description": None}:  # of SQLAlchemy, and of PEP 249
            self.assertEqual(read(type("Cursor", (Result,), mark)()), ("[]", ""))

    def test_a_query_gives_its_rows_and_not_its_statement(self):
        class Query:
            __module__ = "sqlalchemy.orm.query"

            def __init__(self, rows):
                self.rows = rows

            def __iter__(self):
                return iter(self.rows)

            def __str__(self):
                return "SELECT id FROM orders LIMIT 1"

        with mock.patch.dict(sys.modules, {"sqlalchemy.orm": types.SimpleNamespace(Query=Query)}):
            for rows in [], [(1,)], [(datetime.date(2020, 1, 2),)]:
                self.assertEqual(read(Query(rows)), (str(rows), ""))

    def test_an_endless_iterator_is_cut_visibly(self):
        self.assertEqual(read(0 for _ in itertools.count())[0], f"[{'0, ' * MAX_ITEMS}{CUT}]")

    def test_the_rest_is_named_without_its_attributes(self):
        for value, want, kind in (
            (Bare(), "<Bare object>", "Bare"),
            ({"id": 7, Bare(): [Bare()]}, "{'id': 7, <Bare object>: [<Bare object>]}", "Bare"),
            (Page(Bare()), "Page(rows=<Bare object>)", "Bare"),
            (read, "<function read>", "function"),
        ):
            self.assertEqual(read(value), (want, kind))

    def test_only_real_blocks_are_blocks(self):
        text = {"type": "text", "text": "Hello"}
        self.assertEqual(read([text, {**text, "annotations": None, "cache_control": {}}])[0], "HelloHello")
        for records in (
            [{**text, "id": 7}],
            [text, {"type": "gene"}],
            [{"type": "text", "text": 5}],
            [{"type": "image", "id": 7, "url": "https://example.com/a.png"}],
            [{"type": "image", "path": "a.png"}, {"type": "folder", "path": "b"}],
            [{"type": "video", "url": "https://example.com/a"}],
            [{"role": "tool", "content": "Hello", "id": 7}],
        ):
            self.assertEqual(read(records), (str(records), ""))

    def test_an_error_has_no_address(self):
        self.assertEqual(error_text(KeyError(Bare())), f"<{__name__}.Bare object>")
        self.assertEqual(error_text(ValueError("no symbol at 0x00401000")), "no symbol at 0x00401000")
