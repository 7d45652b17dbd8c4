"""Checks how many turns were given, and the notes of the folds between them."""

import re

import jobs
from findings import Findings
from jobs import Job
from rollouts import Rollout, Run
from server import Sampled

NOTES = re.compile(r"\w{6} </m> notes")


def check(found: Findings, run: Run, record: list[Sampled]) -> None:
    sampled = {notes for answer in record for notes in NOTES.findall(answer.text)}
    in_rows = {notes for turn in run.turns for notes in NOTES.findall(turn.text)}
    for tree in run.trees:
        first = tree[0]
        check_first_start(found.at(first.place), run.job, first)
        shown = {notes for rollout in tree for notes in NOTES.findall(rollout.turns[0].prompt)}
        if "python" in first.managers:  # a later change can remove them
            found.need("given notes of a group", len(shown) <= 1)
        elif not run.job.limits_context:  # a retelling can have gaps then
            found.equal("given notes of a group", len(shown), min(1, first.given_folds))
        found.equal("given notes are in a row", shown & in_rows, set())
        if run.job.features["mode"] != "train":  # an update can split them into two answers
            found.equal("given notes are not the policy's", shown - sampled, set())
        found.met["starts after notes"] += len(shown)


def check_first_start(found: Findings, job: Job, rollout: Rollout) -> None:
    """A task first starts one step before the end of its solution, whatever the managers do before that."""
    task = rollout.last["info"]["task"]
    start = job.sources[task.get("source", "a")]["tasks"].get("start", {})
    if "column" in start and rollout.given and not task.get("draw") and job.features["limit"] != "window":
        replies = sum(message["role"] == "assistant" for message in jobs.solution(rollout.env, shows=False))
        found.equal("first start", rollout.given, replies - start["step"])
