"""What became of each tested text, and the table and the chart of success over the length of the text."""

import dataclasses
import math
import pathlib

from matplotlib import rcParams
from matplotlib.figure import Figure


@dataclasses.dataclass
class Outcome:
    tokens: int
    """The planned length of the text."""
    right: str
    answer: str
    solved: bool
    folds: int = 0
    news: int = 0
    """The folds whose chunk changed the right notes."""
    taken: int = 0
    """Those of `news` after which the notes were right."""
    holds: int = 0
    """The folds that began with the right notes, and had only to keep them."""
    held: int = 0
    """Those of `holds` after which the notes were still right."""
    lost_to: list[str] = dataclasses.field(default_factory=list)
    """What the model wrote in the others of `holds`."""


Arms = dict[str, list[Outcome]]


def interval(solved: int, count: int) -> tuple[float, float]:
    """Returns Wilson's 95 % interval of a share."""
    z = 1.959964
    middle = (solved + z * z / 2) / (count + z * z)
    half = z * math.sqrt(solved * (count - solved) / count + z * z / 4) / (count + z * z)
    return max(middle - half, 0.0), min(middle + half, 1.0)


def by_length(outcomes: list[Outcome]) -> dict[int, tuple[int, int]]:
    """Returns the number of solved texts and of all texts, from the shortest to the longest."""
    counts = {}
    for tokens in sorted({outcome.tokens for outcome in outcomes}):
        solved = [outcome.solved for outcome in outcomes if outcome.tokens == tokens]
        counts[tokens] = sum(solved), len(solved)
    return counts


def table(arms: Arms) -> str:
    lengths = by_length(next(iter(arms.values())))
    rows = [["solved, with the 95 % interval", *(f"{tokens:,} tokens" for tokens in lengths)]]
    rows.append(["---"] * len(rows[0]))
    for name, outcomes in arms.items():
        rows.append([name])
        for solved, count in by_length(outcomes).values():
            low, high = interval(solved, count)
            rows[-1].append(f"{solved} of {count}: {100 * solved / count:.0f} % ({100 * low:.0f} to {100 * high:.0f})")
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def draw(arms: Arms, path: pathlib.Path) -> None:
    """Draws the share of solved texts over their length, with intervals. The same outcomes give the same file."""
    rcParams.update({"svg.hashsalt": "focus", "svg.fonttype": "none"})
    figure = Figure(figsize=(8, 3.5), layout="constrained")
    axes = figure.subplots()
    for place, (name, outcomes) in enumerate(arms.items()):
        counts = by_length(outcomes)
        shift = 1.04 ** (place - (len(arms) - 1) / 2)  # so that the bars do not hide each other
        at = [tokens * shift for tokens in counts]
        [line] = axes.plot(at, [100 * solved / count for solved, count in counts.values()], marker="o", label=name)
        lows, highs = zip(*(interval(*pair) for pair in counts.values()), strict=True)
        axes.vlines(at, [100 * low for low in lows], [100 * high for high in highs], color=line.get_color())
    axes.set(xscale="log", xlabel="tokens of the text", ylabel="texts solved, %", ylim=(-2, 102))
    lengths = list(by_length(next(iter(arms.values()))))
    axes.set_xticks(lengths, [f"{tokens:,}" for tokens in lengths])
    axes.minorticks_off()
    axes.grid(alpha=0.3)
    figure.legend(loc="outside right center")
    figure.savefig(path, metadata={"Date": None})
