"""Plays a job with each strategy, and reads the groups."""

from __future__ import annotations

import collections
import hashlib
import json
import os
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from .._protocol._wire import JobError
from .._running import _version
from ..row import Row
from ..run import Run

GROUP = "{kind: group, size: 8}"


class Refused(JobError):
    """The job did not start, for example because its environment cannot branch."""


@dataclass
class Player:
    """Keeps each run in a folder that is named by its settings, so that no command plays it twice."""

    program: str
    job: str
    out: pathlib.Path
    settings: Sequence[str]

    def play(self, search: str, credit: str, draws: int, reuse: Run | None = None) -> Run:
        """Plays each task `draws` times. The credit `default` stands for the job's credit, or else for the strategy's default."""
        keys = [
            *self.settings,
            f"tasks.epochs={draws}",
            f"search={search}",
            *([] if credit == "default" else [f"credit={credit}"]),
        ]
        words = "-".join(re.findall(r"\w+", f"{search} {credit}".replace("kind:", "")))[:80]
        folder = self.out / f"{words}-{hashlib.sha256(repr(keys).encode()).hexdigest()[:8]}"
        command = [
            self.program,
            "run",
            _version.flag(),
            self.job,
            "--quiet",
            "--resume",
            f"--out={folder}",
            *(f"--set={key}" for key in keys),
        ]
        command.append("--set=tasks.max_rest=0")  # each epoch must have every task
        if reuse and not (folder / "manifest.json").exists():
            command.append(f"--reuse={reuse.path}")
        done = subprocess.run(
            command, env={"FOCUS_PYTHON": sys.executable, **os.environ}, capture_output=True, text=True, check=False
        )
        if done.returncode:
            _version.explain_refusal(self.program, done.returncode)
            kind = JobError if (folder / "manifest.json").exists() else Refused
            raise kind(f"search {search} with credit {credit}: {done.stderr.strip()}")
        if reuse:
            old, new = (
                json.loads((path / "run.json").read_bytes()).get("code_sha256", {}) for path in (reuse.path, folder)
            )
            if edited := [name for name in old if name in new and old[name] != new[name]]:
                raise JobError(
                    f"{edited[0]} changed between the runs in {self.out}, so they cannot be compared: name another --out"
                )
        return Run(folder)

    def versions(self, search: str, credits: Sequence[str], draws: int, reuse: Run | None = None) -> list[Run]:
        """Returns a run for each estimator. The model is asked only for the first."""
        first = self.play(search, credits[0], draws, reuse)
        return [first, *(self.play(search, credit, draws, first) for credit in credits[1:])]


def generated(run: Run) -> collections.Counter[str]:
    """Returns the sampled tokens of each tree, including the tokens of probes and of branches that were given up."""
    tokens: collections.Counter[str] = collections.Counter()
    for batch in run.batches("nodes", ["tree", "tokens"]):
        for node in batch.to_pylist():
            tokens[node["tree"]] += node["tokens"]
    return tokens


def together(runs: Sequence[Run]) -> Iterator[list[list[Row]]]:
    """Yields the rows that each run has for a group. Runs write groups in about the same order, so few wait here."""
    if len({run.manifest()["counts"]["groups"] for run in runs}) > 1:
        raise ValueError(f"{runs[0].path} has other groups with another estimator: give one --credit at a time")
    waiting: dict[str, dict[int, list[Row]]] = {}
    for groups in zip(*(run.groups() for run in runs)):
        for i, group in enumerate(groups):
            found = waiting.setdefault(group[0]["group_id"], {})
            found[i] = group
            if len(found) == len(runs):
                del waiting[group[0]["group_id"]]
                yield [found[j] for j in range(len(runs))]
