"""Plays many environments in one job, because their imports cost more than their episodes."""

import json
import os
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

from focus_rollouts import Episode, Run, info
from loops import JOB_SEED, MAX_TURNS, Case
from mock_server import FIRST_LIMIT, shared_server


def env_of(case: Case) -> dict[str, object]:
    """An exception stops a job, so an environment that raises one in its own loop needs `on_error`."""
    raises = any(played.raised for played in case.episodes)
    return {"kind": "python", **case.env} | ({"on_error": "skip"} if raises else {})


def job_of(cases: list[Case]) -> dict[str, object]:
    sources = [
        {
            "name": source_of(case),
            "env": env_of(case),
            "tasks": case.tasks,
            "agent": {"max_tokens": limit},
        }
        for limit, case in enumerate(cases, FIRST_LIMIT)
    ]
    return {
        "seed": JOB_SEED,
        "policy": {"kind": "vllm", "url": shared_server().url, "tokenizer": "./model", "history": "keep"},
        "agent": {"max_steps": MAX_TURNS},
        "search": {"size": len(cases[0].episodes)},
        "python": {"workers": 1, "limit": "10m", "interpreter": sys.executable},
        "mix": sources,
    }


def source_of(case: Case) -> str:
    return case.name.replace(":", "-")


def run_job(cases: list[Case], out: str) -> subprocess.CompletedProcess[str]:
    shared_server().expect(cases)
    Path(f"{out}.yaml").write_text(json.dumps(job_of(cases)))
    command = [os.environ["FOCUS"], "run", f"{out}.yaml", "--out", out, "--quiet"]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def play(cases: list[Case], out: str) -> list[list[Episode]]:
    """Returns the episodes of each case."""
    done = run_job(cases, out)
    if done.returncode:
        sys.exit(f"the job {out} has failed:\n{done.stderr[-3000:]}")
    sources = {row["rollout_id"]: info(row)["task"]["source"] for row in Run(out).rows()}
    episodes = defaultdict(list)
    for episode in Run(out).episodes():
        episodes[sources[episode.rollout_id]].append(episode)
    return [episodes[source_of(case)] for case in cases]
