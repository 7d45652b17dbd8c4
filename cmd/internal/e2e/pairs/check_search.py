"""Checks how many rollouts a task gets, and where a rewind begins. Which nodes a built-in tree search chooses is not checked."""

import tokens
from check_credit import masked
from check_questions import advice_on
from findings import Findings
from jobs import Job
from rollouts import Reply, Rollout
from server import Sampled
from user import marks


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
        found.equal(
            "start of a rewind", [branch.owns(turn) for turn in reply.turns], [number >= first] * len(reply.turns)
        )
    found.met["rewinds"] += 1


def node_before(rollout: Rollout, reply: Reply) -> int:
    branch: list[int] = rollout.last["branch"]
    return branch[branch.index(reply.turns[0].node) - 1]


def check_end(found: Findings, job: Job, rollout: Rollout) -> None:
    """No branch point follows the last turn that a limit allows, because its branches would be copies."""
    reason = rollout.last["stop_reason"]
    if reason not in ("max_steps", "max_tokens", "context_full") or not rollout.turns:
        return
    # A search can pause before a manager in Python makes the context longer. check_credit looks for such copies.
    if reason != "max_steps" and job.features["context"] == "python":
        return
    if rollout.hinted and not any(map(rollout.owns, rollout.turns)):
        return  # its hint has filled the context
    *inner, leaf = rollout.last["branch"]
    found.equal("node of the last turn", max(turn.node for turn in rollout.turns), leaf)
    found.met["branches with a full context"] += reason == "context_full" and len(inner) > 1


def last_shared(one: Rollout, other: Rollout) -> int:
    return int(max(set(one.last["branch"]) & set(other.last["branch"])))


def least_likely(rollout: Rollout) -> int:
    """Returns that node of a rollout, but not its end. Untrained notes have no part in it."""
    logprobs: dict[int, float] = dict.fromkeys(rollout.last["branch"][:-1], 0)
    for turn in rollout.turns:
        if not turn.untrained and turn.node in logprobs:
            logprobs[turn.node] += sum(turn.row["logprobs"][turn.span])
    return min(logprobs, key=logprobs.__getitem__)


def highest_mark(rollout: Rollout, advice: str) -> int:
    def mark(node: int) -> float:
        turns = [turn for turn in rollout.turns if turn.node == node and not turn.untrained]
        text = "".join(turn.sampled for turn in turns if not turn.fold)
        notes = "\n\n".join(turn.sampled for turn in turns if turn.fold)
        return marks.of_text(tokens.without_special(advice + text + notes))

    inner: list[int] = rollout.last["branch"][:-1]
    return max(inner, key=mark)


def check_own_search(
    found: Findings, job: Job, fresh: list[Rollout], rivals: list[Rollout], record: list[Sampled]
) -> None:
    """The tree must be the one that user/methods.py asks for, if it gets the true logprobs, texts and rewards."""
    if not found.equal("rollouts of a search in Python", len(fresh), 4):
        return
    first, second, *later = sorted(fresh, key=lambda r: r.last["branch"][-1])
    starts = [max(last_shared(branch, first), last_shared(branch, second)) for branch in later]
    found.equal("branches of a search in Python", sorted(starts), sorted([least_likely(first), least_likely(second)]))
    has_rivals = first.reward is not None and not first.solved
    advice = advice_on(found, job, first, record) if has_rivals else ""
    found.equal(
        "rivals of a search in Python",
        [rival.path[0] for rival in rivals],
        [highest_mark(first, advice)] * 2 if has_rivals else [],
    )
    if first.reward is not None:
        found.need("outcome_adaptive", all(row["outcome_adaptive"] for r in fresh + rivals for row in r.rows))
    found.met["rivals from Python"] += len(rivals)


def check_tree(found: Findings, job: Job, tree: list[Rollout], record: list[Sampled]) -> None:
    search = job.keys["search"]
    fresh = [r for r in tree if not r.rewound]
    branches = [r for r in tree if r.rewound]
    for rollout in tree:
        check_end(found.at(rollout.place), job, rollout)
    if job.features["search"] == "python":
        check_own_search(found, job, fresh, [r for r in branches if not r.hinted], record)
        return
    # No branch point lies inside a question. The last one before it can lie inside the reply that calls the tool.
    before_questions = {node_before(r, reply) for r in tree for reply in r.replies if reply.delegated}
    for branch in branches:
        if branch.path[0] in before_questions:
            found.met["rewinds to a sub-agent"] += 1
        else:
            check_branch(found.at(branch.place), branch)
    if any(r.reward is None for r in tree):
        return
    if search["kind"] in ("group", "rewind"):
        check_size(found, job, fresh)
    if job.features["search"] == "rewind":
        named = {r.replies.index(r.mistake) for r in fresh if r.mistake}
        delegating = {node_before(r, r.mistake) for r in fresh if r.mistake and r.mistake.delegated}
        others = [r for r in branches if r.path[0] not in delegating]
        found.need(
            "rewound_to", named.issuperset(r.last["info"]["rewound_to"] for r in others), f"the mistakes are {named}"
        )
        if named and all(r.mistake or r.solved for r in fresh):
            found.equal("branches of a rewind", len(branches), search["branches"])
    if job.features["search"] == "until_solved":
        budget = search["budget"]["leaves"]
        found.need("budget", len(tree) <= budget)
        found.need(
            "gives up",
            len(tree) == budget or tree[0].given or any(r.solved for r in tree),
            f"after {len(tree)} rollouts",
        )
