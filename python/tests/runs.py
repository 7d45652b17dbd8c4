"""Runs for the tests. focus plays them with the embedded model.

The environment variable FOCUS names the program. Without it, `go run` builds it.
"""

import functools
import os
import pathlib
import subprocess
import tempfile

REPOSITORY = pathlib.Path(__file__).parents[2]
TEMP = tempfile.TemporaryDirectory()
FOLDS = "context={kind: summarize, trigger: state_counter, max_interactions: 2, max_reply_tokens: 64}"


@functools.cache
def play(job, *settings):
    """Returns the folder of a run of a job in examples/, with four tasks."""
    out = pathlib.Path(TEMP.name, str(abs(hash((job, settings)))))
    program = [os.environ["FOCUS"]] if "FOCUS" in os.environ else ["go", "run", "./cmd/focus"]
    command = [*program, "run", f"examples/{job}.yaml", "--quiet", "--out", str(out)]
    for setting in ("tasks.count=4", *settings):
        command += ["--set", setting]
    subprocess.run(command, cwd=REPOSITORY, check=True, capture_output=True)
    return out


def quickstart():
    return play("quickstart")


def folded():
    """A run whose rollouts have several rows, because their contexts were folded."""
    return play("notes", "env.limits.round_calls=2", FOLDS)


def with_top_logprobs():
    """A run with folds and groups of 2, which has 4 top logprobs for each sampled token."""
    top = "sampling={temperature: 1, top_logprobs: 4}"
    return play("notes", "tasks.count=1", "env.limits.round_calls=2", "search={kind: group, size: 2}", "credit=grpo", FOLDS, top)


def tree():
    """A run whose rollouts share tokens."""
    return play("search/tree-grpo")


SHORT = "agent.max_tokens=9"
SOFT = "credit={kind: grpo, overlong: soft, soft_overlong: {max: 16, buffer: 12}}"
REPLACES = "warnings.env-reward-unused=ignore"
FLAKY = f"reward={{path: {pathlib.Path(__file__).with_name('flaky_reward.py')}, on_error: skip}}"


def flaky(*settings):
    """A run with groups of 8, in which some rollouts have no reward."""
    return play("train/job", "tasks.count=8", "env.min_numbers=3", "env.max_numbers=3", FLAKY, REPLACES, *settings)


def cut():
    """A run in which some replies are cut, and left out for that."""
    return flaky(SHORT, "credit={kind: grpo, overlong: mask}")


def flaky_folds():
    """A run with groups of 8, folds that cost a penalty, and rollouts without a reward."""
    folds = "context={kind: summarize, trigger: state_counter, max_interactions: 2, max_reply_tokens: 32, structured_summary: true}"
    limits = "env.limits.round_calls=2", "agent.max_fold_failures=1"
    return play("notes", *limits, "search={kind: group, size: 8}", "credit=grpo", folds, FLAKY, REPLACES)


def proposal(job="train/job"):
    return play(job, "search.proposal=[{name: anchor}, {name: hot, temperature: 1.3}]")
