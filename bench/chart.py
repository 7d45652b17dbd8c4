"""Draws the report of `focus bench --json`: python bench/chart.py REPORT.json CHART.png. It needs matplotlib."""

import json
import sys
from pathlib import Path

from matplotlib.figure import Figure

PLAYERS = {
    "raw": ("raw client (the limit)", "#b8bec6"),
    "focus": ("focus", "#1f6feb"),
    "loop": ("Python loop", "#d98e04"),
    "verifiers": ("verifiers", "#8a5fb0"),
}


def draw(report: Path, chart: Path) -> None:
    whole = json.loads(report.read_text())["whole_jobs"]
    figure = Figure(figsize=(9, 1 + 0.8 * len(whole["jobs"])), layout="constrained")
    axes = figure.subplots()
    for name, (label, colour) in PLAYERS.items():
        rates = {
            row: p["tokens_per_cpu_s"]
            for row, job in enumerate(whole["jobs"])
            for p in job["players"]
            if p["name"] == name
        }
        if rates:
            axes.plot(
                [rate["median"] for rate in rates.values()], list(rates), "o", color=colour, markersize=9, label=label
            )
        for row, rate in rates.items():
            axes.plot([rate["min"], rate["max"]], [row, row], "|-", color=colour)
            axes.annotate(
                f"{rate['median'] / 1000:,.0f}k",
                (rate["median"], row),
                xytext=(0, -17 if name == "loop" else 9),
                textcoords="offset points",
                ha="center",
            )
    axes.set_yticks(range(len(whole["jobs"])), [job["name"] for job in whole["jobs"]])
    axes.set(
        xscale="log",
        xlabel="generated tokens per CPU second (median and range; more is better)",
        ylim=(len(whole["jobs"]) - 0.6, -0.6),
    )
    axes.xaxis.set_major_formatter("{x:,.0f}")
    axes.grid(color="#e8e8e8")
    axes.spines[["top", "right"]].set_visible(False)
    figure.legend(loc="outside upper center", ncols=len(PLAYERS), frameon=False)
    figure.savefig(chart, dpi=110)


if __name__ == "__main__":
    draw(Path(sys.argv[1]), Path(sys.argv[2]))
