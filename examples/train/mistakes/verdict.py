"""Applies the rule of plan.yaml to learning curves. A curve lists points with their tokens and their log success."""

import itertools
import math
import statistics
from collections.abc import Mapping, Sequence
from typing import Any

Curve = Sequence[Mapping[str, float]]
# By the number of seeds.
T_95 = {2: 12.706, 3: 4.303, 4: 3.182, 5: 2.776, 6: 2.571, 7: 2.447, 8: 2.365, 9: 2.306, 10: 2.262}


def mean_log_success(curve: Curve, every: int, budget: int) -> float:
    """Returns the mean at fixed numbers of tokens, since the points of two curves can lie at different ones."""
    return statistics.mean(log_success_at(curve, tokens) for tokens in range(every, budget + 1, every))


def log_success_at(curve: Curve, tokens: int) -> float:
    before, after = next(pair for pair in itertools.pairwise(curve) if pair[1]["tokens"] >= tokens)
    return between(before, after, "tokens", tokens, "log_success")


def tokens_until(curve: Curve, goal: float, budget: int) -> float:
    """Returns the tokens with which a curve first reaches a success, or the budget if it does not."""
    for before, after in itertools.pairwise(curve):
        if after["log_success"] >= math.log10(goal):
            return min(budget, between(before, after, "log_success", math.log10(goal), "tokens"))
    return budget


def between(before: Mapping[str, float], after: Mapping[str, float], known: str, value: float, wanted: str) -> float:
    share = (value - before[known]) / (after[known] - before[known])
    return before[wanted] + share * (after[wanted] - before[wanted])


def ratio(arm: Sequence[float], rival: Sequence[float]) -> tuple[float, float, float]:
    """Returns the geometric mean of the ratios of two lists, and its paired 95 % interval."""
    logs = [math.log(one / other) for one, other in zip(arm, rival, strict=True)]
    mean = statistics.mean(logs)
    half = T_95[len(logs)] * statistics.stdev(logs) / math.sqrt(len(logs))
    return math.exp(mean), math.exp(mean - half), math.exp(mean + half)


def verdict(name: str, needed: Mapping[str, Sequence[float]], plan: Mapping[str, Any]) -> list[str]:
    """Returns the rival of an arm, its tokens over those of the rival, and whether it pays. They are empty for an arm without rivals."""
    if name not in plan["rivals"]:
        return ["", "", ""]
    rival = min(plan["rivals"][name], key=lambda other: statistics.geometric_mean(needed[other]))
    mean, low, high = ratio(needed[name], needed[rival])
    pays = high <= 0.5 and max(needed[name]) < plan["budget"]
    return [rival, f"{mean:.2f} ({low:.2f} to {high:.2f})", "yes" if pays else "no"]


def table(
    curves: Mapping[str, Sequence[Curve]], tuned: Mapping[str, tuple[float, int]], plan: Mapping[str, Any]
) -> str:
    """Returns a Markdown table from the curves of each arm and seed. Success and tokens are geometric means, and costs are means at the end."""
    budget = plan["budget"]
    needed = {name: [tokens_until(curve, plan["goal"], budget) for curve in of] for name, of in curves.items()}
    head = [
        "arm",
        "rate",
        "tasks",
        "seeds that reach the goal",
        "tokens until then",
        "success at half, %",
        "at the end, %",
    ]
    head += ["rival", "tokens over the rival's", "pays", "solved rollouts", "environment steps", "CPU s"]
    lines = [head, ["---"] * len(head)]
    for name, of in curves.items():
        reached = sum(tokens < budget for tokens in needed[name])
        success = [
            100 * 10 ** statistics.mean(log_success_at(curve, tokens) for curve in of)
            for tokens in (budget // 2, budget)
        ]
        costs = [statistics.mean(curve[-1][cost] for curve in of) for cost in ("solved", "env_steps", "cpu_s")]
        line = [
            name,
            *map(str, tuned[name]),
            f"{reached} of {len(of)}",
            f"{statistics.geometric_mean(needed[name]):,.0f}",
        ]
        lines.append(
            [
                *line,
                *(f"{share:.3g}" for share in success),
                *verdict(name, needed, plan),
                *(f"{cost:,.0f}" for cost in costs),
            ]
        )
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)
