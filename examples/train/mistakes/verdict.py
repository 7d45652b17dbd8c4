"""Applies the rule of plan.yaml to learning curves. A curve has the start, half of the budget, and all of it."""

import math
import statistics
from collections.abc import Mapping, Sequence

Curve = Sequence[Mapping[str, float]]
START, HALF, END = range(3)
T_95 = {2: 12.706, 3: 4.303, 4: 3.182, 5: 2.776, 6: 2.571, 7: 2.447, 8: 2.365, 9: 2.306, 10: 2.262}  # by the number of seeds


def best_rate(curves: Mapping[float, Curve]) -> float:
    return max(curves, key=lambda rate: curves[rate][HALF]["log_success"] + curves[rate][END]["log_success"])


def ratio(arm: Sequence[Curve], at: int, baseline: Sequence[Curve]) -> tuple[float, float, float]:
    """Returns the success of an arm at a mark over that of a baseline at its end: the geometric mean, and its paired 95 % interval."""
    differences = [one[at]["log_success"] - other[END]["log_success"] for one, other in zip(arm, baseline, strict=True)]
    mean, half = statistics.mean(differences), T_95[len(arm)] * statistics.stdev(differences) / math.sqrt(len(arm))
    return 10**mean, 10 ** (mean - half), 10 ** (mean + half)


def table(curves: Mapping[str, Sequence[Curve]], rates: Mapping[str, float], baselines: Sequence[str]) -> str:
    """Returns a Markdown table from the curves of each arm and seed. Success is a geometric mean, and costs are means at the end."""
    head = ["arm", "rate", "success at the start, %", "at half", "at the end", *(f"at half, over {name} at the end" for name in baselines)]
    head += ["pays", f"at the end, over {baselines[0]}", "tokens", "rollouts", "solved", "environment steps", "CPU s"]
    lines = [head, ["---"] * len(head)]
    for name, of in curves.items():
        success = [100 * 10 ** statistics.mean(curve[at]["log_success"] for curve in of) for at in (START, HALF, END)]
        ratios = [ratio(of, HALF, curves[baseline]) for baseline in baselines]
        pays = "yes" if all(low > 1 for _, low, _ in ratios) else "no"
        costs = [statistics.mean(curve[END][cost] for curve in of) for cost in ("tokens", "rollouts", "solved", "env_steps", "cpu_s")]
        at_end = ratio(of, END, curves[baselines[0]])
        lines.append([name, str(rates[name]), *map(digits, success), *map(interval, ratios), pays, interval(at_end), *(f"{cost:,.0f}" for cost in costs)])
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def interval(numbers: tuple[float, float, float]) -> str:
    return "{} ({} to {})".format(*map(digits, numbers))


def digits(number: float) -> str:
    return f"{number:,.0f}" if number >= 100 else f"{number:.3g}"
