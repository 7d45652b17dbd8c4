"""Plays the environments of whole packages in focus and in their own loops. README.md has the method."""

import argparse
import contextlib
import importlib
import os
import random
import re
import sys
import tempfile
from collections import defaultdict
from pathlib import Path
from types import ModuleType

import compare
import in_focus
import tokens
from loops import Case, LeftOut

PACKAGES = ["textarena", "gem", "skyrl_gym", "reasoning_gym", "textworld", "aviary", "verifiers", "tinker_cookbook"]
NOWHERE = os.fdopen(os.open(os.devnull, os.O_WRONLY), "w")  # it stays open, because NLTK keeps it


def chosen_names(package: ModuleType, options: argparse.Namespace) -> list[str]:
    names = sorted(name for name in package.names() if re.search(options.only, name))
    if options.sample is None:
        return names
    drawn = random.Random(options.seed).sample(names, round(options.sample * len(names)))
    return sorted({*drawn, *package.ALWAYS})


def own_loops(package: ModuleType, names: list[str]) -> tuple[list[Case], dict[str, list[str]]]:
    """Returns the cases, and the other names by the cause for which they cannot be played."""
    cases, left_out = [], defaultdict(list)
    for name in names:
        try:
            with contextlib.redirect_stdout(NOWHERE), contextlib.redirect_stderr(NOWHERE):
                cases.append(package.case(name))
        except LeftOut as cause:
            left_out[str(cause)].append(name)
    return cases, left_out


def agrees(title: str, options: argparse.Namespace) -> bool:
    package = importlib.import_module("of_" + title)
    names = chosen_names(package, options)
    cases, left_out = own_loops(package, names)
    scored = [case for case in cases if case.rewards]
    equal = []
    for case, episodes in zip(scored, in_focus.play(scored, "run-" + title)):
        if difference := next(compare.differences(episodes, case), None):
            print(f"DIFFERS {title} {case.name}: {difference}")
        else:
            equal.append(case)
    varied = {case.name for case in equal if len(case.rewards) > 1}
    print(f"{title}: {len(names)} listed, {len(cases)} played, {len(equal)} agree, {len(varied)} above their lowest")
    if raising := [case.name for case in cases if any(played.raised for played in case.episodes)]:
        print(f"  {len(raising)} raise an exception at some reply, which leaves no reward:", *raising)
    for cause, others in left_out.items():
        print(f"  {len(others)} left out, such as {others[0]}: {cause}")
    # If no reply won, equal rewards would prove little.
    not_won = set(package.ALWAYS) & set(names) - {case.name for case in equal if max(case.rewards, default=0) >= 1}
    if not_won:
        print("NOT WON", *sorted(not_won))
    return len(equal) == len(cases) and not not_won


def need_guard() -> None:
    """Raises only the event of a look-up, so nothing is sent even without the guard."""
    with contextlib.suppress(OSError):
        sys.audit("socket.gethostbyname", "example.invalid")
        sys.exit("the packages could reach the network: run this test with `.ci/run worlds`")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("packages", nargs="*", default=PACKAGES)
    parser.add_argument("--sample", type=float, help="the share of the names to play; default: all")
    parser.add_argument("--seed", type=int, default=1, help="chooses the sample")
    parser.add_argument("--only", default="", help="a pattern for the names")
    options = parser.parse_args()
    need_guard()
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        tokens.write_tokenizer(Path("model"), "keep", pictures=False)
        return sum(not agrees(title, options) for title in options.packages)


if __name__ == "__main__":
    sys.exit(main())
