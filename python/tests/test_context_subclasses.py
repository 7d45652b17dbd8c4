"""Subclasses of the built-in context managers. The same job with the built-in manager alone is the oracle."""

import contextlib
import io
import json
import os
import pathlib
import select
import subprocess
import tempfile
import unittest
from typing import Any

from focus_rollouts import AppendOnly, ContextTools, JobError, Segments, Summarize, play
from focus_rollouts._running import _program
from focus_rollouts.context import Compaction, ContextManager, PolicyTraits, Turns
from test_play import digest, focus

JOB: dict[str, Any] = {
    "tasks": {"count": 2},
    "env": {"kind": "notes", "min_hops": 2},
    "policy": "tinylm",
    "search": {"kind": "tree-grpo", "trees": 1, "nodes": 1, "rounds": 1},
    "agent": {"max_steps": 5, "max_tokens": 48},
    "run": {"concurrency": 1},
    "python": {"workers": 1},
}
# Each built-in class, the arguments of its constructor, and the same as keys.
BUILT_IN: list[tuple[type, str, dict[str, Any]]] = [
    (
        Summarize,
        "trigger=Turns(), max_reply_tokens=16",
        {"kind": "summarize", "trigger": "turns", "max_reply_tokens": 16},
    ),
    (Segments, "8", {"kind": "segments", "tokens": 8}),
    (ContextTools, "['drop']", {"kind": "context_tools", "operations": ["drop"]}),
    (AppendOnly, "", {"kind": "append_only"}),
]
# While the pipe `hold` exists, the second task tells the test through it that it has folded, and then waits.
SOURCE = """
import os, signal
from focus_rollouts.context import *

class Mine({base}):
    async def compact(self, c):
        result = await super().compact(c)
        if os.path.exists("hold"):
            with open("rows", "a") as rows:
                print(c.row, file=rows)
            if len(set(open("rows"))) > 1:
                open("hold", "w").close()
                signal.pause()
        return result

context = Mine({arguments})
"""


class Notes(Summarize):
    async def compact(self, c: Compaction) -> Any:
        return await super().compact(c)


class Holder(ContextManager):
    trigger = Turns()

    def __init__(self) -> None:
        self.inner = Summarize(max_reply_tokens=16)

    async def compact(self, c: Compaction) -> Any:
        return await self.inner.compact(c)


class NeedsLongContext(ContextManager):
    def check_policy(self, policy: PolicyTraits) -> None:
        raise ValueError(f"{policy.kind} has only {policy.context_length} tokens")


class SubclassTest(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))

    def test_a_tree_has_the_digest_of_the_built_in_manager_after_a_kill(self) -> None:
        for base, arguments, keys in BUILT_IN:
            with self.subTest(base.__name__), tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
                pathlib.Path("mine.py").write_text(SOURCE.format(base=base.__name__, arguments=arguments))
                pathlib.Path("job.yaml").write_text(json.dumps(JOB | {"context": "mine.py"}))
                os.mkfifo("hold")
                command = [_program.find(None), "run", "job.yaml", "--out", "mine", "--quiet"]
                with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as job:
                    wait_for_hold(job)
                    job.kill()
                os.remove("hold")
                focus("run", "job.yaml", "--out", "mine", "--resume")
                self.assertIn(digest(play(JOB, context=keys, out="bare")), focus("verify", "mine"))

    def test_objects_have_the_digest_of_the_built_in_manager(self) -> None:
        job = JOB | {"search": {"size": 2}, "agent": {"max_steps": 8, "max_tokens": 48}}
        want = play(job, context=BUILT_IN[0][2], out="bare")
        self.assertIn("fold", [row["kind"] for row in want.rows()])
        for name, manager in {"subclass": Notes(trigger=Turns(), max_reply_tokens=16), "holder": Holder()}.items():
            self.assertEqual(digest(play(job, context=manager, out=name)), digest(want), name)

    def test_check_policy_refuses_the_job(self) -> None:
        with self.assertRaisesRegex(JobError, "(?s)check_policy.*tinylm has only 2048 tokens"):
            play(JOB, context=NeedsLongContext())


def wait_for_hold(job: "subprocess.Popen[bytes]") -> None:
    """Returns when the manager has opened the pipe, and fails if the job ends first."""
    pipe = os.open("hold", os.O_RDONLY | os.O_NONBLOCK)
    try:
        while not select.select([pipe], [], [], 1)[0]:
            assert job.poll() is None, "the job has ended before it could be killed"
    finally:
        os.close(pipe)
