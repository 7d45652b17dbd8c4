"""Reads from learning curves what it costs to reach a level of success."""

from collections.abc import Mapping, Sequence

import numpy as np
from numpy.typing import ArrayLike, NDArray

Floats = NDArray[np.float64]
Curves = Mapping[str, ArrayLike]
"""By setting: for each seed and measurement, the generated tokens, the CPU seconds and the held-out success."""

LAST = 3  # the final success is the mean of this many measurements
RESAMPLES = 4000


def cost(curve: Floats, level: float) -> Floats:
    """Returns the tokens and seconds at which a curve first has the level, between two measurements. Never is infinite."""
    reached = np.flatnonzero(curve[:, 2] >= level - 1e-9)
    if not reached.size:
        return np.full(2, np.inf)
    around = curve[max(reached[0] - 1, 0) : reached[0] + 1]
    return np.array([np.interp(level, around[:, 2], around[:, axis]) for axis in (0, 1)])


def figures(runs: Mapping[str, Floats], baselines: Sequence[str]) -> Floats:
    """Returns the numbers of the table, from the mean curve of each setting. The level is the first baseline's final success."""
    means = {name: of.mean(0) for name, of in runs.items()}
    final = {name: curve[-LAST:, 2].mean() for name, curve in means.items()}
    level = final[baselines[0]]
    costs = {name: cost(curve, level) for name, curve in means.items()}
    # A baseline that does not get there counts with what it has spent, which is in its favour.
    against = [np.minimum(costs[name], means[name][-1, :2]) for name in baselines]
    return np.array(
        [
            [
                100 * final[name],
                100 * (final[name] - level),
                tokens / 1000,
                tokens / against[0][0],
                seconds,
                *(seconds / other[1] for other in against),
            ]
            for name, (tokens, seconds) in costs.items()
        ]
    )


def table(curves: Curves, baselines: Sequence[str]) -> str:
    """Returns a Markdown table with 95 % bootstrap intervals. All settings get the same draws of seeds."""
    runs = {name: np.array(of, dtype=float) for name, of in curves.items()}
    seeds = len(runs[baselines[0]])
    draws = np.random.default_rng(0).integers(seeds, size=(RESAMPLES, seeds))
    again = [figures({name: of[draw] for name, of in runs.items()}, baselines) for draw in draws]
    cells = np.stack([figures(runs, baselines), *np.quantile(again, [0.025, 0.975], axis=0, method="nearest")], axis=-1)
    digits = {"final success, %": 1, "difference": 1, "1,000 tokens": 1, f"tokens / {baselines[0]}": 2, "CPU s": 1} | {
        f"CPU / {name}": 2 for name in baselines
    }
    lines = [["setting", *digits], ["---"] * (1 + len(digits))]
    for name, row in zip(runs, cells):
        lines.append(
            [
                name,
                *(
                    f"{value:.{n}f} ({low:.{n}f} to {high:.{n}f})".replace("inf", "never")
                    for (value, low, high), n in zip(row, digits.values())
                ),
            ]
        )
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def ranking(curves: Curves) -> str:
    """Lists the settings by their mean success over all seeds and measurements."""
    means = {name: np.array(of)[..., 2].mean() for name, of in curves.items()}
    return "\n".join(f"{100 * mean:.1f} %  {name}" for name, mean in sorted(means.items(), key=lambda item: -item[1]))
