"""The tables and the chart of a comparison."""

import functools
import math
import pathlib
import statistics
from collections.abc import Callable, Sequence

import numpy as np
from matplotlib import rcParams
from matplotlib.figure import Figure
from measure import Point
from plan import PlanError

Curves = dict[str, list[list[Point]]]
"""By arm: the points of each seed. All arms have the same seeds in the same order, but an arm can lack the last ones."""

# The costs of a point, and with how many decimals a table shows them.
COSTS: dict[str, tuple[Callable[[Point], float], int]] = {
    "generated tokens": (lambda point: point.generated_tokens, 0),
    "trainer's tokens": (lambda point: point.trainer_tokens, 0),
    "CPU s": (lambda point: point.trainer_cpu_s + point.focus_cpu_s, 1),
}


def t_quantile(degrees: int) -> float:
    """Returns the 97.5 % quantile of Student's t distribution."""
    # With t = sqrt(degrees) * tan(angle), the density of the angle is proportional to cos(angle) ** (degrees - 1).
    angles = np.linspace(0, math.pi / 2, 100_001)
    density = np.cos((angles[:-1] + angles[1:]) / 2) ** (degrees - 1)
    angle = np.interp(0.95, density.cumsum() / density.sum(), angles[1:])
    return math.sqrt(degrees) * math.tan(angle)


def margin(values: Sequence[float]) -> float:
    """Returns half the width of the 95 % confidence interval of the mean."""
    return t_quantile(len(values) - 1) * statistics.stdev(values) / math.sqrt(len(values))


def measurements(seeds: list[list[Point]]) -> list[Sequence[Point]]:
    """Returns, for each measurement of an arm, its point in each seed."""
    return list(zip(*seeds, strict=True))


def percentages(curves: Curves) -> dict[str, Callable[[Point], float]]:
    """Returns the heading and the value of the success, and of each further share that the trials report."""

    def percent(name: str, point: Point) -> float:
        return 100 * point.shares[name]

    first = next(iter(curves.values()))[0][0]
    further = {f"{name}, %": functools.partial(percent, name) for name in first.shares}
    return {"solved, %": lambda point: 100 * point.solved, **further}


def with_margin(values: Sequence[float], sign: str = "", decimals: int = 1) -> str:
    mean = f"{statistics.mean(values):{sign},.{decimals}f}"
    return f"{mean} ± {margin(values):,.{decimals}f}" if len(values) > 1 else mean


def arms_table(curves: Curves) -> str:
    shares = percentages(curves)
    rows = [["arm", "round", *shares, "generated tokens", "trainer's tokens", "CPU s, trainer", "CPU s, focus"]]
    for arm, seeds in curves.items():
        for points in measurements(seeds):
            rows.append(
                [
                    arm,
                    str(points[0].round),
                    *(with_margin([share(point) for point in points]) for share in shares.values()),
                    f"{statistics.mean(point.generated_tokens for point in points):,.0f}",
                    f"{statistics.mean(point.trainer_tokens for point in points):,.0f}",
                    f"{statistics.mean(point.trainer_cpu_s for point in points):.1f}",
                    f"{statistics.mean(point.focus_cpu_s for point in points):.1f}",
                ]
            )
    return markdown(rows)


def differences_table(curves: Curves, differences: dict[str, list[str]]) -> str:
    """Subtracts the second side of each difference from the first, seed by seed."""
    figures = {name: (share, 1) for name, share in percentages(curves).items()} | COSTS
    rows = [["difference", *figures]]
    for name, (first, second) in differences.items():
        pairs = list(zip(side(curves, first), side(curves, second), strict=False))
        row = [name]
        for figure, decimals in figures.values():
            gaps = [figure(one) - figure(other) for one, other in pairs]
            row.append(with_margin(gaps, "+", decimals))
        rows.append(row)
    return markdown(rows)


def side(curves: Curves, name: str) -> Sequence[Point]:
    """Returns the points of `ARM` at its last measurement, or those of `ARM@ROUND`."""
    arm, _, number = name.partition("@")
    by_round = {str(points[0].round): points for points in measurements(curves[arm])}
    if not number:
        return list(by_round.values())[-1]
    if number not in by_round:
        raise PlanError(f"differences: {name}: name one of the measured rounds {', '.join(by_round)}, and add --show")
    return by_round[number]


def markdown(rows: list[list[str]]) -> str:
    head, *body = rows
    return "\n".join(f"| {' | '.join(row)} |" for row in [head, ["---"] * len(head), *body])


def draw(curves: Curves, path: pathlib.Path) -> None:
    """Draws the success of each arm by its tokens and by its CPU time. The same curves give the same file."""
    rcParams.update({"svg.hashsalt": "focus", "svg.fonttype": "none"})
    figure = Figure(figsize=(8, 3), layout="constrained")
    by_tokens, by_time = figure.subplots(1, 2, sharey=True)
    for axes, name in ((by_tokens, "generated tokens"), (by_time, "CPU s")):
        cost, _ = COSTS[name]
        for arm, seeds in curves.items():
            costs = [statistics.mean(map(cost, points)) for points in measurements(seeds)]
            solved = [[100 * point.solved for point in points] for points in measurements(seeds)]
            means = [statistics.mean(values) for values in solved]
            margins = [margin(values) for values in solved] if len(seeds) > 1 else None
            axes.errorbar(costs, means, margins, label=arm, marker="o", capsize=3)
        axes.update_datalim([(0, 0)])  # so that distances show ratios
        axes.autoscale_view()
        axes.set(xlabel=name, ylim=(0, 100))
        axes.grid(alpha=0.3)
    by_tokens.set(ylabel="held-out tasks solved, %")
    by_tokens.legend(loc="best")
    figure.savefig(path, metadata={"Date": None})
