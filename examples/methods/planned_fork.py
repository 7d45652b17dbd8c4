"""Forks at the place where earlier groups show that a fork pays, and else samples a plain group of 8."""

from itertools import chain, combinations
from statistics import fmean

from focus_rollouts.search import Shared, Tree

planned_rollouts = 8  # each shape of the tree weighs as much as the plain group


async def search(t: Tree, shared: Shared, turns: int = 8, least_gain: float = 1.7) -> None:
    """`turns` is the usual length of a rollout. The shape is chosen before any sampling, so it adds no bias."""
    plans = {at: max((forecast(shared, at, width), width) for width in (2, 6)) for at in range(1, turns)}
    best = max(plans, key=lambda at: plans[at])
    gain, width = plans[best]
    trial = t.random.randrange(1, turns)
    seen, hope = shared[f"trees {trial}"], plans[trial][0]
    in_doubt = seen < 10 or hope < max(gain, least_gain) < hope * (1 + 2 / seen**0.5)  # it may yet be the best
    if t.random.random() < (0.5 if in_doubt else 0.02):  # trials never end, because the model changes
        await fork(t, shared, trial, trunks=8, width=2)
    elif gain > least_gain:
        await fork(t, shared, best, trunks=4, width=width)
    else:
        await t.expand([t.root] * 8)


async def fork(t: Tree, shared: Shared, at: int, trunks: int, width: int) -> None:
    """Branches each trunk after `at` turns, and records how much the reward still varies from there."""
    heads = await t.expand([t.root] * trunks, steps=at)
    tails = await t.expand([path[-1] for path in heads for _ in range(width)])
    ends = [(i // width, path[-1].reward or 0.0) for i, path in enumerate(tails) if not path[-1].failed]
    twins = [(a - b) ** 2 for (i, a), (j, b) in combinations(ends, 2) if i == j]
    others = [(a - b) ** 2 for (i, a), (j, b) in combinations(ends, 2) if i != j]
    if twins and others:
        tokens = {node: len(node.logprobs) + len(node.notes_logprobs) for node in chain(*heads, *tails)}
        head = sum(tokens[node] for node in chain(*heads)) / trunks
        tail = (sum(tokens.values()) - head * trunks) / len(tails)
        found = {"trees": 1, "after": fmean(twins), "total": fmean(others), "head": head, "tail": tail}
        for name, amount in found.items():
            shared.add(f"{name} {at}", amount, keep=0.99)


def forecast(shared: Shared, at: int, width: int) -> float:
    """Returns noise times tokens of the plain group, divided by that of 4 trunks with `width` branches each."""
    trees, after, total, head, tail = (shared[f"{name} {at}"] for name in ("trees", "after", "total", "head", "tail"))
    # A trunk is compared with 3 others by the mean of its branches, and a branch with its `width - 1` twins.
    noise = head * (max(total - after, 0) + after / width) / 3 + tail * after / (width - 1) / 4
    plain = (head + tail) * total / 7 * 8 * (head + tail)
    return plain / (noise * 4 * (head + width * tail)) if trees >= 10 and noise else 0.0
