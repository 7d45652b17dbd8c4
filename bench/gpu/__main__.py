"""Tries focus on this machine's GPU: does it work, is it right, is it fast? It downloads nothing.

The exit status is 1 if a check has failed, and 3 if all have worked but a floor is missed.
"""

import argparse
import fnmatch
import multiprocessing
import pathlib
import signal
import sys

import machine
from checks import CHECKS, Check
from report import Report
from runner import Runner
from trial import Settings


def chosen(parser: argparse.ArgumentParser, patterns: list[str]) -> list[Check]:
    names = [check.name for check in CHECKS]
    for pattern in patterns:
        if not fnmatch.filter(names, pattern):
            parser.error(f"there is no check {pattern!r}: choose from {', '.join(names)}")
    return [check for check in CHECKS if any(fnmatch.fnmatch(check.name, pattern) for pattern in patterns)]


def main() -> int:
    parser = argparse.ArgumentParser(
        "python bench/gpu", description=__doc__, epilog="checks: " + ", ".join(check.name for check in CHECKS)
    )
    parser.add_argument("checks", nargs="*", default=["*"], help="names, or patterns such as 'step-*' (default: all)")
    parser.add_argument("--skip", action="append", default=[], metavar="CHECKS", help="a name or pattern to leave out")
    parser.add_argument("--out", type=pathlib.Path, default="runs/gpu", help="the folder for results.json and the logs")
    parser.add_argument("--device", choices=["cuda", "cpu"], default="cuda", help="cpu takes tiny shapes")
    parser.add_argument("--size", choices=["small", "large"], help="of the shapes (default: by the GPU's memory)")
    parser.add_argument("--seed", type=int, default=1, help="changes the weights, the sequences and their lengths")
    parser.add_argument("--profile", action="store_true", help="writes the profiler's tables into the logs")
    args = parser.parse_args()
    skipped = chosen(parser, args.skip)
    checks = [check for check in chosen(parser, args.checks) if check not in skipped]
    if not checks:
        parser.error("--skip leaves no check to run")
    if args.seed < 0:
        parser.error("--seed must be at least 0")
    if problem := machine.problem(args.device):
        parser.error(problem)

    found = machine.describe(args.device)
    settings = Settings(args.device, args.size or found.size, args.seed, args.profile)
    try:
        report = Report(args.out, found, settings)
    except OSError as error:
        parser.error(f"--out must name a folder that can be written: {error}")
    multiprocessing.set_forkserver_preload(["focus_rollouts.plugins.trl"])
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        Runner(found, settings, report).run(checks)
    except KeyboardInterrupt:
        print("interrupted", file=sys.stderr)
    print(report.table())
    return report.exit_status()


if __name__ == "__main__":
    sys.exit(main())
