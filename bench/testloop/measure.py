"""Prints the CPU time of `go test ./...`, once compiled, in runs of the quickstart."""

import argparse
import os
import pathlib
import resource
import statistics
import subprocess
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
QUICKSTARTS = 3  # before the tests, and again after them, because the machine's speed drifts
LISTED_PACKAGES = 10
# `go test -exec` starts each test program through this script. Only the report of `time` goes to the log.
TIMED = """#!/usr/bin/env bash
TIMEFORMAT="%3U %3S $PWD"
{ time "$@" 2>&3 3>&-; } 3>&2 2>>"$0.log"
"""


def cpu_seconds(*command: str | pathlib.Path) -> float:
    """Runs a command, and returns the CPU time of it and its children. It prints the output only after a failure."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if done.returncode != 0:
        raise SystemExit(f"{done.stdout}{command[0]} ended with the status {done.returncode}")
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def quickstarts(focus: pathlib.Path) -> list[float]:
    seconds = []
    for _ in range(QUICKSTARTS):
        with tempfile.TemporaryDirectory() as folder:
            seconds.append(cpu_seconds(focus, "run", "examples/quickstart.yaml", "--quiet", "--out", f"{folder}/run"))
    return seconds


def by_package(log: pathlib.Path) -> dict[str, float]:
    lines = (line.split(" ", 2) for line in log.read_text().splitlines())
    return {os.path.relpath(folder, ROOT): float(user) + float(system) for user, system, folder in lines}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("packages", nargs="*", default=["./..."])
    packages = parser.parse_args().packages
    os.environ["LC_NUMERIC"] = "C"  # bash writes the decimal point of the locale
    with tempfile.TemporaryDirectory() as folder:
        focus = pathlib.Path(folder, "focus")
        timed = pathlib.Path(folder, "timed")
        timed.write_text(TIMED)
        timed.chmod(0o755)
        cpu_seconds("go", "build", "-o", focus, "./cmd/focus")
        cpu_seconds("go", "test", "-exec", "true", *packages)  # compiles and vets, and runs no test

        before = quickstarts(focus)
        total = cpu_seconds("go", "test", "-count=1", "-exec", timed, *packages)
        quickstart = statistics.median(before + quickstarts(focus))
        programs = by_package(timed.with_suffix(".log"))

    rows = sorted(programs.items(), key=lambda row: -row[1])[:LISTED_PACKAGES]
    rows.append((f"all {len(programs)} test programs", sum(programs.values())))
    rows.append(("the go command and its linker", total - sum(programs.values())))
    rows.append(("go test", total))
    print("| part | CPU seconds | quickstarts |\n|---|---|---|")
    for name, seconds in rows:
        print(f"| {name} | {seconds:.1f} | {seconds / quickstart:.1f} |")


if __name__ == "__main__":
    main()
