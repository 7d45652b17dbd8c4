"""Computes advantages and weights again, with the formulas of the manual.

It leaves out the advantages of tree-grpo in a tree with a masked or unscored rollout, and those of a tree that outgrows
the teacher's window. It leaves out a tree in which the survivor of a lot has no reward: the oracle of gradients plays
those.
"""

from collections import defaultdict
from itertools import pairwise
from statistics import fmean, stdev

import check_lots
import jobs
import tokens
from findings import Findings
from jobs import Job
from rollouts import Rollout, Turn, grouped
from user import marks

DEFAULT_METHODS = {
    "pairs": "pairs",
    "tree_grpo": "tree-grpo",
    "treepo": "subgroup",
    "beam": "td",
    "puct": "td",
    "python": "td",
    "roulette": "td",
}
# The weight of the root, for the searches of jobs.py whose rollouts share turns.
PLANNED = {"pairs": 4, "tree_grpo": 6, "treepo": 4, "arpo": 4, "beam": 2, "puct": 5, "python": 4}


def method_of(job: Job) -> str:
    return job.credit.get("kind") or DEFAULT_METHODS.get(job.features["search"], "rloo")


def planned(job: Job) -> int | None:
    """Returns None if each edge from the root has the weight 1."""
    f = job.features
    has_one_turn = f["env"] == "single" and f["context"] == "append_only" and f["segments"] == "no"
    return None if has_one_turn and f["search"] != "python" else PLANNED.get(f["search"])


def masked(job: Job, rollout: Rollout) -> bool:
    return job.credit.get("overlong") == "mask" and bool(rollout.last["truncated"])


def copies_in(tree: list[Rollout]) -> list[Rollout]:
    """Returns the rollouts that have exactly the turns of an earlier one."""
    in_order = sorted((r for r in tree if not r.rewound), key=lambda r: r.last["branch"][-1])
    alike = grouped(in_order, lambda r: tuple(turn.id for turn in r.turns))
    return [copy for _, *copies in alike.values() for copy in copies]


def gets_none(job: Job, rollout: Rollout, turn: Turn) -> bool:
    """Says whether the credit in Python masks a turn of this rollout."""
    if method_of(job) != "python":
        return False
    shown = [reply for reply in rollout.replies_of(turn.agent) if not any(one.untrained for one in reply.turns)]
    reply = next((reply for reply in shown[:-1] if turn in reply.turns), None)
    return reply is not None and marks.is_masked(tokens.without_special(turn.sampled), reply.observation or "")


def whole_text(rollout: Rollout, turn: Turn) -> str:
    segments = next((reply.turns for reply in rollout.replies if turn in reply.turns), [turn])
    return tokens.without_special("".join(segment.sampled for segment in segments))


def mark_of(rollout: Rollout, turn: Turn) -> float:
    """Returns what the credit in Python adds for a turn. It reads whole replies, whatever a manager has hidden."""
    return marks.of_segment("fold" if turn.fold and not turn.acts else "task", whole_text(rollout, turn), turn.length)


def punished_turns(job: Job, rollout: Rollout, agent: str) -> list[Turn]:
    """Returns all segments of the mistake and the notes between them, if this agent has made it."""
    if method_of(job) != "mistake" or not rollout.mistake:
        return []
    places = [rollout.turns.index(turn) for turn in rollout.mistake.turns if turn.agent == agent]
    return rollout.turns[places[0] : places[-1] + 1] if places else []


def z_score(value: float, values: list[float]) -> float:
    return (value - fmean(values)) / (stdev(values) + 1e-6) if len(values) > 1 else 0


class Group:
    """Rollouts that begin at one node and are compared with each other, as one agent sees them."""

    def __init__(self, job: Job, rollouts: list[Rollout], failed: list[Rollout], agent: str) -> None:
        self.job = job
        self.agent = agent
        self.root = rollouts[0].path[0]
        self.children: dict[int, set[int]] = defaultdict(set)
        self.rewards_below: dict[int, list[float]] = defaultdict(list)
        for rollout in rollouts:
            for parent, node in pairwise(rollout.path):
                self.children[parent].add(node)
            for node in rollout.path:
                self.rewards_below[node].append(self.reward(rollout))
        # A rollout without a reward takes its share of the weight with it.
        self.sharing: dict[int, set[int]] = defaultdict(set)
        for rollout in rollouts + failed:
            for parent, node in pairwise(rollout.path):
                self.sharing[parent].add(node)
        self.size = len(rollouts)
        is_apart = rollouts[0].rewound or rollouts[0].hinted
        self.planned = None if is_apart else planned(job)

    def reward(self, rollout: Rollout) -> float:
        penalty = 0.0
        if soft := self.job.credit.get("soft_overlong"):
            length = sum(turn.length for turn in rollout.turns if turn.agent == self.agent and not turn.untrained)
            penalty = min(1, max(0, length - soft["max"] + soft["buffer"]) / soft["buffer"])
        return check_lots.estimated(self.job, rollout, rollout.agent_rewards[self.agent] - penalty)

    def kept(self, node: int) -> float:
        """Returns the part of a node's weight that reaches a reward."""
        return sum(map(self.kept, self.children[node])) / len(self.sharing[node]) if self.children[node] else 1

    def value(self, node: int) -> float:
        children = list(self.children[node])
        if not children:
            return self.rewards_below[node][0]
        return fmean(map(self.value, children), list(map(self.kept, children)))

    def weight(self, rollout: Rollout) -> float:
        weight = float(self.planned or len(self.sharing[self.root]))
        for node in rollout.path[:-1]:
            weight /= len(self.sharing[node])
        return weight

    def td(self, path: list[int]) -> float:
        """Compares the last node of a path with its siblings. An only child has the advantage of its parent."""
        for node, parent in pairwise(reversed(path)):
            if siblings := self.children[parent] - {node}:
                return self.value(node) - fmean(map(self.value, siblings))
        return 0

    def of_pair(self, rollout: Rollout, turn: Turn) -> float:
        """Compares the shared turns with the other pairs, and a branch with those and with its twin."""
        trunk = rollout.path[1]
        others = [self.value(other) for other in self.children[self.root] - {trunk}]
        rivals = [fmean(others)] if others else []
        if turn.node != trunk:
            rivals += [self.value(twin) for twin in self.children[trunk] - {turn.node}]
        return self.value(turn.node) - fmean(rivals) if rivals else 0

    def advantage(self, rollout: Rollout, turn: Turn) -> float | None:
        """Returns what a rollout gives to one of its turns, or None if the oracle does not know."""
        reward = self.reward(rollout)
        grpo = z_score(reward, self.rewards_below[self.root])
        match method_of(self.job):
            case "python":
                return reward - fmean(self.rewards_below[self.root]) + mark_of(rollout, turn)
            case "rloo":
                rewards = self.rewards_below[self.root]
                return reward - (sum(rewards) - reward) / (len(rewards) - 1) if len(rewards) > 1 else 0
            case "critic":
                return reward
            case "pairs":
                return self.of_pair(rollout, turn)
            case "td":
                return self.td(rollout.path[: rollout.path.index(turn.node) + 1])
            case "tree-grpo":
                search = self.job.keys["search"]
                if len(self.children[self.root]) != search["trees"] or self.size < search["trees"] * (
                    1 + search["nodes"]
                ):
                    return None
                return grpo + z_score(reward, self.rewards_below[rollout.path[1]])
            case "subgroup":
                forks = [
                    node
                    for node in rollout.path
                    if len(self.children[node]) > 1 and len(self.rewards_below[node]) < self.size
                ]
                return fmean(reward - fmean(self.rewards_below[node]) for node in [self.root, *forks])
        punished = punished_turns(self.job, rollout, self.agent)
        # A mistake in the prefix of a rewind is not that of the branch.
        if not any(map(rollout.owns, punished)):
            return grpo
        return min(grpo, 0) - 1 if turn in punished else max(grpo, 0)


def check_tree(found: Findings, job: Job, tree: list[Rollout]) -> None:
    too_long = [r for r in tree if r.last["info"].get("invalid") == "teacher-window"]
    for rollout in too_long:
        longest = max(len(row["token_ids"]) for row in rollout.rows)
        found.at(rollout.place).need("teacher-window", longest + len("\n\n" + jobs.HINT) >= job.window)
    if not too_long and not check_lots.has_failed_survivor(job, tree):
        for agent in {turn.agent for r in tree for turn in r.turns}:
            check_agent(found, job, tree, agent)


def origin(rollout: Rollout) -> tuple[bool, bool, int]:
    return rollout.rewound, rollout.hinted, rollout.path[0]


def check_agent(found: Findings, job: Job, tree: list[Rollout], agent: str) -> None:
    scored = [r for r in tree if agent in r.agent_rewards]
    reasons = {r: "overlong" for r in scored if masked(job, r)} | dict.fromkeys(copies_in(tree), "pruned")
    compared = [r for r in scored if r not in reasons]
    has_own_mistake = any(r.owns(turn) for r in compared for turn in punished_turns(job, r, agent))
    groups = list(grouped(compared, origin).values())
    alike = groups if any(r.hinted for r in compared) else [compared]
    rewards = [{round(check_lots.estimated(job, r, r.agent_rewards[agent]), 9) for r in some} for some in alike]
    teaches = any(len(distinct) > 1 for distinct in rewards) or has_own_mistake
    dropped = "zero-spread" if job.credit.get("drop_zero_spread") and not teaches else None
    for rollout in scored:
        reason = reasons.get(rollout, dropped)
        for row in rollout.rows:
            if any(turn.untrained for turn in rollout.turns if turn.row is row):
                found.at(rollout.place).need(
                    "valid",
                    row["info"].get("invalid") in ("untrained", reason or "untrained"),
                    row["info"].get("invalid"),
                )
            elif row["agent"] == agent:
                found.at(rollout.place).equal("valid", (row["valid"], row["info"].get("invalid")), (not reason, reason))
        if reason:
            found.met["left out as " + reason] += 1
    # A group without any reward still learns from its teacher.
    if dropped or (method_of(job) == "combine" and not scored):
        return

    failed = grouped((r for r in tree if r.reward is None and r not in reasons), origin)
    terms = defaultdict(list)
    by_token: dict[object, float] = defaultdict(float)
    for rollouts in groups:
        group = Group(job, rollouts, failed.get(origin(rollouts[0]), []), agent)
        for rollout in rollouts:
            found.met["punished turns"] += len(punished_turns(job, rollout, agent))
            found.met["punished sub-agents"] += any(turn.acts for turn in punished_turns(job, rollout, agent))
            for turn in filter(rollout.owns, rollout.turns):
                if gets_none(job, rollout, turn):
                    found.met["turns masked by Python"] += 1
                    continue
                factor, advantage = check_lots.factor(job, rollout, turn.node), group.advantage(rollout, turn)
                terms[turn.id].append((group.weight(rollout) * factor, advantage and advantage / factor))
                if method_of(job) == "python" and marks.is_by_token(whole_text(rollout, turn)):
                    by_token[turn.id] += group.weight(rollout)
    for rollout in tree:
        for turn in rollout.turns:
            if turn.agent == agent and turn.trained:
                check_turn(
                    found.at(f"{rollout.place}, turn {turn.info['turn']}"), job, turn, terms[turn.id], by_token[turn.id]
                )


def check_turn(found: Findings, job: Job, turn: Turn, terms: list[tuple[float, float | None]], by_token: float) -> None:
    """terms has the weight and the advantage from each rollout that shares the turn.

    by_token is the weight of those that add its score to each token.
    """
    row = turn.row
    if not row["advantages"]:
        found.need("no advantages", not terms)
        return
    total = sum(weight for weight, _ in terms)
    for got in set(row["weights"][turn.span]):
        found.equal("weight", got, total)
    known = [weight * advantage for weight, advantage in terms if advantage is not None]
    if not terms or len(known) < len(terms):
        return
    distill = job.credit["terms"][1]["weight"] if method_of(job) == "combine" else 0
    for i in range(turn.span.start, turn.span.stop):
        of_teacher = distill * (row["teacher_logprobs"][i] - row["logprobs"][i]) if distill else 0
        found.equal(
            "advantage", row["advantages"][i], (sum(known) + by_token * row["logprobs"][i]) / total + of_teacher
        )
    found.met["advantages from scores"] += by_token > 0
    found.met["advantages"] += turn.length
