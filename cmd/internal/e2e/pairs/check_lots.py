"""Computes again what the lots of user/lots.py mean for rewards, weights and advantages."""

from itertools import pairwise

from jobs import CHANCE, OBSERVER, Job, rewards
from rollouts import Reply, Rollout
from user import game


def lots_of(rollout: Rollout) -> list[int]:
    """Returns the first node after each lot. The nodes of one call have one step, and numbers that follow each other."""
    steps = {turn.node for turn in rollout.turns if not turn.fold}
    starts, has_step = [], rollout.path[1] in steps
    for before, node in pairwise(rollout.path[1:]):
        if node != before + 1 or (has_step and node in steps):
            starts.append(node)
            has_step = False
        has_step |= node in steps
    return starts[:2]


def factor(job: Job, rollout: Rollout, node: int) -> float:
    """Returns how many paths the edge into a node stands for."""
    if job.features["search"] != "roulette":
        return 1.0
    return float(CHANCE ** -sum(start <= node for start in lots_of(rollout)))


def of_reply(job: Job, rollout: Rollout, reply: Reply) -> float:
    """Returns the reward of a sampled reply that does not end the game. The rewards of a job replace it."""
    # A reward of weight 0 replaces nothing.
    pays = rollout.env == "step" and rewards(job.features, rollout.env) in (["env"], [OBSERVER])
    return game.good(reply.move) / 32 if pays and reply.move is not None else 0.0


def estimated(job: Job, rollout: Rollout, reward: float) -> float:
    """Divides each part of a reward by the chances of the lots before it."""
    if job.features["search"] != "roulette":
        return reward
    parts = [(of_reply(job, rollout, reply), reply.turns[-1].node) for reply in rollout.replies if reply.turns]
    if not rollout.stopped:
        parts.append((reward - sum(part for part, _ in parts), rollout.path[-1]))
    return sum(part * factor(job, rollout, node) for part, node in parts)


def expected(job: Job, rollout: Rollout) -> float:
    """Returns what a rollout adds to the value of a node. The reward of given turns is certain, so no lot divides it."""
    if job.features["search"] != "roulette":
        return rollout.reward or 0
    given = sum(of_reply(job, rollout, reply) for reply in rollout.replies if not reply.turns)
    return given + estimated(job, rollout, (rollout.reward or 0) - given)


def successes(job: Job, rollout: Rollout) -> float:
    """Returns what a rollout adds to a success rate."""
    return factor(job, rollout, rollout.path[-1]) if rollout.solved and not rollout.stopped else 0.0


def has_failed_survivor(job: Job, tree: list[Rollout]) -> bool:
    return any(r.reward is None and factor(job, r, r.path[-1]) > 1 for r in tree)
