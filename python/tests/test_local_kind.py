"""The kinds `local` and `tinylm` are two names of one engine, also in a training."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from typing import Any

import runs
from focus_rollouts import Job
from focus_rollouts._running import _program

MODEL = runs.REPOSITORY / "policy/tinylm/model"
ROWS = [{"prompt": "3 5\n8", "answer": 8}, {"prompt": "2 4\n6", "answer": 6}]


def played(job: Job) -> list[tuple[Any, ...]]:
    rows = job.play(ROWS).rows()
    return [(row["token_ids"], row["logprobs"], row["advantages"]) for row in rows]


def digest(run: pathlib.Path) -> str:
    return str(json.loads(subprocess.check_output([_program.find(None), "verify", "--json", run]))["digest"])


class LocalKindTest(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.changed = shutil.copytree(MODEL, self.dir / "changed")
        weights = self.changed / "model.safetensors"
        data = bytearray(weights.read_bytes())
        data[-200_000::2] = bytes(100_000)  # the low bytes, so each weight stays a finite number
        weights.write_bytes(data)

    def job(self, kind: str, out: str, **more: Any) -> Job:
        keys: dict[str, Any] = {"policy": kind, "reward": "number", "search": {"size": 2}, "agent": {"max_tokens": 8}}
        ignored = {"reply-cut": "ignore", "reward-constant": "ignore"}
        return Job(out=self.dir / out, warnings=ignored, **keys, **more)

    def train(self, first: str, then: str) -> tuple[object, ...]:
        """Plays with old weights, and resumes with new weights under the name `then`."""
        out = f"{first}-{then}"
        with self.job(first, out) as job:
            before = played(job)
            job.update_weights(self.changed, 1)
            job.evaluate(ROWS, rollouts=1, set={"policy": then})
            after = played(job)
            state = job.state_dict()
        with self.job(then, out, state=state) as job:
            resumed = played(job)
        return before, after, resumed, digest(self.dir / out)

    def test_a_training_is_the_same_under_both_names_and_resumes_with_the_other(self) -> None:
        want = self.train("tinylm", "tinylm")
        for names in ("local", "tinylm"), ("tinylm", "local"):
            self.assertEqual(self.train(*names), want, names)
