"""Checks how many rollouts a task gets, and where a rewind begins. Which nodes a tree search chooses is not checked."""

from check_credit import masked
from findings import Findings
from jobs import Job
from rollouts import Rollout


def same_rewards(rollouts: list[Rollout]) -> bool:
    rewards = {pair for rollout in rollouts for pair in rollout.agent_rewards.items()}
    return len(rewards) == len({agent for agent, _ in rewards})


def check_size(found: Findings, job: Job, fresh: list[Rollout]) -> None:
    search = job.keys["search"]
    first_two = fresh[:2]
    if search.keys() & {"pilot", "until_spread"} and any(masked(job, r) for r in first_two):
        return
    want = search["size"]
    if "pilot" in search and same_rewards(first_two):
        want = search["pilot"]
    if "until_spread" in search and same_rewards(first_two) and not any(r.solved for r in first_two):
        want = search["until_spread"]
    found.equal("size of the group", len(fresh), want)


def check_branch(found: Findings, branch: Rollout) -> None:
    """A branch samples all segments of the reply that it was rewound to, and nothing of the replies before."""
    first = branch.last["info"]["rewound_to"]
    for number, reply in enumerate(branch.replies):
        found.equal("start of a rewind", [branch.owns(turn) for turn in reply.turns], [number >= first] * len(reply.turns))
    found.met["rewinds"] += 1


def check_tree(found: Findings, job: Job, tree: list[Rollout]) -> None:
    search = job.keys["search"]
    fresh = [r for r in tree if not r.rewound]
    branches = [r for r in tree if r.rewound]
    for branch in branches:
        check_branch(found.at(branch.place), branch)
    if any(r.reward is None for r in tree):
        return
    if search["kind"] in ("group", "rewind"):
        check_size(found, job, fresh)
    if job.features["search"] == "rewind":
        named = {r.replies.index(r.mistake) for r in fresh if r.mistake}
        found.need("rewound_to", named.issuperset(r.last["info"]["rewound_to"] for r in branches), f"the mistakes are {named}")
        if named and all(r.mistake or r.solved for r in fresh):
            found.equal("branches of a rewind", len(branches), search["branches"])
    if job.features["search"] == "until_solved":
        budget = search["budget"]["leaves"]
        found.need("budget", len(tree) <= budget)
        found.need("gives up", len(tree) == budget or tree[0].given or any(r.solved for r in tree), f"after {len(tree)} rollouts")
