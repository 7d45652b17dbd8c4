import random
import re
import statistics


def grpo(rollouts):
    for r in rollouts:
        assert abs(sum(t.reward for t in r.turns) - r.reward) < 1e-9
    rewards = [r.reward for r in rollouts]
    return [(x - statistics.mean(rewards)) / (statistics.stdev(rewards) + 1e-6) for x in rewards]


async def advantages(rollouts):
    """A segment gets the reward times its length. No notes are trained, and a loser trains only its first segments."""

    def of_turn(r, t):
        assert t.text == "".join(s.text for s in t.segments)
        assert t.tokens >= len(t.text) or "rehearsal" in t.text
        return (
            None
            if t.kind == "fold"
            else [None if i and r.reward < 0 else r.reward * s.tokens for i, s in enumerate(t.segments)]
        )

    return [[of_turn(r, t) for t in r.turns] for r in rollouts]


def winners(rollouts):
    return [1 if r.reward > 0 else None for r in rollouts]


def by_value(rollouts):
    return [r.turns[-1].node.value + random.SystemRandom().random() / 2 for r in rollouts]


def in_order(rollouts):
    return [[r.reward + i for i in range(len(r.turns))] for r in rollouts]


def prompt_length(rollouts):
    return [[len(r.prompt) for m in r.messages[len(r.prompt) :] if m["role"] == "assistant"] for r in rollouts]


def own_scores(response):
    return {"agents": {"solver": 10, "critic": 20}}


def common_score(response):
    return 10


def value(nodes):
    """Counts the moves up, less those down."""
    for node in nodes:
        assert "won" not in str(node.messages)
        replies = "".join(m["content"] for m in node.messages if m["role"] == "assistant")
        assert node.text and replies.endswith(node.text), node
        yield len(re.findall(r"\nup", replies)) - len(re.findall(r"\ndown", replies))
