"""The check of the object that serves all rollouts."""

import unittest
import unittest.mock
from collections import OrderedDict
from collections.abc import Callable, Iterator
from typing import Any

from focus_worker.methods.unshared import Unshared
from focus_worker.runtime.blame import FATAL, JobError
from focus_worker.runtime.calls import Call


class Counted(list[int]):
    """Counts how often it is read as a whole."""

    reads = 0

    def __iter__(self) -> Iterator[int]:
        Counted.reads += 1
        return super().__iter__()


class Manager:
    limit = 3

    def __init__(self, size: int) -> None:
        self.steps = 1
        self.client = object()
        self.table = OrderedDict((f"word{i}", {"count": 0, "tags": []}) for i in range(size))
        self.table["client"] = {"it": object()}

    def compact(self) -> None: ...


AT_ONCE: dict[str, tuple[str, Callable[[Any], object]]] = {
    "a number": ("steps", lambda m: setattr(m, "steps", 2)),
    "its type": ("steps", lambda m: setattr(m, "steps", True)),
    "a new attribute": ("seen", lambda m: setattr(m, "seen", [])),
    "another value than that of the class": ("limit", lambda m: setattr(m, "limit", 4)),
    "a removed attribute": ("steps", lambda m: delattr(m, "steps")),
    "a new entry": ("table", lambda m: m.table.update(new=1)),
    "another table": ("table", lambda m: setattr(m, "table", {**m.table, "word1": None})),
}
WITHIN_THE_TABLE: dict[str, Callable[[Any], object]] = {
    "a value": lambda m: m.table["word1"].update(count=1),
    "its type": lambda m: m.table["word1"].update(count=0.0),
    "a key": lambda m: m.table["word1"].update(labels=m.table["word1"].pop("tags")),
    "a length": lambda m: m.table["word1"]["tags"].append("seen"),
    "the order": lambda m: m.table.move_to_end("word1"),
}
SMALL, LARGE = 3, 400


class Checks(unittest.TestCase):
    def watch(self, size: int, calls: int = 4) -> tuple[Manager, Unshared]:
        self.addCleanup(FATAL.clear)
        manager = Manager(size)
        unshared = Unshared([manager, None])
        self.assertEqual(unshared.has_large, size == LARGE)
        for _ in range(calls):
            self.check(unshared)
        return manager, unshared

    def check(self, unshared: Unshared) -> None:
        unshared.check(Manager.compact, "Keep it elsewhere")

    def assert_stops(self, name: str, work: Callable[..., object], *args: object) -> None:
        self.assertRaisesRegex(JobError, rf"test_unshared.py:\d+: self.{name} has changed.*elsewhere", work, *args)

    def test_most_changes_stop_the_same_call(self) -> None:
        for size in (SMALL, LARGE):
            for what, (name, change) in AT_ONCE.items():
                with self.subTest(what, size=size):
                    manager, unshared = self.watch(size)
                    change(manager)
                    self.assert_stops(name, self.check, unshared)

    def test_a_change_within_a_table_stops_the_call_or_else_the_group(self) -> None:
        for what, change in WITHIN_THE_TABLE.items():
            for size, calls in ((SMALL, 4), (LARGE, 0), (LARGE, 7)):
                with self.subTest(what, size=size, calls=calls):
                    manager, unshared = self.watch(size, calls)
                    change(manager)
                    self.assert_stops("table", self.check, unshared)
            with self.subTest(what):
                manager, unshared = self.watch(LARGE)
                change(manager)
                self.check(unshared)
                self.assert_stops("table", unshared.verify)
                self.assert_stops("table", unshared.verify)  # for the next group

    def test_equal_data_and_other_objects_are_no_change(self) -> None:
        for size in (SMALL, LARGE):
            manager, unshared = self.watch(size)
            manager.client = manager.table["client"]["it"] = object()
            manager.table["word1"] = {"count": 0, "tags": []}
            manager.limit = 3
            self.check(unshared)
            unshared.verify()

    def test_large_data_is_read_only_at_powers_of_two_and_once_for_a_group(self) -> None:
        manager = Manager(SMALL)
        manager.ids = Counted(range(2000))
        unshared = Unshared([manager])
        Counted.reads = 0
        for _ in range(100):
            self.check(unshared)
        self.assertEqual(Counted.reads, len([1, 2, 4, 8, 16, 32, 64]))
        unshared.verify()
        unshared.verify()
        self.assertEqual(Counted.reads, 8)

    def test_renew_accepts_only_what_has_changed_after_the_calls(self) -> None:
        manager, unshared = self.watch(LARGE, 5)
        unshared.catch_up()
        manager.table["word1"]["count"] = 1
        unshared.renew()
        self.check(unshared)
        unshared.verify()

        manager.table["word1"]["count"] = 2
        self.check(unshared)
        unshared.renew()
        self.assert_stops("table", unshared.verify)

    def test_nothing_waits_where_the_caller_can_run_unannounced(self) -> None:
        manager, unshared = self.watch(LARGE)
        manager.table["word1"]["count"] = 1
        with unittest.mock.patch.object(Call, "guard", unittest.mock.Mock(hears_of_pauses=lambda: False)):
            self.assert_stops("table", self.check, unshared)
