"""Prints the texts of all seeds together, and draws the success over their length beside the file of results.

examples/train/run.sh arms/long_texts/pooled.py runs/long_texts-plan.jsonl
"""

import argparse
import json
import pathlib
import sys

import yaml  # type: ignore[import-untyped, unused-ignore]

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "long_texts"))
import outcomes


def read(results: pathlib.Path) -> outcomes.Arms:
    """Returns the outcomes of each arm that has any, in the order of the plan."""
    arms: outcomes.Arms = {name: [] for name in yaml.safe_load((HERE / "plan.yaml").read_bytes())["arms"]}
    for line in map(json.loads, results.read_text().splitlines()):
        arms[line["arm"]] += [outcomes.Outcome(**json.loads(text)) for text in line["points"][-1]["examples"]]
    return {name: tested for name, tested in arms.items() if tested}


def folds_table(arms: outcomes.Arms) -> str:
    """Says how often the folds in the longest texts did what they had to."""
    rows = ["| in the longest texts | folds in a text | took a new room | kept the right room |", "|" + " --- |" * 4]
    for name, tested in arms.items():
        tokens = max(one.tokens for one in tested)
        longest = [one for one in tested if one.tokens == tokens]
        if folds := sum(one.folds for one in longest if one.news):
            taken = f"{sum(one.taken for one in longest)} of {sum(one.news for one in longest)}"
            held = f"{sum(one.held for one in longest):,} of {sum(one.holds for one in longest):,}"
            rows.append(f"| {name} | {folds / len(longest):.0f} | {taken} | {held} |")
    return "\n".join(rows)


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("results", type=pathlib.Path, help="the file that arms/run.py has written")
    p.add_argument("--focus", help=argparse.SUPPRESS)  # run.sh passes it
    results = p.parse_args().results
    if not results.is_file():
        p.error(f"there is no file {results}: run the plan first")
    arms = read(results)
    print(outcomes.table(arms), folds_table(arms), sep="\n\n")
    outcomes.draw(arms, results.with_name(f"{results.stem}-lengths.svg"))


if __name__ == "__main__":
    main()
