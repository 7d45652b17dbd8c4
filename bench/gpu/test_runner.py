"""Gives the runner checks that crash, hang and take turns, and reads what it has kept of them."""

import json
import os
import pathlib
import subprocess
import tempfile
import threading
import time
import unittest

from checks import Check
from machine import Machine
from report import Report
from runner import Runner
from trial import Settings, Trial


def crash(trial: Trial) -> None:
    trial.note(before=1)
    os.abort()


def hang(trial: Trial, fifo: str) -> None:
    with open(fifo, "w") as end:
        subprocess.Popen(["sleep", "1000"], stdout=end)
    threading.Event().wait()


def read_results(trial: Trial, results: str) -> None:
    trial.note(
        seen={name: one["status"] for name, one in json.loads(pathlib.Path(results).read_text())["checks"].items()}
    )


def miss(trial: Trial) -> None:
    trial.floor("ratio", 0.6, "at most", 0.5)


def work(trial: Trial, turns: int) -> None:
    spans = []

    def span(kind: str) -> None:
        began = time.monotonic()
        sum(range(10**6))
        spans.append((began, time.monotonic(), kind))

    span("shared")
    for _ in range(turns):
        with trial.alone():
            span("alone")
        span("shared")
    trial.note(spans=spans)


class RunnerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.out = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_checks(self, *checks: Check, gib: float = 100) -> int:
        found, settings = Machine("a card", gib, 8, {}), Settings("cpu", "large", 1, False)
        report = Report(self.out, found, settings)
        Runner(found, settings, report).run(list(checks))
        self.results = json.loads((self.out / "results.json").read_text())["checks"]
        return report.exit_status()

    def test_a_crash_loses_nothing(self) -> None:
        reader = Check("next", "test_runner:read_results", (str(self.out / "results.json"),))
        self.assertEqual(self.run_checks(Check("crash", "test_runner:crash"), reader, gib=10), 1)  # one fits at a time
        self.assertEqual(self.results["crash"]["figures"], {"before": 1})
        self.assertEqual(self.results["next"]["figures"]["seen"], {"crash": "failed", "next": "unfinished"})
        self.assertIn("in crash", (self.out / "crash.log").read_text())

    def test_the_time_limit_ends_the_children_too(self) -> None:
        os.mkfifo(fifo := self.out / "fifo")
        with open(os.open(fifo, os.O_RDONLY | os.O_NONBLOCK)) as end:
            self.assertEqual(self.run_checks(Check("hang", "test_runner:hang", (str(fifo),), seconds=3)), 1)
            os.set_blocking(end.fileno(), True)
            self.assertEqual(end.read(), "")  # it returns once the child has ended
        self.assertEqual(self.results["hang"]["failures"], ["it did not end within 3 seconds"])

    def test_nothing_works_during_a_turn(self) -> None:
        checks = [Check(f"work-{n}", "test_runner:work", (turns,)) for n, turns in enumerate([2, 0, 1, 1, 0, 2])]
        self.assertEqual(self.run_checks(*checks, gib=20), 0)
        spans = [span for result in self.results.values() for span in result["figures"]["spans"]]
        turns = [span for span in spans if span[2] == "alone"]
        self.assertEqual(len(turns), 6)
        for turn in turns:
            self.assertEqual([span for span in spans if span[0] < turn[1] and turn[0] < span[1]], [turn])

    def test_a_missed_floor_has_its_own_status(self) -> None:
        self.assertEqual(self.run_checks(Check("miss", "test_runner:miss")), 3)

    def test_what_cannot_run_is_named(self) -> None:
        checks = Check("large", "test_runner:crash", gib=200), Check("lacks", "test_runner:crash", needs=("no_such",))
        self.assertEqual(self.run_checks(*checks), 0)
        lines = [result["lines"] for result in self.results.values()]
        self.assertEqual(lines, [["it needs 200 GiB of GPU memory"], ["it needs no_such"]])
