"""Loads and plays the text of a reward or an environment through the worker's operations, without a process."""

import asyncio
import itertools
import pathlib
import sys
import tempfile
import unittest
from unittest import mock

from focus_worker import operations
from focus_worker.boundary import provided
from focus_worker.runtime import files
from focus_worker.runtime.calls import FRAME
from focus_worker.runtime.objects import GIVEN

PACKAGE = pathlib.Path(__file__).parents[3] / "python/focus_rollouts"
NUMBERS = itertools.count()
CHAT = [{"role": "user", "content": "Say."}]


def sample(reply, *, chat=False, reasoning="", **row):
    message = {"role": "assistant", "content": reply, "reasoning_content": reasoning}
    return {
        "prompt": CHAT,
        "completion": [message],
        "text": reasoning + reply,
        "single": True,
        "row": {"prompt": CHAT if chat else "Say.", **row},
        "truth": row.get("answer"),
        "ids": [3, 4],
        "seed": 1,
    }


class Played(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.runner = self.enterContext(asyncio.Runner())
        self.enterContext(mock.patch("sys.path", [str(self.folder), *sys.path]))
        self.enterContext(mock.patch("sys.dont_write_bytecode", True))
        self.enterContext(mock.patch.object(files, "ROOTS", []))
        # The digests of all files in the folder would take most of the time.
        self.enterContext(mock.patch.object(operations, "files_of_job", dict))
        self.enterContext(mock.patch("focus_worker.runtime.versions.record_folder", id))
        self.enterContext(mock.patch.object(files, "put_first", id))
        self.warnings = ""

    def provide_package(self):
        """Makes focus_rollouts importable as it is in a process of focus, which needs no pyarrow."""
        paths = [*PACKAGE.glob("context/*.py"), *(PACKAGE / f"{name}.py" for name in ("_episodes", "scoring"))]
        texts = {".".join(path.relative_to(PACKAGE.parent).with_suffix("").parts): path.read_text() for path in paths}
        self.enterContext(mock.patch.dict(sys.modules))
        self.enterContext(mock.patch("sys.meta_path", list(sys.meta_path)))
        self.enterContext(mock.patch.multiple(provided, OFFERED=[], MODULES={}))
        provided.offer(texts)
        provided.provide()

    def module(self, source):
        name = f"played_{next(NUMBERS)}"
        (self.folder / f"{name}.py").write_text(source)
        sys.path_importer_cache.pop(str(self.folder), None)
        return name

    def ask(self, op, **keys):
        async def answer():
            frame = {"op": op, "id": 1, "fn": "f", "s": "s", "limit": 600, "seed": 1, "blocked": 0, **keys}
            FRAME.set(frame)
            answered = await operations.OPERATIONS[op](frame)
            self.warnings += "".join(frame.get("doubts", {}).values())
            return answered

        got = self.runner.run(answer())
        self.warnings += "".join(got.get("guesses", []))
        return got

    def load(self, kind, source, name, *, has_source=True, **keys):
        self.warnings = ""
        if has_source:
            return self.ask("load", kind=kind, path=f"{self.folder / self.module(source)}.py", name=name, **keys)
        with mock.patch.dict(GIVEN.maps[0], {f"object:{name}": defined(source)[name]}):
            return self.ask("load", kind=kind, path=f"object:{name}", **keys)

    def scores(self, source, samples, name="score", **keys):
        self.load("reward", source, name, **keys)
        return [self.ask("score", samples=[one])["scores"][0]["score"] for one in samples]

    def play(self, source, name, row, moves, **keys):
        """Returns the reward, and the names of the tools. A move is a reply, or a tool with its arguments."""
        tools = [tool["name"] for tool in self.load("environment", source, name, **keys)["tools"]]
        self.seen = self.ask("open", row=row, messages=[])["messages"]
        total = 0
        for move in moves:
            action = {"text": move} if isinstance(move, str) else {"call": {"name": move[0], "arguments": move[1]}}
            answer = self.ask("step", **action)
            self.seen = self.seen + answer["messages"]
            total += (answer.get("reward") or 0) + (answer.get("outcome") or 0)
            if answer["done"]:
                break
        self.ask("close")
        return total, tools


def defined(source):
    names = {"__name__": "__main__"}
    exec(compile(source, "<typed>", "exec"), names)  # noqa: S102
    return names
