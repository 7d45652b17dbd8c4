"""A method with a large table in `self`, which focus does not compare after each call."""

import asyncio
import json
import pathlib
import runpy

import test_objects
from focus_rollouts import AsyncJob, JobError, Run, RunError

# The call that changes the table is no power of two, and is the last one of its job or nearly so.
SOURCE = """
CALLS = []

class Walk:
    def reset(self):
        self.turn = 0
        return "Walk."

    def step(self, reply: str) -> tuple[str, float, bool]:
        self.turn += 1
        return "On.", 0.0, self.turn == 40

class Method:
    def __init__(self, changes=True):
        self.table = dict.fromkeys(range(5000), 0)
        self.changes = changes

    def count(self, is_real):
        CALLS.append(is_real)
        if self.changes and is_real and len(CALLS) > 32:
            self.table[7] = 1

class Manager(Method):
    def compact(self, c):
        self.count(c.turn == 39)

class Search(Method):
    async def search(self, t):
        node = t.root
        while not node.done:
            [[node]] = await t.expand([node], steps=1)
            self.count(len(node.messages) > 78)

class Value(Method):
    def value(self, nodes):
        self.count(any(len(node.messages) > 74 for node in nodes))
        return [0.0] * len(nodes)
"""


def by_place(completions):
    return list(range(len(completions)))


class LargeSelfTest(test_objects.ObjectTest):
    def setUp(self):
        super().setUp()
        pathlib.Path("methods.py").write_text(SOURCE)
        pathlib.Path("script.yaml").write_text(json.dumps([{"prompt": "", "turns": [["a"]]}]))
        self.code = runpy.run_path("methods.py")
        self.keys = {
            "tasks": {"count": 1},
            "env": {"path": self.code["Walk"], "branching": "copy"},
            "policy": {"kind": "scripted", "path": "script.yaml"},
            "agent": {"max_steps": 40, "max_tokens": 8},
            "search": {"size": 1},
            "python": {"workers": 2},
        }

    def test_a_change_stops_the_job_before_its_group_is_stored(self):
        stepwise = {"path": "methods.py", "name": "Search", "args": {"changes": False}}
        for name, keys in {
            "manager": {"context": {"path": "methods.py", "name": "Manager"}},
            "object": {"context": self.code["Manager"]()},
            "search": {"search": {"path": "methods.py", "name": "Search"}},
            "value": {"search": stepwise, "value": {"path": "methods.py", "name": "Value", "workers": 2}},
            "value object": {"search": stepwise, "value": self.code["Value"]()},
        }.items():
            with self.subTest(name):
                with self.assertRaisesRegex(JobError, r"self\.table has changed"):
                    self.job(**self.keys | keys, out=name).batch(1)
                self.assertRaisesRegex(RunError, "has no samples", list, Run(name).rows())

    def test_a_change_stops_an_async_job(self):
        class Waiting(self.code["Manager"]):
            async def compact(self, c):
                super().compact(c)

        async def main():
            async with AsyncJob(self.job(**self.keys, context=Waiting())) as job:
                await job.batch(1)

        self.assertRaisesRegex(JobError, r"self\.table has changed", asyncio.run, main())

    def test_the_script_may_change_the_table_while_rollouts_are_in_flight(self):
        manager = self.code["Manager"](changes=False)
        keys = {
            "tasks": {"count": 8},
            "max_staleness": 4,
            "search": {"size": 2},
            "reward": by_place,
            "policy": "tinylm",
            "agent": {"max_steps": 7, "max_tokens": 4},
        }
        job = self.job(**self.keys | keys, context=manager)
        for step in range(3):
            self.assertEqual(len(list(job.batch(1).rows())), 2)
            manager.table[7] = step + 1
