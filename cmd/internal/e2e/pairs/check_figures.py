"""Checks what a mean leaves out, the values and seconds that people are shown, and the answer of a search."""

from collections import Counter
from statistics import fmean
from typing import Any

import check_lots
import focus_rollouts
from findings import Findings
from jobs import Job
from rollouts import Rollout, Run, grouped

TRAINING_PAUSE = 0.04  # seconds


def role(rollout: Rollout) -> str:
    if rollout.reward is None:
        return "without_reward"
    if rollout.hinted:
        return "hinted"
    return "apart" if rollout.rewound else "counted"


def value(job: Job, rollouts: list[Rollout], depth: int) -> float:
    """Returns the value of the node that these rollouts share at a depth."""
    if len(rollouts) == 1:
        return check_lots.expected(job, rollouts[0])
    children = grouped(rollouts, lambda r: r.last["branch"][depth + 1])
    return fmean(value(job, below, depth + 1) for below in children.values())


def check_seconds(found: Findings, run: Run, account: dict[str, Any]) -> None:
    if run.job.features["mode"] == "train":
        # Each reply of a training waits so long. Its account also has the rollouts that its end has cancelled.
        found.need(
            "seconds of the server",
            account["mean"]["server"] * account["rollouts"] >= TRAINING_PAUSE * len(run.rollouts),
            account,
        )
    else:
        found.equal("rollouts of the account", account["rollouts"], len(run.rollouts))


def check(found: Findings, run: Run, stored: focus_rollouts.Run) -> None:
    check_seconds(found, run, stored.seconds())
    summary = stored.summary()
    found.equal("left_out", summary["left_out"], Counter(role(r) for r in run.rollouts if role(r) != "counted"))
    found.equal("hinted_successes", summary["hinted_successes"], sum(r.solved for r in run.rollouts if r.hinted))

    # Each tree costs a process. The id breaks a tie, because the order of the trees depends on time.
    largest = max(run.trees, key=lambda tree: (len(tree), tree[0].last["tree_id"]))
    for tree in run.trees if run.job.features["search"] == "roulette" else [largest]:
        if counted := [r for r in tree if role(r) == "counted"]:
            root = stored.tree(tree[0].last["tree_id"])["nodes"][0]
            found.equal("value of the root", root.get("expected_reward"), value(run.job, counted, 0))
            is_stopped_late = any(r.stopped and r.given and r.reward for r in counted)
            found.met["stopped rollouts with given rewards"] += is_stopped_late

    for tree in run.trees:
        returned = [r.last["branch"] for r in tree if r.last["info"].get("volatile", {}).get("returned")]
        first = [min(r.last["branch"] for r in tree)] if run.job.features["search"] == "python" else []
        found.equal("answer of the search", returned, first)
